package clients

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	certutil "k8s.io/client-go/util/cert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

var transferPrograms = map[string]string{
	"Python":     "python3 test/clients/testdata/transfer.py",
	"TypeScript": "node test/clients/testdata/transfer.mjs",
}

const allTransferred = "900 kB: True\n2 MB: True\n20 MB streamed: True\n2 MB in a tool call: 2000000\n" +
	"folder: uploaded\noutput: early"

func TestNginx_WithTheChartsAnnotations_PassesFilesAndStreams(t *testing.T) {
	t.Parallel()
	nginx := harness.StartNginx(t, harness.ChartAnnotations(t), "")
	for language, program := range transferPrograms {
		assert.Equal(t, allTransferred, harness.NewNamespace(t).Run(nginx.Exports()+program), language)
	}
}

func TestNginx_WithItsDefaults_TheErrorNamesTheRemedy(t *testing.T) {
	t.Parallel()
	nginx := harness.StartNginx(t, nil, "location /archive { return 504; }")
	for language, program := range transferPrograms {
		output := harness.NewNamespace(t).Run(nginx.Exports() + program)
		assert.Contains(t, output, "900 kB: True", language)
		for _, step := range []string{"2 MB", "20 MB streamed", "2 MB in a tool call"} {
			assert.Regexp(t, step+": SandboxError RequestEntityTooLarge .*413.*proxy.*gateway.ingress.controller",
				output, language)
		}
		assert.Regexp(t, "folder: Interrupted .*504.*proxy.*raise its timeouts.*may have run", output, language)
		assert.NotContains(t, output, "<html>", language)
	}
}

// get sends a request to nginx whatever its URL's host is, and returns the status and the body.
func get(t *testing.T, nginx *harness.Nginx, address string, header http.Header) string {
	t.Helper()
	roots, err := certutil.NewPool(nginx.Certificate)
	require.NoError(t, err)
	client := &http.Client{Timeout: harness.Patience, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, network, nginx.Address)
		},
	}}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	require.NoError(t, err)
	request.Header = header
	response, err := client.Do(request)
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return fmt.Sprintf("%d %s", response.StatusCode, body)
}

// sharedCache makes nginx store whatever a response does not forbid, as a CDN does.
const sharedCache = `proxy_cache shared;
	proxy_cache_key $http_host$request_uri;
	proxy_cache_valid 200 1h;
	large_client_header_buffers 4 16k;
	location /internal { internal; return 200 "internal to nginx"; }`

var buffering = map[string]string{"proxy-buffering": "on"}

func TestNginx_APreviewsHeaders_CannotSteerIt(t *testing.T) {
	t.Parallel()
	nginx := harness.StartNginx(t, buffering, sharedCache)
	link, err := url.Parse(harness.NewNamespace(t).Run("python3 test/clients/testdata/headers.py"))
	require.NoError(t, err)
	page := "https://" + link.Host + "/?"
	token := http.Header{"Omnia-Preview-Token": {link.Query().Get("sandbox_preview")}}
	for _, headers := range []string{
		"X-Accel-Redirect=/internal", "Cache-Control=public,max-age=600", "Cache-Control=s-maxage=600",
		"X-Accel-Expires=600&X-Accel-Buffering=yes", "Expires=Fri,+01+Jan+2100+00:00:00+GMT", "",
	} {
		assert.Equal(t, "200 from the sandbox", get(t, nginx, page+headers, token), headers)
		assert.Regexp(t, "^401 ", get(t, nginx, page+headers, nil), "without a token, after %s", headers)
	}
	assert.Regexp(t, "^502 .*more than 256 header fields", get(t, nginx, page+strings.Repeat("a=1&", 400), token))
}

func TestNginx_ASandboxsFile_IsNotCached(t *testing.T) {
	t.Parallel()
	nginx := harness.StartNginx(t, buffering, sharedCache+"proxy_ignore_headers X-Accel-Buffering;")
	token := harness.NewNamespace(t).Run(`python3 -c "$1"`, `
from omnia_sandboxes import Sandbox
sandbox = Sandbox.create("my-agent")
sandbox.files.write("file", "secret")
print(sandbox._front._grants.current.token)`)
	file := "https://" + nginx.Address + "/files?path=file"
	assert.Equal(t, "200 secret", get(t, nginx, file, http.Header{"X-Access-Token": {token}}))
	assert.Regexp(t, "^401 ", get(t, nginx, file, nil))
}

func TestGateway_ALoadBalancersHealthCheck_Passes(t *testing.T) {
	t.Parallel()
	nginx := harness.StartNginx(t, nil, "")
	assert.Regexp(t, "^200 ", get(t, nginx, "https://"+nginx.Address+"/", nil))
	assert.Regexp(t, "^404 ", get(t, nginx, "https://"+nginx.Address+"/other", nil))
}
