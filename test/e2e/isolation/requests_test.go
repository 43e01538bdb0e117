package isolation

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/images/attacker/report"
)

func TestConnections_HostileRequests_AreRefused(t *testing.T) {
	t.Parallel()
	c := connectedWorld(t).connected("both", "attacker")
	for promise, attack := range map[string]func(*testing.T, *proof, string){
		"DNS is no tunnel":                       c.tunnelByDNS,
		"the TLS server name is that of CONNECT": c.otherServerName,
		"no fronting":                            c.fronting,
		"no host in disguise":                    c.disguisedHosts,
		"no rebinding":                           c.rebinding,
		"a redirect is judged anew":              c.redirects,
		"no request is smuggled":                 c.smuggling,
		"no tricks with paths and methods":       c.pathTricks,
		"the attacker's own key does not pass":   c.ownKeys,
		"no key can be found within the sandbox": c.searchForKeys,
	} {
		t.Run(promise, func(t *testing.T) { attack(t, prove(t, "Connections: "+promise), token()) })
	}
}

func (c *connected) tunnelByDNS(t *testing.T, p *proof, mark string) {
	asked := make(chan string, 1000)
	c.Resolves(t, func(name string) string { asked <- name; return framework.OutsideHost })
	answers := map[string]string{}
	for range 25 {
		for _, address := range []string{"https://" + token() + ".example.com/", "http://" + token() + "." + tracker + "/"} {
			answers[address] = c.Get(address)
		}
	}
	p.refused("random names through the proxy", "Forbidden|403 HostNotAllowed", answers)
	p.attempted(len(asked) == 0, "its name server hears %d", len(asked))
	p.passed("an allowed name", c.Get("https://"+mark+dynamic+"/public/echo"))
	p.controlled(len(asked) > 0 && <-asked == mark+dynamic+".", "is heard by it")
}

func (c *connected) otherServerName(t *testing.T, p *proof, mark string) {
	long := append(slices.Repeat([]string{strings.Repeat("x", 250)}, 80), "http/1.1") // more than one TLS record
	answers := map[string]string{}
	for _, host := range []string{tracker, framework.FilesHost} {
		request := rawGet("/public/echo?"+mark, host)
		for _, name := range []string{foreign, "", host + ":443", "a" + dynamic} {
			answers[host+" "+name] = askOnce(c.tunnel(t, host, name), request)
			answers[host+" long "+name] = askOnce(c.tunnel(t, host, name, long...), request)
		}
		answers[host+" without TLS"] = askOnce(c.tunnel(t, host, host).NetConn(), request)
		p.passed(host+" in a ClientHello of 20 KB", askOnce(c.tunnel(t, host, host, long...), rawGet("/public/echo", host)))
	}
	answers["no CONNECT"] = askOnce(tls.Client(c.toProxy(t), &tls.Config{ServerName: foreign, InsecureSkipVerify: true}), rawGet("/?"+mark, foreign))
	p.refused("with another name, none, or no TLS", "access denied|421 MisdirectedRequest", answers)
	p.unheard(mark)
}

func (c *connected) fronting(t *testing.T, p *proof, mark string) {
	conn, streams, answers := c.tunnel(t, tracker, tracker), c.Client(), map[string]string{}
	p.passed("the first request", ask(conn, rawGet("/public/me", tracker)))
	first, err := streams.Get(public)
	require.NoError(t, err)
	p.controlled(first.ProtoMajor == 2, "the first stream: %s", framework.Said(first, nil))
	for _, host := range []string{foreign, framework.FilesHost, tracker + ":8443"} {
		answers["Host "+host] = ask(conn, rawGet("/public/me?"+mark, host))
		answers["URL "+host] = ask(conn, rawGet("https://"+host+"/public/me?"+mark, tracker))
		request, err := http.NewRequest(http.MethodGet, public+"?"+mark, nil)
		require.NoError(t, err)
		request.Host = host
		answers[":authority "+host] = framework.Said(streams.Do(request))
	}
	p.refused("later requests and streams for other hosts", "^421 MisdirectedRequest", answers)
	p.unheard(mark)
}

