package actor

import (
	"os"
	"path/filepath"
	"regexp"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	AwaitStore = "kubectl rollout status -n sandbox-system " + framework.SnapshotStoreWorkload + " --timeout=3m"
	BuildsApp  = "kubectl sandbox build -n $NS app $NS"
)

// StoreFolder returns the folder of this machine that is the store's volume.
func (p Person) StoreFolder() string {
	p.T.Helper()
	return p.Does(`volume=$(kubectl get pvc -n sandbox-system $1 -o jsonpath={.spec.volumeName})
		kubectl get pv $volume -o jsonpath={.spec.hostPath.path}`, snapshotapi.StoreName)
}

// PodOfProgram returns the installation's only pod with this name.
func (p Person) PodOfProgram(name string) *corev1.Pod {
	p.T.Helper()
	named := metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + name}
	pods, err := p.Kube.CoreV1().Pods(framework.SystemNamespace).List(p.T.Context(), named)
	require.NoError(p.T, err)
	require.Len(p.T, pods.Items, 1)
	return &pods.Items[0]
}

func (e Evaluator) PassesSnapshotTest(module string) {
	e.T.Helper()
	script := e.Exports() + InPython + "TEST_STORE_FOLDER=$2 python3 -m unittest -v $1"
	assert.Regexp(e.T, `Ran [1-9]\d* test`, e.Prints(script, module, e.StoreFolder()))
}

func (e Evaluator) ForksADatabase() { e.PassesWithPackagesAndLeavesNothing("test_forks") }

func (e Evaluator) PassesWithPackagesAndLeavesNothing(module string) {
	e.Inits("--snapshots")
	e.AllowsMirror()
	e.PassesSnapshotTest(module)

	e.Does(DeleteClaims)
	e.Sees("No resources found", "kubectl get sbsnap -n $NS")
	assert.NoDirExists(e.T, filepath.Join(e.StoreFolder(), e.NS))
}

// Forks returns the claim of a new fork.
func (p Person) Forks(claim string) string {
	p.T.Helper()
	return regexp.MustCompile(`(?m)^my-agent\S+$`).FindString(p.Does("kubectl sandbox fork -n $NS $1", claim))
}

// WritesDockerfile writes one into the folder that has the namespace's name.
func (p Person) WritesDockerfile(text string) {
	p.T.Helper()
	require.NoError(p.T, os.MkdirAll(filepath.Join(p.Dir, p.NS), 0o755))
	require.NoError(p.T, os.WriteFile(filepath.Join(p.Dir, p.NS, "Dockerfile"), []byte(text), 0o644))
}
