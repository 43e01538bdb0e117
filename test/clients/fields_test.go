package clients

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestGateway_AnUnfinishedRequestWithManyFields_IsRefused(t *testing.T) {
	t.Parallel()
	harness.NewNamespace(t) // skips the test if there is no gateway
	conn, err := net.Dial("tcp", strings.TrimPrefix(harness.GatewayURL, "http://"))
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	require.NoError(t, conn.SetDeadline(time.Now().Add(harness.Patience)))
	fmt.Fprint(conn, "GET / HTTP/1.1\r\n"+strings.Repeat("a:\r\n", 1000))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	assert.Equal(t, http.StatusRequestHeaderFieldsTooLarge, response.StatusCode)
}

func TestServer_ARequestWithVeryManyFields_IsRefused(t *testing.T) {
	t.Parallel()
	harness.NewNamespace(t) // skips the test if there is no server
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, harness.ServerURL+"/readyz", nil)
	require.NoError(t, err)
	request.Header["A"] = make([]string, 20000)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := (&http.Client{Transport: transport, Timeout: harness.Patience}).Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	assert.Equal(t, http.StatusRequestHeaderFieldsTooLarge, response.StatusCode)
}
