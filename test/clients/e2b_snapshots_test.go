package clients

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestE2B_Snapshots(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	ns := harness.NewNamespace(t, "--e2b", "--snapshots")
	ns.Run(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 3}}}'`)
	// Snapshots belong to a runtime, so the stranger is one of the same namespace.
	const stranger = `kubectl-sandbox init -n $NS --pool 0 --name stranger --e2b --snapshots --image "$1" |
	kubectl create -n $NS --validate=false -f -
export STRANGERS_KEY=$(kubectl-sandbox key create stranger -n $NS --gateway $E2B_API_URL | grep -o 'e2b_\w*')
`
	runNodeTests(t, ns, stranger+newestNodeTest+"snapshots.test.js", harness.Image)
}
