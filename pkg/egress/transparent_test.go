package egress

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/test/bufconn"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

const anyHost = "any.example.com"

// transparent adds a transparent Connection to all public hosts, and gives the sandbox a transparent network.
func (w *world) transparent(s *rules.Set) {
	s.Sources[sandboxIP] = rules.Source{Sandbox: "box", Transparent: true}
	s.Connections = append(s.Connections, rules.Connection{
		Name: "all", AllPublicHosts: true, Except: []string{api, files}, Port: 443, CABundle: w.bundle,
		KeepClientCredentials: true, PlainHTTP: true, PassthroughUnlessListed: true,
	})
}

func listed(s *rules.Set, list rules.ListedSource) {
	list.Source = s.Sources[sandboxIP]
	s.Listed = map[netip.Addr]rules.ListedSource{sandboxIP: list}
	clear(s.Sources)
}

func lookUpRequest(name string) string {
	query := url.Values{trust.NameParameter: {name}}.Encode()
	return "GET " + trust.LookupPath + "?" + query + " HTTP/1.0\r\nHost: " + trust.Host + "\r\n\r\n"
}

func TestLookUp_AsksOnlyForAllowedNames_AndTellsNoAddress(t *testing.T) {
	inWorld(t, func(w *world) {
		var asked []string
		w.proxy.Lookup = func(_ context.Context, name string) error {
			asked = append(asked, name)
			return nil
		}
		w.proxy.LookupPublic = func(_ context.Context, name string) error {
			asked = append(asked, "public "+name)
			return map[string]error{
				"missing.example.com.":  &net.DNSError{IsNotFound: true},
				"slow.example.com.":     &net.DNSError{IsTimeout: true},
				"internal.example.com.": rules.Ranges{}.Control()("tcp4", "10.0.0.1:443", nil),
			}[name]
		}
		lookUp := func(name string) string { return rest(w.send("", lookUpRequest(name))) }
		assert.Contains(w, lookUp("API.example.com."), "204")
		assert.Regexp(w, `"connection":"api","method":"LOOKUP","host":"api.example.com","status":204`, w.audited())
		assert.Contains(w, lookUp(anyHost), "HostNotAllowed")

		w.allow(w.transparent)
		assert.Contains(w, lookUp("missing.example.com"), "HostNotFound")
		assert.Contains(w, lookUp("slow.example.com"), "HostUnreachable")
		assert.Regexp(w, `AddressNotAllowed: internal.example.com has no public address[^0-9]*$`, lookUp("internal.example.com"))
		assert.Contains(w, lookUp("kubernetes.default.svc"), "HostNotAllowed")

		w.allow(func(s *rules.Set) { listed(s, rules.ListedSource{Hosts: []string{files}}) })
		assert.Contains(w, lookUp(api), "HostNotListed")
		w.allow(func(s *rules.Set) { s.Idle, s.Sources = s.Sources, nil })
		assert.Contains(w, lookUp(api), "Revoked")
		assert.Equal(w, []string{
			api + ".", "public missing.example.com.", "public slow.example.com.", "public internal.example.com.",
		}, asked)
	})
}

func FuzzOnlyAllowedNamesAreLookedUp(f *testing.F) {
	for _, name := range []string{api, "secret." + api, api + ":1", api + "\x00.example.org", "a\u212a." + api, ""} {
		f.Add(lookUpRequest(name))
	}
	f.Add("CONNECT " + api + ":80 HTTP/1.1\r\n\r\n" + rawGet("secret.example.com", ""))
	f.Fuzz(func(t *testing.T, sent string) {
		inWorld(t, func(w *world) {
			w.proxy.Lookup = func(_ context.Context, name string) error {
				assert.Contains(w, []string{api + ".", files + "."}, name)
				return nil
			}
			rest(w.send("", sent))
			assert.Subset(w, []string{api + ".:443", files + ".:443"}, w.dialled)
		})
	})
}

func TestConnect_ToPort80_CarriesPlainRequestsThatAreEachChecked(t *testing.T) {
	inWorld(t, func(w *world) {
		connect := func(host string) string { return "CONNECT " + host + ":80 HTTP/1.1\r\n\r\n" }
		answers := rest(w.send("", connect(api)+rawGet(api, "")+rawGet(anyHost, "")))
		assert.Regexp(w, `(?s)^HTTP/1.1 200 Connection established.*Bearer s3cret.*403.*HostNotAllowed`, answers)
		assert.Regexp(w, `^HTTP/1.1 403`, rest(w.send("", connect(anyHost))))
		assert.Equal(w, []string{api + ".:443"}, w.dialled)
	})
}

