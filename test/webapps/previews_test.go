package webapps

import (
	"bufio"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
	"github.com/altairalabs/omnia-sandboxes/test/person"
)

const (
	serveScript = `python3 test/webapps/testdata/serve.py "$1"`
	uvicorn     = "python3 -m uvicorn starlette_app:app --port 3000"
	// copyNext copies the packages too, because Turbopack follows no link that leaves the project.
	copyNext = "cp -r /opt/apps/next/. /opt/packages/node_modules . && PATH=$PWD/node_modules/.bin:$PATH && "

	// ingressHeaders are those by which ingress-nginx reports the address that a visitor asked for.
	ingressHeaders = `proxy_set_header X-Forwarded-Host $http_host;
		proxy_set_header X-Forwarded-Port 443;
		proxy_set_header X-Forwarded-Proto https;
		proxy_set_header X-Forwarded-Scheme https;
		proxy_set_header X-Scheme https;`

	// seenAsLocalhost is the result page of starlette_app.py with previewAddress: Localhost.
	seenAsLocalhost = `Hello, Ada
url: http://localhost:3000/items/
origin: http://localhost:3000
referer: http://localhost:3000/`
)

// newNamespace returns a namespace with the class of kubectl sandbox init.
func newNamespace(t *testing.T) *harness.Namespace {
	t.Helper()
	return harness.NewNamespace(t, "--image", appsImage)
}

func patchToolServer(ns *harness.Namespace, fields string) {
	patch := `{"spec": {"toolServer": ` + fields + `}}`
	ns.Run(`kubectl patch sandboxclass my-agent-shell -n $NS --type=merge -p "$1"`, patch)
}

// serve starts a server on port 3000 of a sandbox, and returns the link to it.
func serve(t *testing.T, ns *harness.Namespace, command string) *url.URL {
	t.Helper()
	link, err := url.Parse(ns.Run(serveScript, command))
	require.NoError(t, err)
	require.Equal(t, "https", link.Scheme)
	return link
}

// visit opens a link in a browser that reaches the gateway through nginx.
func visit(t *testing.T, link *url.URL) *person.Person {
	t.Helper()
	nginx := harness.StartNginx(t, harness.ChartAnnotations(t), ingressHeaders)
	return person.Opens(t, link.String(), person.Resolving("*."+previewDomain, nginx.Address), chromedp.IgnoreCertErrors)
}

// submit fills in the form of a page without scripts, and returns the text of the page that follows.
func submit(visitor *person.Person) string {
	visitor.Focuses("Name")
	visitor.Types("Ada")
	visitor.Chooses("Send")
	return visitor.Reads("document.body.innerText")
}

func assertAt(t *testing.T, visitor *person.Person, link *url.URL, path string) {
	t.Helper()
	assert.Equal(t, link.Scheme+"://"+link.Host+path, visitor.Reads("location.href"))
}

// useNext runs the server action of the Next.js app, and follows the absolute redirect of its route handler.
func useNext(t *testing.T, visitor *person.Person, link *url.URL, name string) {
	t.Helper()
	visitor.Focuses("Name")
	visitor.Types("Ada")
	visitor.Presses("Send")
	visitor.Sees("Hello, Ada")
	visitor.Looks(name)
	assertAt(t, visitor, link, "/done?name=Ada")

	visitor.Chooses("Follow a redirect")
	assertAt(t, visitor, link, "/done?name=redirect")
	visitor.Sees("Hello, redirect")
}

func TestNext_InDevelopment_ReloadsAndRunsAServerAction(t *testing.T) {
	ns := newNamespace(t)
	link := serve(t, ns, copyNext+"next dev")
	visitor := visit(t, link)
	visitor.Sees("Scripts are running")

	ns.Run(`python3 -c "$1"`, `
from omnia_sandboxes import Sandbox
files = Sandbox.connect("my-agent", "app").files
files.write("app/page.jsx", files.read("app/page.jsx").replace("First version", "Second version"))`)
	visitor.Sees("Second version")
	visitor.Looks("next-dev-form")

	useNext(t, visitor, link, "next-dev")
}

func TestNext_InProduction_RunsAServerAction(t *testing.T) {
	link := serve(t, newNamespace(t), copyNext+"next build && next start")
	visitor := visit(t, link)
	visitor.Sees("Scripts are running")
	useNext(t, visitor, link, "next")
}

func TestDjango_AFormPassesTheCSRFCheck(t *testing.T) {
	link := serve(t, newNamespace(t), "python3 /opt/apps/django_app.py runserver --noreload 3000")
	visitor := visit(t, link)
	assert.Equal(t, "Hello, Ada", submit(visitor))
	assertAt(t, visitor, link, "/done/Ada/")
}

func TestStarlette_InAPrivatePreview_SeesOnlyLocalhost(t *testing.T) {
	link := serve(t, newNamespace(t), uvicorn)
	visitor := visit(t, link)
	assert.Equal(t, seenAsLocalhost, submit(visitor))
	visitor.Looks("starlette")
	assertAt(t, visitor, link, "/items/")
}

func TestStarlette_InAPublicPreview_SeesOnlyLocalhost(t *testing.T) {
	ns := newNamespace(t)
	patchToolServer(ns, `{"publicPreviews": true}`)
	link := serve(t, ns, uvicorn)
	link.RawQuery = "" // the token
	visitor := visit(t, link)
	assert.Equal(t, seenAsLocalhost, submit(visitor))
	assertAt(t, visitor, link, "/items/")
}

func TestStarlette_BehindALocalGateway_SeesOnlyLocalhost(t *testing.T) {
	ns := newNamespace(t)
	gateway := ns.Command(t.Context(), "kubectl-sandbox mcp my-agent -n $NS --listen 127.0.0.1:0")
	gateway.Stderr = t.Output()
	stdout, err := gateway.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, gateway.Start())
	t.Cleanup(func() { _ = gateway.Wait() }) // the end of the test has killed it
	var exports strings.Builder
	for lines := bufio.NewScanner(stdout); lines.Scan() && !strings.Contains(lines.Text(), "E2B"); {
		exports.WriteString(lines.Text() + "\n")
	}

	link, err := url.Parse(ns.Run(exports.String()+serveScript, uvicorn))
	require.NoError(t, err)
	require.Regexp(t, `\.localhost$`, link.Hostname())
	visitor := person.Opens(t, link.String())
	assert.Equal(t, seenAsLocalhost, submit(visitor))
	assertAt(t, visitor, link, "/items/")
}

func TestStarlette_InAClassWithoutPreviewAddress_RedirectsWithinThePreview(t *testing.T) {
	ns := newNamespace(t)
	patchToolServer(ns, `{"previewAddress": null}`)
	link := serve(t, ns, uvicorn)
	visitor := visit(t, link)
	page := submit(visitor)
	assert.Contains(t, page, "Hello, Ada\nurl: https://localhost:3000/items/\n")
	assert.Contains(t, page, "\nx-forwarded-host: "+link.Host+"\n")
	assertAt(t, visitor, link, "/items/")
}
