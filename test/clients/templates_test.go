package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestTemplates_Dockerfiles(t *testing.T) {
	t.Parallel()
	flags := []string{"--snapshots", "--full-root", "--max-memory=2Gi"}
	ns := harness.NewNamespace(t, flags...)
	const others = `kubectl-sandbox init -n $NS --pool 0 --name stranger --image "$1" "${@:2}" | kubectl create -n $NS --validate=false -f -
kubectl-sandbox init -n $NS --pool 0 --name rootless --image "$1" --snapshots | kubectl create -n $NS --validate=false -f -
kubectl-sandbox init -n $NS --pool 0 --name plain --image "$1" --snapshots=false | kubectl create -n $NS --validate=false -f -
cd test/clients/testdata; IMAGE=$1 python3 -m unittest -v templates`
	output := ns.Run(others, append([]string{harness.Image}, flags...)...)
	t.Log(output)
	assert.Regexp(t, `Ran [1-9]\d* test`, output)
}

func TestTemplates_TypeScript(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--snapshots", "--full-root", "--max-memory=2Gi")
	const script = "IMAGE=$1 node --test --test-reporter=spec test/clients/testdata/templates.test.mjs"
	runNodeTests(t, ns, script, harness.Image)
}

func TestTemplates_E2B(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	ns := harness.NewNamespace(t, "--e2b", "--snapshots", "--full-root", "--max-cpu=2", "--max-memory=2Gi")
	runNodeTests(t, ns, newestNodeTest+"templates.test.js")
}