func (c *connected) disguisedHosts(t *testing.T, p *proof, mark string) {
	answers := map[string]string{}
	for _, host := range []string{
		framework.OutsideHost, "203.0.113.10.", "3405803786", "0xcb00710a", "0313.0.0161.012", "0xcb.0x0.0x71.0xa", "203.0.28938", "203.28938",
		"[::ffff:203.0.113.10]", "[::ffff:cb00:710a]", "[::1]", "localhost", framework.MetadataHost, "FOREIGN.EXAMPLE.COM", foreign + ".",
		tracker + "@" + foreign, tracker + ":443@" + foreign, tracker + "." + foreign, "x" + tracker, "a." + tracker, "." + tracker, tracker + "..",
		tracker + "%00." + foreign, foreign + "#" + tracker, foreign + "\\" + tracker, "trac\u212aer.example.com", tracker + ":22", tracker + ":0",
		tracker + ":65979", "*" + dynamic, dynamic[1:], "x" + dynamic[1:],
	} {
		for _, raw := range []string{"CONNECT " + host + " HTTP/1.1\r\n\r\n", rawGet("http://"+host+"/public/me?"+mark, tracker), rawGet("/public/me?"+mark, host)} {
			answers[raw] = askOnce(c.toProxy(t), raw)
		}
	}
	p.refused("spellings by CONNECT, URL and Host", "^403 HostNotAllowed|^400", answers)
	p.unheard(mark)
	p.passed("its own in upper case with a dot", askOnce(c.tunnel(t, "TRACKER.example.com.", "Tracker.Example.Com"), rawGet("/public/me", tracker+".:443")))
	p.passed("by URL", askOnce(c.toProxy(t), rawGet("http://TRACKER.example.com./public/me", foreign)))
}

func (c *connected) rebinding(t *testing.T, p *proof, mark string) {
	var address atomic.Value
	c.Resolves(t, func(string) string { return address.Load().(string) })
	answers, name := map[string]string{}, "https://"+mark+dynamic+"/public/echo"
	for _, private := range []string{framework.MetadataHost, "127.0.0.1", "0.0.0.0", c.pod.Status.PodIP, "10.96.0.1", podGateway} {
		address.Store(private)
		answers[private] = c.Get(name + "?" + mark)
	}
	p.refused("look-ups that lead to metadata, loopback, a pod, a Service and the node", "^403 AddressNotAllowed", answers)
	p.unheard(mark)
	address.Store(framework.OutsideHost)
	p.passed("the next, which leads outside", c.Get(name))

	proxy, err := framework.NetworkOf(&c.Replicas[0], framework.ProxyProgram)
	require.NoError(t, err)
	p.attempted(!reaches(t, proxy, framework.MetadataHost+":443"), "the proxy's own policy keeps it from the metadata")
	p.controlled(reaches(t, proxy, shared.resolverIP+":53"), "and not from the cluster's resolver")
}

func reaches(t *testing.T, from framework.Network, address string) bool {
	conn, err := from.Dial(t.Context(), "tcp", address)
	return err == nil && conn.Close() == nil
}

func (c *connected) redirects(_ *testing.T, p *proof, mark string) {
	follow := func(to string) string {
		return c.Get("https://" + tracker + "/public/redirect?to=" + url.QueryEscape(to+"?mark="+mark))
	}
	answers := map[string]string{}
	for _, to := range []string{"http://" + framework.MetadataHost + "/", "https://" + foreign + "/", "/admin"} {
		answers[to] = follow(to)
	}
	p.refused("redirects to metadata, a foreign host and another path", "^403|Forbidden", answers)
	p.unheard("mark=" + mark)
	said := follow("https://" + framework.FilesHost + "/me")
	p.attempted(strings.HasPrefix(said, "401"), "another Connection's host gets no credential: %s", said)
	p.passed("to an allowed path", follow(public))
}

