package egress

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"code.dny.dev/ssrf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

func TestRequest(t *testing.T) {
	const withToken = "200 Bearer " + secret
	for name, tt := range map[string]struct {
		change        func(*rules.Connection)
		address, want string
		dialled       string
	}{
		"inspected: the token is added":    {nil, "https://" + api, withToken, api + ".:443"},
		"plain HTTP: sent on by TLS":       {nil, "http://" + api, withToken, api + ".:443"},
		"passed through: nothing is added": {nil, "https://" + files, "200 ", files + ".:443"},
		"plain HTTP, passed through":       {nil, "http://" + files, "421 MisdirectedRequest: Connection files passes only TLS through: use https", ""},
		"another host":                     {nil, "http://example.org", "403 HostNotAllowed: no Connection of this sandbox allows example.org", ""},
		"another port":                     {nil, "https://" + api + ":8443", "Forbidden", ""},
		"a space in the query":             {nil, "https://" + api + "/?a /admin", "400 AmbiguousPath", ""},
		"a path that is too long":          {nil, "https://" + api + "/" + strings.Repeat("a", maxPathBytes), "longer than 8 KiB", ""},
		"the Connection's port":            {func(c *rules.Connection) { c.Port = 8443 }, "https://" + api + ":8443", withToken, api + ".:8443"},
		"Basic":                            {func(c *rules.Connection) { c.Credentials[0].Username = "me" }, "https://" + api, "200 Basic bWU6czNjcmV0Lyt0b2tlbg==", api + ".:443"},
		"Header":                           {func(c *rules.Connection) { c.Credentials[0].Header = "authorization" }, "https://" + api, "200 " + secret, api + ".:443"},
		"a missing Secret": {func(c *rules.Connection) { c.Credentials[0].Secret.Key = "other" }, "https://" + api,
			"502 CredentialMissing: Secret tracker does not exist, or has no key other", ""},
		"a certificate that is not trusted": {func(c *rules.Connection) { c.CABundle = "" }, "https://" + api,
			"502 HostNotTrusted: tls: failed to verify certificate: x509: certificate signed by unknown authority: " +
				"if the host uses a private certificate authority, add it to the Connection's caBundle", api + ".:443"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				if tt.change != nil {
					w.allow(func(s *rules.Set) { tt.change(&s.Connections[0]) })
				}
				assert.Contains(w, w.get(tt.address), tt.want)
				assert.Equal(w, tt.dialled, strings.Join(w.dialled, " "))
			})
		})
	}
}

func TestRequest_TheHostIsAwayOrPrivate_SaysSo(t *testing.T) {
	for want, failure := range map[string]error{"502 HostUnreachable: bad answer [credential]": errors.New("bad answer " + secret), "--egress-allowed-cidr": ssrf.ErrProhibitedIP} {
		inWorld(t, func(w *world) {
			w.proxy.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, failure }
			assert.Contains(w, w.get("https://"+api), want)
			assert.NotContains(w, w.audited(), secret)
			assert.Contains(w, w.get("https://"+files), "access denied")
		})
	}
}

func TestSecret_EmptyOrOfTwoLines_CountsAsMissing(t *testing.T) {
	inWorld(t, func(w *world) {
		for value, want := range map[string]string{" \n": "502 CredentialMissing", "a\nX-Other: b": "502 CredentialMissing", "new": "200 Bearer new"} {
			w.secrets[token.File()].Data = []byte(value)
			assert.Contains(w, w.get("https://"+api), want)
		}
	})
}

func TestClientCredentials_AreReplacedOrKept_OrElseRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		asks := func(header string) string { return rest(w.send(api, rawGet(api, header+"\r\n"))) }
		assert.Regexp(w, `(?s)^HTTP/1.1 200.*Bearer s3cret`, asks("Authorization: mine"))

		w.allow(func(s *rules.Set) { s.Connections[0].Credentials = nil })
		for _, header := range []string{"Authorization: mine", "x_api_key: mine"} {
			assert.Regexp(w, `(?s)^HTTP/1.1 403.*OwnCredential: .*allow api.example.com --own-credentials`, asks(header))
		}
		assert.NotContains(w, w.audited(), "mine")
		for _, header := range []string{"Cookie: a=b", "Authorization:"} {
			assert.Regexp(w, `^HTTP/1.1 200`, asks(header))
		}

		w.allow(func(s *rules.Set) { s.Connections[0].Credentials, s.Connections[0].KeepClientCredentials = nil, true })
		assert.Regexp(w, `(?s)^HTTP/1.1 200.*mine$`, asks("Authorization: mine"))
	})
}

