package clients

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

const newestNodeTest = `cd test/e2b; "$NEWEST_NODE" --test --test-reporter=spec `

func TestE2B_OlderSDK(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--e2b")
	runNodeTests(t, ns, "cd test/e2b; node --version; SDK=e2b-older node --test --test-reporter=spec sdk.test.js")
}

func TestE2B_NewestSDK(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	runNodeTests(t, harness.NewNamespace(t, "--e2b"), newestNodeTest+"sdk.test.js")
}

func TestE2B_UsersAndNoNetwork(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--e2b", "--full-root", "--internet", "--snapshots=false")
	runNodeTests(t, ns, "cd test/e2b; SDK=e2b-older node --test --test-reporter=spec root.test.js")
}

func TestE2B_Frameworks(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	runNodeTests(t, harness.NewNamespace(t, "--e2b"), newestNodeTest+"frameworks.test.js")
}

func TestE2B_CodeInterpreter(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	ns := harness.NewNamespace(t, "--e2b", "--image", harness.DataImage)
	// After an error, the SDK leaves a timer running.
	runNodeTests(t, ns, newestNodeTest+"--test-force-exit code.test.js")
}

func TestE2B_Refusals(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	ns := harness.NewNamespace(t, "--e2b")
	stranger := harness.NewNamespace(t, "--internet")
	ns.Run(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 1}}}'`)
	runNodeTests(t, ns, "export STRANGERS_KEY=$1; "+newestNodeTest+"refusals.test.js", stranger.Key)
}

func TestE2B_KeyWithRightNameAndWrongSecretIsRefused(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t)
	names, ok := callertoken.ReadKey(ns.Key)
	require.True(t, ok)
	list := harness.GatewayURL + "/v2/sandboxes"

	assert.Equal(t, http.StatusOK, statusOf(t, http.MethodGet, list, ns.Key))
	assert.Equal(t, http.StatusUnauthorized, statusOf(t, http.MethodGet, list, names.New()))
}
