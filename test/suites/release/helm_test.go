package release

import (
	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const installTeam = "helm install team ./team -n $NS --wait --timeout 3m --set image=" + framework.BusyboxImage

// waitsWithHelm installs a chart that has what init prints, and an object of each other kind that people apply.
func waitsWithHelm(p actor.Person) {
	p.Does(`cp -r "$TESTDATA/team" .
		kubectl sandbox init -n $NS --image $1 --allow pypi.example.com --pool 1 >team/templates/init.yaml`, framework.BusyboxImage)

	p.Prints(installTeam)

	assert.Equal(p.T, "1 Bound", p.Does(`kubectl get -n $NS sbp -o 'jsonpath={..readyReplicas} '
		kubectl get -n $NS sbclaim by-hand -o 'jsonpath={.status.phase}'`), "Helm has waited")
	p.Sees("Completed", "kubectl get -n $NS agentsession once")
	for name, got := range judged(p) {
		assert.Equal(p.T, status.CurrentStatus, got.Status, "%s: %s", name, got.Message)
	}
	p.Does("kubectl annotate -n $NS connection forum sandbox.omnia/ready-at-rest-")
	p.Sees("Stalled", "kubectl get -n $NS connection forum -o 'jsonpath={..type}'")
	assert.Equal(p.T, status.FailedStatus, judged(p)["Connection/forum"].Status)
	p.Does("helm uninstall team -n $NS --wait")

	said := p.Fails(installTeam + ",class=missing")
	assert.Regexp(p.T, "by-hand.*Failed", said)
	assert.NotContains(p.T, said, "deadline exceeded")
	assert.Equal(p.T, status.FailedStatus, judged(p)["SandboxClaim/by-hand"].Status)
	p.Does("helm uninstall team -n $NS --wait")
}

// judged returns what the kstatus library says about each object of the release.
func judged(p actor.Person) map[string]*status.Result {
	var objects unstructured.UnstructuredList
	require.NoError(p.T, objects.UnmarshalJSON([]byte(p.Does("helm get manifest team -n $NS | kubectl get -n $NS -f - -o json"))))
	results := map[string]*status.Result{}
	for _, object := range objects.Items {
		name := object.GetKind() + "/" + object.GetName()
		result, err := status.Compute(&object)
		require.NoError(p.T, err, name)
		results[name] = result
		// The status of a ToolRegistry is Omnia's, except for one condition.
		if _, hasStatus := object.Object["status"]; hasStatus && object.GroupVersionKind().Group == v1alpha1.GroupName {
			observed, _, _ := unstructured.NestedInt64(object.Object, "status", "observedGeneration")
			assert.Equal(p.T, object.GetGeneration(), observed, name)
		}
	}
	return results
}
