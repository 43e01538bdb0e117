package gateway

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestUpload_WithMetadata_ToAnOlderToolServer_IsRefused(t *testing.T) {
	older := http.NewServeMux()
	older.HandleFunc("POST /files", func(out http.ResponseWriter, _ *http.Request) { fmt.Fprint(out, "written") })
	w := streamsWorld(t, older.ServeHTTP)
	assert.Regexp(t, "^200 .*written$", w.send(http.MethodPost, "/files?path=a", "a", "X-Access-Token", sandboxToken))
	assert.Regexp(t, "^400 .*nothing was written: leave the metadata out",
		w.send(http.MethodPost, "/files?path=a", "a", "X-Access-Token", sandboxToken, "X-Metadata-Key", "value"))
}
