package clients

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestRetry_KeepsTheSettingsOfTheClaim(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t)
	ns.Run(`kubectl get -n $NS sandboxclass my-agent-shell -o json | grep -v '"resourceVersion"' >$TMPDIR/$NS.json
		kubectl delete -n $NS sandboxclass my-agent-shell`)
	const settings = `{"endAfterSeconds": 3600,
		"settings": {"variables": {"KEY": "value"}, "metadata": {"user": "a"}, "requireNoEgress": true}}`
	refused, err := http.DefaultClient.Do(request(t, "POST /api/acquire/"+ns.Name+"/my-agent/s", settings, "X-API-Key", ns.Key))
	require.NoError(t, err)
	require.NoError(t, refused.Body.Close())
	require.Equal(t, "SandboxFailed", refused.Header.Get("Omnia-Reason"))
	ns.Run("kubectl create --validate=false -f $TMPDIR/$NS.json")
	const describe = `kubectl get -n $NS sandboxclaims ` +
		`-o jsonpath='{.items[0].spec.metadata} {.items[0].spec.requireNoEgress} {.items[0].status.endAt}'`
	before := ns.Run(describe)
	assert.Regexp(t, `^{"user":"a"} true 2`, before)

	ns.Run(`kubectl sandbox retry -n $NS $(kubectl get -n $NS sandboxclaims -o jsonpath='{.items[0].metadata.name}')`)

	assert.Equal(t, before, ns.Run(describe))
	assert.Equal(t, "value", ns.Run(`python3 -c 'from omnia_sandboxes import Sandbox
print(Sandbox.connect("my-agent", "s").commands.run("echo $KEY").stdout)'`))
}
