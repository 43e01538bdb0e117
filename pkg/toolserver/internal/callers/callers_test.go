package callers

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	routes = "Iface\tDestination\tGateway \tFlags\n" +
		"eth0\t00000000\t010200C0\t0003\neth0\t000200C0\t00000000\t0001\n"
	ipv6Routes = "00000000000000000000000000000000 00 00000000000000000000000000000000 00 " +
		"20010db8000000000000000000000001 00000400 00000001 00000000 00000003 eth0\n"
)

func TestRefuse_AdmitsOtherPods_AndTheKubeletsProbe(t *testing.T) {
	gateways, err := readGateways(fstest.MapFS{"route": {Data: []byte(routes)}, "ipv6_route": {Data: []byte(ipv6Routes)}})
	require.NoError(t, err)
	require.Len(t, gateways, 2)
	local := &Local{pod: []netip.Addr{netip.MustParseAddr("fe80::2")}, node: gateways}
	handler := local.Refuse(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	called := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP("192.0.2.2")})
	admits := func(caller, path string) bool {
		request := httptest.NewRequestWithContext(called, http.MethodGet, path, nil)
		request.RemoteAddr = net.JoinHostPort(caller, "40000")
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, request)
		return answer.Code == http.StatusOK
	}
	for _, ofPod := range []string{"127.0.0.9", "::1", "::ffff:127.0.0.1", "192.0.2.2", "fe80::2%eth0", "unknown"} {
		assert.False(t, admits(ofPod, "/files"), ofPod)
		assert.False(t, admits(ofPod, "/healthz"), ofPod)
	}
	for _, ofNode := range []string{"192.0.2.1", "2001:db8::1", "169.254.42.1", "fe80::1%eth0", "fd69::5"} {
		assert.False(t, admits(ofNode, "/files"), ofNode)
		assert.True(t, admits(ofNode, "/healthz"), ofNode)
	}
	for _, other := range []string{"192.0.2.3", "2001:db8::3"} {
		assert.True(t, admits(other, "/files"), other)
	}
}

func TestReadGateways_NeedsOnlyTheRoutesOfIPv4(t *testing.T) {
	_, err := readGateways(fstest.MapFS{"route": {}})
	require.NoError(t, err)
	_, err = readGateways(fstest.MapFS{"ipv6_route": {}})
	assert.Error(t, err)
}
