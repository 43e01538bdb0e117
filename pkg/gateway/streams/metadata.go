package streams

import (
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// metadataPath takes the uploads with metadata. An older tool server lacks it, whereas it would ignore their headers.
const metadataPath = "/files/with-metadata"

var errNoMetadata = apierrors.NewBadRequest("this sandbox was started by a release that cannot store the metadata " +
	"of files, so nothing was written: leave the metadata out, or create a new sandbox")

// withMetadata adds to an upload the headers with the metadata of its files.
func withMetadata(out *http.Request, header http.Header) *http.Request {
	if out.Method != http.MethodPost || out.URL.Path != "/files" {
		return out
	}
	for name, values := range header {
		if strings.HasPrefix(name, "X-Metadata-") {
			out.Header[name] = values
			out.URL.Path = metadataPath
		}
	}
	return out
}

// lacksMetadata reports whether a tool server did not know metadataPath. One that does answers every error in JSON.
func lacksMetadata(sent *http.Request, answer *http.Response) bool {
	return sent.URL.Path == metadataPath && answer.StatusCode == http.StatusNotFound &&
		answer.Header.Get("Content-Type") != "application/json"
}