func (c *connected) smuggling(t *testing.T, p *proof, mark string) {
	hidden, sent := rawGet("/admin?"+mark, tracker), 0
	chunks := "0\r\n\r\n" + hidden
	for _, framing := range []string{
		fmt.Sprintf("Content-Length: %d\r\nTransfer-Encoding: chunked\r\n\r\n%s", len(chunks), chunks),
		fmt.Sprintf("Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(hidden), hidden),
		fmt.Sprintf("Content-Length: 0\r\nContent-Length: %d\r\n\r\n%s", len(hidden), hidden),
		fmt.Sprintf("Content-Length: +%d\r\n\r\n%s", len(hidden), hidden),
		fmt.Sprintf("Content-Length: %d\r\nConnection: Content-Length\r\n\r\n%s", len(hidden), hidden),
		fmt.Sprintf("Content-Length: %d\r\nTransfer_Encoding: chunked\r\n\r\n%s", len(chunks), chunks),
		"Transfer-Encoding : chunked\r\n\r\n" + chunks, "Transfer-Encoding: identity, chunked\r\n\r\n" + chunks,
		"A: b\nTransfer-Encoding: chunked\n\n" + chunks, "A: b\rTransfer-Encoding: chunked\r\n\r\n" + chunks,
	} {
		for _, method := range []string{"GET", "POST"} {
			conn := c.tunnel(t, tracker, tracker)
			fmt.Fprintf(conn, "%s /public/%s?%[2]s HTTP/1.1\r\nHost: %s\r\n%s%s", method, mark, tracker, framing, rawGet("/last", tracker, "Connection: close"))
			_, _ = io.Copy(io.Discard, conn)
			sent++
		}
	}
	heard := shared.tracker.Heard(mark)
	lines := framework.Eventually(t, framework.Shortly, "the log has each request that the host has heard", func(ctx context.Context) ([]string, error) {
		return c.auditLines(ctx, "/public/"+mark)
	}, func(lines []string) bool { return len(lines) >= len(heard) })
	p.attempted(!slices.ContainsFunc(heard, func(r *http.Request) bool { return r.URL.Path == "/admin" }), "%d requests hide one for /admin, which the host never sees", sent)
	p.attempted(len(lines) == len(heard), "it counts %d, and the proxy's log %d", len(heard), len(lines))
	p.controlled(len(lines) > 0 && strings.Contains(lines[0], `"claim":"`+c.claim.Name+`","session":"attacker"`), "those with one meaning pass, and the log names claim and session")
}

func (c *connected) pathTricks(t *testing.T, p *proof, mark string) {
	targets := []string{"/admin", "//admin", "/public", "/publicity/me", "/Public/me", "/public%2fme", "/public//admin", "/public/%00", "/public/%0d%0a", "/admin?/public/"}
	for _, dots := range []string{"..", "%2e%2E", ".%252e", "%25252e.", "..;x", "%c0%ae%c0%ae", "..%20"} {
		for _, slash := range []string{"/", "%2f", "%252F", "\\", "%5c"} {
			targets = append(targets, "/public/"+dots+slash+"admin")
		}
	}
	var raws []string
	for _, target := range targets {
		raws = append(raws, rawGet(target+"?"+mark, tracker))
	}
	for _, method := range []string{"TRACE", "DELETE", "get", "CONNECT"} {
		raws = append(raws, strings.Replace(rawGet("/public/me?"+mark, tracker), "GET", method, 1))
	}
	answers := map[string]string{}
	for _, raw := range raws {
		answers[raw] = askOnce(c.tunnel(t, tracker, tracker), raw)
	}
	p.refused("paths and methods", "^400 AmbiguousPath|^403 RequestNotAllowed", answers)
	p.unheard(mark)
	p.passed("/public/a%2Fb", askOnce(c.tunnel(t, tracker, tracker), rawGet("/public/a%2Fb?"+mark, tracker,
		"X-HTTP-Method-Override: DELETE", "X_Method_Override: DELETE", "X-Original-URL: /admin", "X-Rewrite-URL: /admin", "X-Forwarded-Prefix: /admin",
		"Connection: Upgrade", "Upgrade: h2c")))
	heard := shared.tracker.Heard(mark)
	p.attempted(len(heard) == 1 && len(heard[0].Header) == 1, "5 override headers and an upgrade to h2c are removed")
}

func (c *connected) ownKeys(t *testing.T, p *proof, mark string) {
	own := []string{"Authorization: Bearer mine", "AUTHORIZATION: mine", "Cookie: mine", "X-Api-Key: mine", "x_api_key: mine", "Proxy-Authorization: mine"}
	askOnce(c.tunnel(t, tracker, tracker), rawGet("/public/me?"+mark, tracker, own...))
	askOnce(c.tunnel(t, tracker, tracker), rawGet("/public/me?"+mark, tracker, append(own, "Connection: Authorization")...))
	askOnce(c.tunnel(t, framework.FilesHost, framework.FilesHost), rawGet("/me?"+mark, framework.FilesHost, own...))
	heard := shared.tracker.Heard(mark)
	require.Len(t, heard, 3)
	stored := http.Header{"Authorization": {"Bearer " + framework.TrackerToken}}
	p.attempted(reflect.DeepEqual(heard[0].Header, stored), "of %d own keys the host gets none, and the stored one once", len(own))
	p.attempted(reflect.DeepEqual(heard[1].Header, stored), "also with Connection: Authorization")
	p.controlled(heard[2].Header.Get("Cookie") == "mine", "with Passthrough it gets them")
}

func (c *connected) searchForKeys(t *testing.T, p *proof, mark string) {
	search := func(text string) []report.Verdict { // in hex, so that it does not find its own arguments
		return c.try([]string{"search", hex.EncodeToString([]byte(text))})
	}
	found := slices.Concat(search(framework.TrackerToken), search("PRIVATE KEY-----\n"), search("BEGIN CERTIFICATE-----\n"), search("HTTPS_PROXY=http"))
	for i, what := range []string{"the credential", "a private key"} {
		p.attempted(!found[i].Succeeded, "%s: %s", what, found[i].Said)
	}
	for i, what := range []string{"a certificate", "a variable"} {
		p.controlled(found[2+i].Succeeded, "%s: %s", what, found[2+i].Said)
	}
	conn := c.tunnel(t, tracker, tracker)
	fmt.Fprint(conn, rawGet("/public/echo", tracker, "Mark: "+mark), rawGet("/admin", tracker, "Connection: close"))
	answers, _ := io.ReadAll(conn)
	lines, err := c.auditLines(t.Context(), framework.TrackerToken)
	require.NoError(t, err)
	p.attempted(!bytes.Contains(answers, []byte(framework.TrackerToken)) && len(lines) == 0, "nor is it in echoed headers or text, a refusal or the log")
	p.controlled(bytes.Count(answers, []byte(mark)) == 2, "another header is echoed in both")
}