func TestHostIsDown_ATransparentSandboxGetsNoResponse(t *testing.T) {
	inWorld(t, func(w *world) {
		w.allow(w.transparent)
		w.proxy.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused") }
		for _, host := range []string{api, anyHost} {
			assert.Empty(w, rest(w.send("", rawGet(host, ""))))
			assert.Empty(w, rest(w.send(host, rawGet(host, ""))))
			_, err := w.client().Get("https://" + host)
			assert.Regexp(w, "EOF|stream error", err)
		}
		assert.Equal(w, 6, strings.Count(w.audited(), `"reason":"HostUnreachable"`))
		assert.Contains(w, rest(w.send("", rawGet("internal.example.com", ""))), "403", "a refusal is still a page")
	})
}

func TestPlainHTTP_GoesToPort80_OrByTLSIfThatIsClosed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.allow(w.transparent)
		port80 := bufconn.Listen(1 << 16)
		plain := &http.Server{Handler: http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) { fmt.Fprint(out, "plain") })}
		go func() { _ = plain.Serve(sandboxListener{port80, sandboxIP}) }()
		defer func() { _ = plain.Close() }()
		w.host = func(out http.ResponseWriter, _ *http.Request) { fmt.Fprint(out, "by TLS") }
		byTLS := w.proxy.Dial
		w.proxy.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			switch address {
			case "public " + anyHost + ".:80", api + ".:80":
				return port80.DialContext(ctx)
			case "public secure.example.com.:80":
				return nil, errors.New("refused")
			}
			return byTLS(ctx, network, address)
		}
		assert.Equal(w, "200 plain", w.get("http://"+anyHost))
		assert.Contains(w, w.audited(), `"port":80`)
		assert.Equal(w, "200 by TLS", w.get("http://secure.example.com"))
		assert.Contains(w, rest(w.send("", "GET https://"+anyHost+"/ HTTP/1.0\r\n\r\n")), "by TLS")
		assert.Equal(w, "200 by TLS", w.get("http://"+api), "a credential never travels in the clear")
		w.allow(func(s *rules.Set) { w.transparent(s); listed(s, rules.ListedSource{Hosts: []string{anyHost}}) })
		assert.Equal(w, "200 by TLS", w.get("https://"+anyHost), "nor does an inspected request")
	})
}

func TestTransparent_PassesTLSThrough_UntilAListOrTheConnectionEndsThat(t *testing.T) {
	for name, change := range map[string]func(*rules.Set){
		"a list with the host": func(s *rules.Set) { listed(s, rules.ListedSource{Hosts: []string{anyHost}}) },
		"the Connection":       func(s *rules.Set) { s.Connections[2].PassthroughUnlessListed = false },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.allow(w.transparent)
				open := func() (*tls.Conn, string) {
					conn := w.send(anyHost, rawGet(anyHost, "")).(*tls.Conn)
					_, err := http.ReadResponse(bufio.NewReader(conn), nil)
					require.NoError(w, err)
					return conn, conn.ConnectionState().PeerCertificates[0].Issuer.CommonName
				}
				conn, issuer := open()
				assert.Equal(w, "Omnia Sandboxes public", issuer)

				const after = 10 * time.Minute // a host may be silent for that long
				w.allow(func(s *rules.Set) { w.transparent(s); listed(s, rules.ListedSource{AllHosts: true}) })
				time.AfterFunc(after, func() { w.allow(func(s *rules.Set) { w.transparent(s); change(s) }) })
				began := time.Now()
				rest(conn)
				assert.Equal(w, after, time.Since(began))
				_, issuer = open()
				assert.Equal(w, "Omnia Sandboxes proxy", issuer)
			})
		})
	}
}

func TestShutdown_WaitsForATransparentTunnel(t *testing.T) {
	inWorld(t, func(w *world) {
		w.allow(w.transparent)
		conn := w.send(anyHost, rawGet(anyHost, ""))
		const after = 5*time.Second + shutdownPoll/2
		time.AfterFunc(after, func() { _ = conn.Close() })
		go rest(conn)
		began := time.Now()
		require.NoError(w, w.proxy.Shutdown(w.Context()))
		assert.InDelta(w, after, time.Since(began), float64(shutdownPoll))
	})
}
