package webapps

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/vishvananda/netlink"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/test/person"
)

// The other tests rely on this, because each sandbox adds an interface to the browser's network namespace.
func TestBrowser_WhileAddressesChange_LoadsEveryPage(t *testing.T) {
	newNamespace(t) // skips the test if it would change the machine's own network
	loopback, err := netlink.LinkByName("lo")
	require.NoError(t, err)
	var requests atomic.Int32
	site := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		address := netlink.NewIPNet(net.IPv4(192, 0, 2, byte(requests.Add(1))))
		assert.NoError(t, netlink.AddrAdd(loopback, &netlink.Addr{IPNet: address}))
		assert.NoError(t, netlink.AddrDel(loopback, &netlink.Addr{IPNet: address}))
		fmt.Fprint(w, `<a href="/">Again</a>`)
	}))
	site.EnableHTTP2 = true // with HTTP/1.1, a change aborts only the requests that are still connecting
	site.StartTLS()
	waittest.CloseAtEnd(t, site)

	visitor := person.Opens(t, site.URL, chromedp.IgnoreCertErrors)
	for range 30 {
		visitor.Chooses("Again")
		require.Equal(t, site.URL+"/", visitor.Reads("location.href"))
	}
}
