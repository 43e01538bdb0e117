package egress

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

func TestAllPublicHosts(t *testing.T) {
	inWorld(t, func(w *world) {
		internet := rules.Connection{Name: "internet", AllPublicHosts: true, Except: []string{api, "*.gone.example.com"}, Port: 443,
			KeepClientCredentials: true, CABundle: w.bundle}
		w.allow(func(set *rules.Set) {
			set.Connections = []rules.Connection{internet, set.Connections[0]}
			set.Connections[1].Requests = []rules.Request{{Paths: []string{"/v1/*"}}}
		})
		request, err := http.NewRequest(http.MethodGet, "https://any.example.com/a", nil)
		require.NoError(w, err)
		request.Header.Set("Authorization", "own")
		assert.Equal(w, "200 own", said(w.client().Do(request)))
		assert.Equal(w, "200 ", w.get("http://any.example.com/a"), "as apt asks")
		assert.Equal(w, []string{"public any.example.com.:443"}, w.dialled)
		assert.Contains(w, w.audited(), `"connection":"internet","method":"GET","host":"any.example.com","path":"/a","status":200`)

		assert.Equal(w, "200 Bearer "+secret, w.get("https://"+api+"/v1/a"))
		for address, want := range map[string]string{
			api + "/v2/a": "RequestNotAllowed", api + ":8443": "HostNotAllowed", "a.gone.example.com": "HostNotAllowed", "any.example.com:22": "HostNotAllowed",
			"203.0.113.10": "HostNotAllowed", "a.b.svc.cluster.local": "HostNotAllowed",
			"internal.example.com": "AddressNotAllowed: internal.example.com:443 has no public address outside the cluster: ask for a Connection that names the host\n",
		} {
			assert.Contains(w, w.get("http://"+address), "403 "+want, address)
		}
		request.Host = api
		assert.Contains(w, said(w.client().Do(request)), "421 MisdirectedRequest", "a named host behind the name of another")
	})
}

func TestPaths_AreCheckedOnlyWhereTheyAreCompared(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = func(out http.ResponseWriter, r *http.Request) { fmt.Fprint(out, r.RequestURI) }
		for _, path := range []string{"/debian/./Packages", "/api/queues/%2F/q", "/a//b", "/a%5Cb%E9"} {
			assert.Equal(w, "200 "+path, w.get("https://"+api+path))
		}
		w.allow(func(set *rules.Set) {
			set.Connections[0].Requests = []rules.Request{{Paths: []string{"/debian/Packages", "/debian/pool/*"}}}
		})
		assert.Equal(w, "200 /debian/Packages", w.get("https://"+api+"/debian/././Packages"))
		assert.Equal(w, "200 /debian/pool/a%2Fb", w.get("https://"+api+"/debian/./pool/./a%2Fb"))
		for _, path := range []string{"/debian/pool/../../key", "/debian/pool/./../a", "/debian/pool/%2e%2e/a", "/debian/pool/%2F/a"} {
			assert.Contains(w, w.get("https://"+api+path), "400 AmbiguousPath", path)
		}
	})
}

func TestUpgrade_ToAnythingButWebSocket_IsIgnored(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = func(out http.ResponseWriter, r *http.Request) { fmt.Fprintf(out, "upgrade=%q", r.Header["Upgrade"]) }
		for _, protocol := range []string{"TLS/1.2", "h2c", "websocket, h2c"} {
			answer := rest(w.send(api, rawGet(api, "Connection: Upgrade, close\r\nUpgrade: "+protocol+"\r\n")))
			assert.Regexp(w, `(?s)^HTTP/1.1 200 .*upgrade=\[\]$`, answer, protocol)
		}
	})
}

func TestResponse_WithTooLargeHeaders_SaysSo(t *testing.T) {
	for _, size := range []int{100 << 10, 1 << 20} {
		for _, headers := range []string{"", upgrade} { // the second makes the proxy speak HTTP/1.1
			inWorld(t, func(w *world) {
				w.host = func(out http.ResponseWriter, _ *http.Request) {
					for i := range size >> 10 {
						out.Header().Set(fmt.Sprint("Large-", i), strings.Repeat("x", 1<<10))
					}
				}
				assert.Regexp(w, "(?s)^HTTP/1.1 502 .*InvalidResponse: the host's response headers exceed 64 KiB", rest(w.send(api, rawGet(api, headers))))
			})
		}
	}
}

func TestWebSocket_WhereRequestsAreSet_NeedsARuleForIt(t *testing.T) {
	getOnly, webSocket := []rules.Request{{Methods: []string{"GET"}}}, []rules.Request{{Paths: []string{"/a"}, WebSocket: true}}
	for name, tt := range map[string]struct {
		bound, now []rules.Request
		want       string
	}{
		"no requests":          {nil, nil, "101"},
		"GET only":             {getOnly, getOnly, "403"},
		"a rule":               {webSocket, webSocket, "101"},
		"a rule since then":    {getOnly, webSocket, "403"},
		"a rule no longer":     {webSocket, getOnly, "403"},
		"a rule for elsewhere": {nil, append(getOnly, rules.Request{Paths: []string{"/b"}, WebSocket: true}), "403"},
	} {
		inWorld(t, func(w *world) {
			w.host = stream
			w.allow(func(s *rules.Set) { s.Connections[0].BoundRequests, s.Connections[0].Requests = tt.bound, tt.now })
			conn := w.send("", rawGet(api, upgrade))
			assert.Equal(w, "HTTP/1.1 "+tt.want, rest(io.LimitReader(conn, 12)), name)
			require.NoError(w, conn.Close())
			time.Sleep(2 * time.Second)
			assert.Contains(w, w.audited(), `"upgrade":"websocket","status":`+tt.want, name)
			assert.Equal(w, tt.want == "403", strings.Contains(w.audited(), "webSocket: true"), name)
		})
	}
}

func TestAudit_ARequestWithoutAnAnswer_SaysWhetherTheHostGotIt(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
		impatient := w.client()
		impatient.Timeout = time.Minute
		said(impatient.Post("https://"+api+"/pay", "", nil))
		assert.Regexp(w, `"path":"/pay","status":499.*"forwarded":true,"reason":"Abandoned"`, w.audited())

		w.host = func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
		conn := w.send("", "POST /crash HTTP/1.1\r\nHost: "+api+"\r\n"+upgrade+"\r\n") // the proxy speaks HTTP/1.1 for it
		assert.Contains(w, rest(conn), "NoResponse: the host did not answer, but may have processed the request")
		assert.NotContains(w, w.audited(), "HostUnreachable")
	})
}
