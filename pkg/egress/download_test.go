package egress

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// BenchmarkDownload fetches 32 MiB over loopback, from a host with a credential. The baseline of each body is the same
// bytes as a binary, which the proxy does not search.
func BenchmarkDownload(b *testing.B) {
	var records, zipped bytes.Buffer
	for i := 0; records.Len() < 32<<20; i++ {
		fmt.Fprintf(&records, `{"name":"package-%d","description":"This is what the package does, in some words.",`+
			`"tarball":"https://packages.example.com/files/package-%[1]d.tgz","id":%q},`, i, rand.Text())
	}
	encoder := gzip.NewWriter(&zipped)
	_, _ = encoder.Write(records.Bytes())
	require.NoError(b, encoder.Close())
	lines := bytes.ReplaceAll(records.Bytes(), []byte(`","`), []byte("\n"))

	for _, body := range []struct {
		name, coding string
		content      []byte
	}{{"lines", "", lines}, {"json", "", records.Bytes()}, {"gzip", "gzip", zipped.Bytes()}} {
		for _, mediaType := range []string{"application/octet-stream", "text/plain"} {
			b.Run(body.name+"/"+mediaType, func(b *testing.B) {
				client := proxiedTo(b, func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Content-Type", mediaType)
					w.Header().Set("Content-Encoding", body.coding)
					w.Header().Set("Content-Length", fmt.Sprint(len(body.content)))
					_, _ = w.Write(body.content)
				})
				for b.Loop() {
					response, err := client.Get("https://example.com")
					require.NoError(b, err)
					n, err := io.Copy(io.Discard, response.Body)
					require.NoError(b, response.Body.Close())
					require.NoError(b, err)
					b.SetBytes(n)
				}
			})
		}
	}
}

// proxiedTo returns a sandbox's client, whose requests for example.com get a credential and reach a handler.
func proxiedTo(b *testing.B, handler http.HandlerFunc) *http.Client {
	host := httptest.NewUnstartedServer(handler)
	host.EnableHTTP2 = true
	host.StartTLS()
	b.Cleanup(host.Close)
	hosts := []string{"example.com"}
	authority, err := keys.NewAuthority(keys.Seal{}.ProxyKey("proxy"), "proxy", hosts)
	require.NoError(b, err)
	proxy := New(Config{
		Authority: authority, Audit: slog.New(slog.DiscardHandler),
		Credentials: fstest.MapFS{token.File(): {Data: []byte("sk-" + rand.Text() + rand.Text()[:11])}},
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, network, host.Listener.Addr().String())
		},
	})
	proxy.Update(&rules.Set{
		Sources: map[netip.Addr]rules.Source{netip.MustParseAddr("127.0.0.1"): {}},
		Connections: []rules.Connection{{
			Hosts: hosts, Port: httpsPort, CABundle: string(keys.PEM(host.Certificate())),
			Credentials: []rules.Credential{{Hosts: hosts, Injection: rules.Injection{Secret: token}}},
		}},
	})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(b, err)
	b.Cleanup(func() { _ = listener.Close() })
	go func() { _ = proxy.Serve(listener) }()
	roots := x509.NewCertPool()
	roots.AddCert(authority.Certificate)
	return &http.Client{Transport: &http.Transport{
		Proxy: http.ProxyURL(&url.URL{Host: listener.Addr().String()}), TLSClientConfig: &tls.Config{RootCAs: roots},
	}}
}
