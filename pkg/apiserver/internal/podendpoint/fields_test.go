package podendpoint

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	hostfake "k8s.io/client-go/kubernetes/fake"

	ownfake "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func TestServe_TooManyHeaderFields_RefusedInBothProtocols(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	e := New(Config{
		Host: hostfake.NewClientset(), Own: ownfake.NewSimpleClientset(), Keys: func() keys.Ring { return keys.Ring{{}} },
	})
	ctx, stop := context.WithCancel(waittest.Context(t))
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- e.Serve(ctx, listener) }()
	for _, major := range []int{1, 2} {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+listener.Addr().String(), nil)
		require.NoError(t, err)
		request.Header["A"] = make([]string, 400)
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: major == 2}
		response, err := transport.RoundTrip(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		assert.Equal(t, major, response.ProtoMajor)
		assert.Equal(t, http.StatusRequestHeaderFieldsTooLarge, response.StatusCode)
	}
	stop()
	assert.NoError(t, waittest.Receive(t, ended))
}
