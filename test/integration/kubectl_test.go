package integration

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// kubectl runs kubectl in the world's namespace; it must succeed.
func (w *world) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := w.Kubectl(t.Context(), append([]string{"--namespace", w.namespace}, args...)...)
	require.NoError(t, err, "it printed: %s", out)
	return out
}

func TestKubectl_Columns(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claim := w.bound("session-7")
	w.bound("another")
	lines := strings.Split(strings.TrimSpace(w.kubectl(t, "get", "sbclaim", "--output", "wide", "--selector", v1alpha1.LabelSession+"=session-7")), "\n")
	require.Len(t, lines, 2)
	assert.Equal(t, []string{"NAME", "RUNTIME", "SESSION", "HANDLE", "PHASE", "REASON", "WARNINGS", "AGE", "CLASS",
		"ADDRESSES", "IDLE", "RELEASE", "DISRUPTION",
		"SETTINGS", "REUSES", "CREATOR"},
		strings.Fields(lines[0]))
	for _, want := range []string{claim.Name, runtimeName, "session-7", handle, "Bound", v1alpha1.ReasonSandboxReady, "csbc/" + w.class, "mcp=" + claim.Status.Addresses["mcp"]} {
		assert.Contains(t, lines[1], want)
	}
	sandbox := strings.Split(w.kubectl(t, "get", "sbx", claim.Status.SandboxName, "--output", "wide"), "\n")
	assert.Equal(t, []string{"NAME", "RUNTIME", "SANDBOX", "PHASE", "REASON", "CLAIM", "AGE", "CLASS", "POD", "NODE",
		"ADDRESSES", "REUSES"}, strings.Fields(sandbox[0]))
	for _, want := range []string{claim.Status.SandboxName, "shell", "Ready", claim.Name, w.pod(claim).Name, "mcp=" + claim.Status.Addresses["mcp"]} {
		assert.Contains(t, strings.Fields(sandbox[1]), want)
	}
	out := w.kubectl(t, "get", "csbc", w.class)
	assert.Equal(t, []string{"NAME", "IMAGE", "PORTS", "LIMITS", "RUNTIMECLASS", "TRUSTED", "AGE"}, strings.Fields(strings.Split(out, "\n")[0]))
	assert.Contains(t, out, "mcp:8080")
	assert.Contains(t, out, "cpu=500m,memory=128Mi")
}

func TestKubectl_AuthCanI(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	agent := "system:serviceaccount:" + w.namespace + ":" + runtimeName + "-facade"
	groups := []string{"--as-group=system:serviceaccounts", "--as-group=system:authenticated"}
	can := func(args ...string) string {
		out, _ := w.Kubectl(t.Context(), append(append([]string{"--namespace", w.namespace, "auth", "can-i", "--as=" + agent}, groups...), args...)...) // "no" is an exit code of 1
		return strings.TrimSpace(out)
	}
	assert.Equal(t, "yes", can("create", "sandboxclaims.sandbox.omnia", "--subresource=acquire"))
	assert.Equal(t, "yes", can("create", "sandboxclaims.sandbox.omnia", "--subresource=release"))
	assert.Equal(t, "no", can("create", "sandboxclaims.sandbox.omnia"), "an agent has no permission on claims themselves")
	assert.Equal(t, "no", can("get", "sandboxclaims.sandbox.omnia"))
}
