package egress

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// A Git LFS server answers a batch request with the URL of each transfer, and the headers to send there. Gitea puts the request's own
// Authorization into those headers, and GitLab that or a token of its own. The proxy removes them. Transfers to the same host still work, because
// it adds the credential to them as to any request.

const (
	// maxBatchResponse is several times what the 100 objects need that git-lfs asks for at once.
	maxBatchResponse = 1 << 20
	// decodedGrowth is how many times its size JSON may take when it is decoded.
	decodedGrowth = 50
	// requestSignature begins an Authorization for S3, which is valid for that one transfer only.
	requestSignature = "AWS4-HMAC-SHA256 "
)

// isLFS recognizes the API by a media type or by the path. A sandbox chooses the path, and could spell it in a way that only the host understands.
func isLFS(request *http.Request, mediaType string) bool {
	path := strings.ToLower(strings.TrimRight(request.URL.Path, "/"))
	return strings.Contains(strings.ToLower(mediaType), "git-lfs+json") || strings.HasSuffix(path, "/objects/batch") && strings.Contains(path, "lfs")
}

// prepareLFS asks for a response that filterLFS can read.
func (x *exchange) prepareLFS(request *http.Request) {
	if len(x.headers.added) > 0 && request.Method == http.MethodPost && isLFS(request, request.Header.Get("Accept")) {
		request.Header.Del("Accept-Encoding")
		request.Header.Del("Range")
	}
}

// filterLFS keeps credentials out of a batch response. It refuses one that it cannot read.
func (x *exchange) filterLFS(answer *http.Response) error {
	request := answer.Request
	if len(x.headers.added) == 0 || request.Method != http.MethodPost || !isLFS(request, answer.Header.Get("Content-Type")) {
		return nil
	}
	unreadable := func(why string) error {
		return rules.InvalidResponse.Refuse("the Git LFS response %s, so it cannot be checked for credentials", why)
	}
	if encoding := answer.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return unreadable("is compressed")
	}
	if err := x.charge(maxBatchResponse); err != nil {
		return err
	}
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxBatchResponse+1))
	if err != nil {
		return err
	}
	if len(body) > maxBatchResponse {
		return unreadable("has more than 1 MiB (lower lfs.transfer.batchSize)")
	}
	if len(body) > 0 && answer.StatusCode < http.StatusMultipleChoices {
		if err := x.charge(decodedGrowth * len(body)); err != nil {
			return err
		}
		if body, err = x.withoutCredentials(body); err != nil {
			return unreadable("is not valid JSON")
		}
	}
	body = []byte(x.headers.redact(string(body)))
	_ = answer.Body.Close()
	answer.Body, answer.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	answer.Header.Set("Content-Length", strconv.Itoa(len(body)))
	return nil
}

// withoutCredentials keeps the members that it does not know. It encodes all strings anew, so that no escape hides the credential from redact.
func (x *exchange) withoutCredentials(body []byte) ([]byte, error) {
	var batch map[string]any
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	if err := decoder.Decode(&batch); err != nil {
		return nil, err
	}
	objects, _ := batch["objects"].([]any)
	for _, item := range objects {
		if object, ok := item.(map[string]any); ok {
			x.cleanObject(object)
		}
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(batch)
	return out.Bytes(), err
}

// cleanObject removes the credentials of an object's transfers. If one goes to another host and cannot work without them, the object gets an
// error instead, which git-lfs prints.
func (x *exchange) cleanObject(object map[string]any) {
	for _, member := range []string{"actions", "_links"} { // the second is the name in early versions of the API
		actions, _ := object[member].(map[string]any)
		for _, item := range actions {
			action, _ := item.(map[string]any)
			headers, _ := action["header"].(map[string]any)
			href, _ := action["href"].(string)
			if !x.removeCredentials(headers) {
				continue
			}
			if host := hostOf(href); len(x.connection.CredentialsFor(host)) == 0 {
				delete(object, member)
				object["error"] = map[string]any{"code": http.StatusForbidden, "message": fmt.Sprintf("the egress proxy does not pass on the "+
					"credential for this transfer, and the Connection has none for %.100q: add that host only if it is part of the same git server", host)}
			}
		}
	}
}

// removeCredentials reports whether the headers had any.
func (x *exchange) removeCredentials(headers map[string]any) bool {
	before := len(headers)
	for name, value := range headers {
		text := fmt.Sprint(value)
		isCredential := slices.Contains(clientCredentials, plainName(name)) || x.headers.adds(name)
		if isCredential && !strings.HasPrefix(text, requestSignature) || x.headers.redact(text) != text {
			delete(headers, name)
		}
	}
	return len(headers) < before
}

func hostOf(address string) string {
	parsed, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return strings.ToLower(parsed.Hostname())
}