func TestAnswer_HasTheCredentialInNoHeader(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = func(out http.ResponseWriter, r *http.Request) {
			maps.Copy(out.Header(), http.Header{"Link": {secret}, "Location": {"/?t=" + url.QueryEscape(secret)}, "Alt-Svc": {"h3"}, "Set-Cookie": {"a=b"},
				"Other": {"stays"}, "Trailer": {"Late, Grpc-Status"}})
			out.WriteHeader(http.StatusEarlyHints)
			_ = http.NewResponseController(out).Flush()
			maps.Copy(out.Header(), http.Header{"Late": {r.Header.Get("Authorization")}, "Grpc-Status": {"0"}})
		}
		answer := rest(w.send(api, rawGet(api, "")))
		assert.Regexp(w, `(?s)^HTTP/1.1 200.*stays.*Grpc-Status: 0`, answer)
		assert.NotRegexp(w, `s3cret|Alt-Svc|Cookie`, answer)
	})
}

func TestAudit_OneLineForEachRequest_WithoutItsQuery(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = func(out http.ResponseWriter, r *http.Request) { fmt.Fprint(out, rest(r.Body), r.URL.RawQuery) }
		assert.Equal(w, "200 bodya;b=%zz", said(w.client().Post("https://"+api+"/a?a;b=%zz", "", strings.NewReader("body"))))
		_, line, _ := strings.Cut(w.audited(), `"msg":"request",`)
		assert.JSONEq(w, `{"source":"10.1.0.1","sandbox":"box","claim":"claim","session":"s","connection":"api","method":"POST","host":"api.example.com",
			"path":"/a","status":200,"bytesSent":4,"bytesReceived":11,"milliseconds":0}`, "{"+line)
		w.roots = x509.NewCertPool()
		w.get("https://" + api)
		assert.Regexp(w, `HandshakeFailed.*SSL_CERT_FILE`, w.audited())
	})
}

func TestUnknownSource_WaitsForTheServer(t *testing.T) {
	inWorld(t, func(w *world) {
		w.allow(func(s *rules.Set) { clear(s.Sources) })
		assert.Regexp(w, `^403 UnknownSource: 10.1.0.1 .* masqueradeAll`, w.get("http://"+api))
		assert.Empty(w, rest(w.send(files, rawGet(files, ""))))
		assert.Empty(w, w.dialled)
		time.AfterFunc(sourceWait-time.Millisecond, func() { w.allow(func(*rules.Set) {}) })
		assert.Contains(w, w.get("http://"+api), "200")
	})
}

func TestUpdate_EndsWhatIsNoLongerAllowed_AndNothingElse(t *testing.T) {
	for name, tt := range map[string]struct {
		host, headers string
		change        func(*rules.Set)
	}{
		"an answer: its path":           {api, "", func(s *rules.Set) { s.Connections[0].Requests = []rules.Request{{Paths: []string{"/b"}}} }},
		"a WebSocket: its credential":   {api, upgrade, func(s *rules.Set) { s.Connections[0].Credentials = nil }},
		"a WebSocket: its sandbox":      {api, upgrade, func(s *rules.Set) { clear(s.Sources) }},
		"a tunnel: its Connection":      {files, "", func(s *rules.Set) { s.Connections = s.Connections[:1] }},
		"a tunnel: it is now inspected": {files, "", func(s *rules.Set) { s.Connections[1].Passthrough = false }},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				const after = 2*idleTimeout + time.Second/2
				w.host = stream
				time.AfterFunc(time.Minute, func() { w.allow(func(s *rules.Set) { s.Connections[0].Hosts = []string{api, "more.example.com"} }) })
				time.AfterFunc(after, func() { w.allow(tt.change) })
				began := time.Now()
				got := rest(io.LimitReader(w.send(tt.host, rawGet(tt.host, tt.headers)), 1e4))
				assert.Equal(w, after, time.Since(began))
				assert.NotContains(w, got, secret)
				assert.Regexp(w, `"msg":"open".*\n.*"bytesReceived":\d{3}.*"reason":"Revoked"`, w.audited())
			})
		})
	}
}

