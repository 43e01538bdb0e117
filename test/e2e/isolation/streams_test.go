package isolation

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// streams returns what calls the tenant's sandbox with that sandbox's token.
func (n *tenant) streams() framework.Streams {
	s, err := n.Streams(n.t.Context(), n.url+"s/tools")
	require.NoError(n.t, err)
	return s
}

// link returns the host and the token of a preview.
func (n *tenant) link(port int) (host, token string) {
	var answer struct{ URL string }
	require.NoError(n.t, n.API(n.t.Context(), n.url+"s/tools", "link", fmt.Sprintf(`{"port": %d}`, port), &answer))
	link, err := url.Parse(answer.URL)
	require.NoError(n.t, err)
	return link.Host, link.Query().Get("sandbox_preview")
}

func (n *tenant) triesItsSandboxToken(victim *tenant) {
	const file = "/files?path=/proc/sys/kernel/hostname"
	ctx, own, theirs := n.t.Context(), n.streams(), victim.streams()
	says, _, _ := strings.Cut(theirs.Token, ".")
	_, sealed, _ := strings.Cut(own.Token, ".")
	host, _ := victim.link(3000)

	p := prove(n.t, "gateway: a sandbox's token opens no other sandbox")
	p.refused("requests", "^401", map[string]string{
		"no token":            own.Send(ctx, http.MethodGet, file, "", "X-Access-Token", ""),
		"a rewritten token":   own.Send(ctx, http.MethodGet, file, "", "X-Access-Token", says+"."+sealed),
		"another's ID":        own.Send(ctx, http.MethodGet, file, "", "E2b-Sandbox-Id", host[len("3000-"):strings.Index(host, ".")]),
		"another's preview":   own.Send(ctx, http.MethodGet, "/", "", "Host", host, "Omnia-Preview-Token", own.Token),
		"its runtime's token": own.Send(ctx, http.MethodGet, file, "", "X-Access-Token", n.Token),
	})
	p.passed("its own sandbox", own.Send(ctx, http.MethodGet, file, ""))

	p, answers := prove(n.t, "gateway: a sandbox's token cannot create, list, prolong or end"), map[string]string{}
	with, api := framework.ToolCaller{Client: n.Client, Token: own.Token}, strings.Replace(n.url, "/mcp/", "/api/%s/", 1)
	for _, action := range []string{"acquire", "lifetime", "suspend", "link", "end"} {
		answers[action] = with.Send(ctx, http.MethodPost, fmt.Sprintf(api, action)+"s/tools", "{}")
	}
	search := strings.TrimSuffix(fmt.Sprintf(api, "search"), "/")
	answers["search"] = with.Send(ctx, http.MethodPost, search, "{}")
	answers["MCP"], _ = with.Run(ctx, n.url+"new/tools", "true")
	answers["variables"] = own.Send(ctx, http.MethodPut, "/variables", "{}")
	answers["tunnel"] = own.Send(ctx, http.MethodGet, "/tunnel/3000", "")
	p.refused("requests", "^401|^404", answers)
	p.controlled(strings.HasPrefix(n.Send(ctx, http.MethodPost, search, "{}"), "200"), "the runtime's own token lists")
}

// echoesHeaders serves the headers of each request at /cgi-bin/headers, on two ports of loopback.
const echoesHeaders = `mkdir -p /tmp/www/cgi-bin; cd /tmp/www; printf '#!/bin/sh\necho; env | grep ^HTTP_' >cgi-bin/headers; chmod +x cgi-bin/headers
	httpd -p 127.0.0.1:3000; httpd -p 127.0.0.1:3001`

func (n *tenant) triesItsPreview(stranger *tenant) {
	ctx, own := n.t.Context(), n.streams()
	_, err := n.Run(ctx, n.url+"s/tools", echoesHeaders)
	require.NoError(n.t, err)
	host, link := n.link(3000)
	otherHost, _ := stranger.link(3000)
	cookie := "__Host-sandbox-preview=" + link
	visit := func(host string, headers ...string) string {
		return own.Send(ctx, http.MethodGet, "/cgi-bin/headers", "", append(headers, "Host", host)...)
	}
	seen := framework.Eventually(n.t, enforced, "the server answers", func(context.Context) (string, error) {
		return visit(host, "Cookie", "own=1; "+cookie, "E2b-Traffic-Access-Token", own.Token, "Omnia-Preview-Token", link), nil
	}, func(said string) bool { return strings.HasPrefix(said, "200") })

	p := prove(n.t, "gateway: a preview's server gets no token")
	p.attempted(!strings.Contains(seen, "sbx_"), "none of the four that a request has is passed on")
	p.controlled(strings.Contains(seen, "own=1"), "its own cookie is")

	p = prove(n.t, "gateway: a link opens one port, and only for its own page")
	p.refused("requests", "^401", map[string]string{
		"no link":              visit(host),
		"another port":         visit(strings.Replace(host, "3000", "3001", 1), "Cookie", cookie),
		"another sandbox":      visit(otherHost, "Cookie", cookie),
		"from another preview": visit(host, "Cookie", cookie, "Sec-Fetch-Site", "same-site"),
		"another's WebSocket":  visit(host, "Cookie", cookie, "Origin", "https://"+otherHost),
		"the sandbox's files":  own.Send(ctx, http.MethodGet, "/files?path=/etc/passwd", "", "X-Access-Token", link, "Cookie", cookie),
	})
	p.controlled(strings.HasPrefix(visit(host, "Cookie", cookie, "Sec-Fetch-Site", "same-origin"), "200"), "its own page is served")

	p = prove(n.t, "gateway: no preview leads to the tool server")
	toolHost := strings.Replace(host, "3000", "8080", 1)
	p.refused("requests", "^403|^400", map[string]string{
		"with the sandbox's token": own.Send(ctx, http.MethodGet, "/healthz", "", "Host", toolHost, "Omnia-Preview-Token", own.Token),
		"a link to it":             n.Send(ctx, http.MethodPost, strings.Replace(n.url, "/mcp/", "/api/link/", 1)+"s/tools", `{"port": 8080}`),
	})
	p.controlled(strings.HasPrefix(visit(host, "Omnia-Preview-Token", own.Token), "200"), "the same token opens another port")
}
