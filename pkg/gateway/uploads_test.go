package gateway

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestUpload_PassesItsMetadataOn(t *testing.T) {
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		fmt.Fprint(out, r.URL.Path, " ", r.Header.Get("X-Metadata-Key"))
	})
	assert.Regexp(t, "^200 .*/files value$",
		w.send(http.MethodPost, "/files?path=a", "a", "X-Access-Token", sandboxToken, "X-Metadata-Key", "value"))
}

func TestUpload_OfUnknownSize_ThatTheSandboxRefuses_IsAnsweredAtOnce_AndNotReset(t *testing.T) {
	w := streamsWorld(t, func(out http.ResponseWriter, _ *http.Request) {
		assert.NoError(t, http.NewResponseController(out).EnableFullDuplex())
		out.Header().Set("Content-Length", "0")
		out.WriteHeader(http.StatusForbidden)
		assert.NoError(t, http.NewResponseController(out).Flush())
	})
	conn, err := net.Dial("tcp", strings.TrimPrefix(w.url, "http://"))
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	fmt.Fprintf(conn, "POST /files HTTP/1.1\r\nHost: gateway\r\nX-Access-Token: %s\r\n", sandboxToken)
	fmt.Fprint(conn, "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n")
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	assert.Equal(t, http.StatusForbidden, answer.StatusCode)
	const size = 16 << 20 // more than the kernel buffers
	_, err = fmt.Fprintf(conn, "%x\r\n%s\r\n0\r\n\r\n", size, make([]byte, size))
	assert.NoError(t, err)
}