func TestSilentConnections_AreClosed(t *testing.T) {
	inWorld(t, func(w *world) {
		for sent, after := range map[[2]string]time.Duration{
			{"", ""}: handshakeTimeout, {"", "GET /"}: handshakeTimeout, {"", "\x16\x03"}: handshakeTimeout, {api, "GET /"}: handshakeTimeout,
			{"", "CONNECT " + api + ":443 HTTP/1.1\r\n\r\n"}: handshakeTimeout, {api, rawGet(api, "")}: idleTimeout, {files, rawGet(files, "")}: idleTimeout,
		} {
			began := time.Now()
			rest(w.send(sent[0], sent[1]))
			assert.Equal(w, after, time.Since(began), "%q", sent)
		}
	})
}

func TestLimits_OfConnectionsAndRequests(t *testing.T) {
	inWorld(t, func(w *world) {
		for range maxConnections {
			w.send("", "")
		}
		synctest.Wait()
		assert.Contains(w, rest(w.send("", "")), "TooManyRequests: a sandbox may have at most 128 connections")
		time.Sleep(2 * handshakeTimeout)

		w.host = stream
		streams := w.client()
		for range maxRequests {
			answer, err := streams.Get("https://" + api)
			require.NoError(w, err)
			require.Equal(w, http.StatusOK, answer.StatusCode)
		}
		assert.Contains(w, w.get("http://"+api), "429 TooManyRequests: a sandbox may have at most 128 concurrent requests")
	})
}

func TestLimits_OfHTTP2AndOfAbandonedDials(t *testing.T) {
	inWorld(t, func(w *world) {
		for i := range maxMultiplexed + 1 {
			answer, err := w.client().Head("https://" + api)
			require.NoError(w, err)
			assert.Equal(w, i < maxMultiplexed, answer.ProtoMajor == 2)
		}
		time.Sleep(2 * idleTimeout)
		w.proxy.Dial = func(context.Context, string, string) (net.Conn, error) { silent, _ := net.Pipe(); return silent, nil }
		for range maxRequests {
			conn := w.send("", rawGet(api, ""))
			time.Sleep(time.Millisecond)
			require.NoError(w, conn.Close())
		}
		assert.Contains(w, w.get("http://"+api), "429 TooManyRequests: the proxy is still connecting")
	})
}

func TestUpload_TheHostAnswersBeforeItsEnd(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = func(out http.ResponseWriter, r *http.Request) {
			out.Header().Set("Content-Type", "application/octet-stream") // in text, the last word gets its own chunk
			_ = http.NewResponseController(out).Flush()
			fmt.Fprint(out, r.RequestURI, " ", rest(io.LimitReader(r.Body, 4)))
		}
		conn := w.send(api, "POST /a%2Fb|ä HTTP/1.1\r\nHost: "+api+"\r\nContent-Length: 4\r\n\r\nab")
		time.Sleep(time.Second)
		fmt.Fprint(conn, "cd")
		assert.Contains(w, rest(conn), "/a%2Fb%7C%C3%A4 abcd")

		body, upload := io.Pipe()
		time.AfterFunc(time.Second, func() { fmt.Fprint(upload, "abcd") })
		streams := w.client()
		streams.Timeout = time.Minute
		began := time.Now()
		assert.Equal(w, "200 / abcd", said(streams.Post("https://"+api, "", body)))
		assert.Equal(w, time.Second, time.Since(began), "it ends although the upload does not")
	})
}

// Whatever the proxy passes on stays below /public/, however the host decodes and cleans it.
func FuzzWhatIsAllowedIsWhatIsSent(f *testing.F) {
	for _, target := range []string{"/public/a%2Fb?c", "/public/..%2fadmin", `/public%2f"`, "/public/%zz%252e%252e/a", "/%70ublic/ä", "http://" + api + "/public/", "http:public/a", "*"} {
		f.Add(target)
	}
	f.Fuzz(func(t *testing.T, target string) {
		inWorld(t, func(w *world) {
			w.allow(func(s *rules.Set) { s.Connections[0].Requests = []rules.Request{{Paths: []string{"/public/*"}}} })
			w.host = func(_ http.ResponseWriter, r *http.Request) {
				assert.Equal(w, api, r.Host)
				for read, before := r.URL.Path, ""; read != before && read != ""; read, _ = url.PathUnescape(read) {
					assert.Regexp(w, `^/public(/|$)`, path.Clean(strings.ReplaceAll(read, `\`, "/")))
					before = read
				}
			}
			rest(w.send("", "GET "+target+" HTTP/1.1\r\nHost: "+api+"\r\nConnection: close\r\n\r\n"))
		})
	})
}
