package doctor

import (
	"crypto/rand"
	"path/filepath"
	"runtime"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// usesAPrivateRegistry leaves the server with its private images, which the node has by then.
func usesAPrivateRegistry(p actor.Person) {
	own, tenants := p.RunsRegistry(rand.Text()), p.RunsRegistry(rand.Text())
	sets := p.Kube.AppsV1().StatefulSets(framework.SystemNamespace)
	server, err := sets.Get(p.T.Context(), framework.ServerName, metav1.GetOptions{})
	require.NoError(p.T, err)
	template := &server.Spec.Template
	for _, image := range []string{"tools", "egress"} {
		template.Annotations["sandbox.omnia/"+image+"-image"] = own.Push(filepath.Join(p.Dir, "v0.0.1/images/sandbox-"+image+"-"+runtime.GOARCH+".tar"), image)
	}
	template.Spec.Containers[0].Args = append(template.Spec.Containers[0].Args,
		"--image-pull-secret=own", "--pod-label=team=platform", "--class-pod-keys=team", "--ignore-webhook=warden.example.com")
	server.ResourceVersion = ""
	_, err = sets.Update(p.T.Context(), server, metav1.UpdateOptions{})
	require.NoError(p.T, err)
	p.Does(awaitServer)
	consults(p, "", "^Images: .*"+own.Host+"/tools.*no basic auth credentials.*imagePullSecrets")

	own.CreateSecret(framework.SystemNamespace, "own")
	report := consults(p, "--namespace-labels=test-policy=on,test-webhook=on --storage-class=test-local")
	assert.Contains(p.T, report.Check("Storage").Warning, "[ReadWriteOnce]")

	own.CreateSecret(p.NS, "own")
	tenants.CreateSecret(p.NS, "tenant")
	p.Does("kubectl sandbox init -n $NS --apply --image $1", tenants.Push(p.BusyboxArchive(), "shell"))
	const patch = `kubectl patch -n $NS sandboxclass my-agent-shell --type=merge -p "$1"`
	refusal, _ := p.Tries(p.T.Context(), patch, "spec: {podAnnotations: {k8s.v1.cni.cncf.io/networks: other}}")
	assert.Contains(p.T, refusal, "--class-pod-keys (team)")
	p.Does(patch, "spec: {imagePullSecrets: [{name: tenant}], podLabels: {team: shop}}")
	assert.Equal(p.T, "kept", p.Does("kubectl sandbox shell -n $NS $1 -- cat file", p.Keeps()))
	assert.Equal(p.T, "tenant own", p.Does("kubectl get pods -n $NS -l team=shop -o 'jsonpath={..imagePullSecrets[*].name}'"))
}
