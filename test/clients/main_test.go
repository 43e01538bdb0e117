// Package clients tests our packages and E2B's SDKs against the real server, gateway and tool server, without a
// cluster. Package harness explains how.
package clients

import (
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// runNodeTests runs a script that ends in node --test, and checks that it found tests.
func runNodeTests(t *testing.T, ns *harness.Namespace, script string, args ...string) {
	t.Helper()
	output := ns.Run(script, args...)
	t.Log(output)
	assert.Regexp(t, `(?s) pass [1-9].* fail 0`, output)
}

// runPythonTests runs a script that ends in unittest, and checks that it found tests.
func runPythonTests(t *testing.T, ns *harness.Namespace, script string) {
	t.Helper()
	output := ns.Run(script)
	t.Log(output)
	assert.Regexp(t, `Ran [1-9]\d* test`, output)
}

// statusOf sends a request without a body, and returns the status of the response.
func statusOf(t *testing.T, method, url, credential string) int {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	require.NoError(t, err)
	request.Header.Set("Authorization", "Bearer "+credential)
	response, err := (&http.Client{Timeout: harness.Patience}).Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	return response.StatusCode
}
