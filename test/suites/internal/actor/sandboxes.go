package actor

import (
	"strings"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// ClaimsPath is that of the person's namespace, for a script.
	ClaimsPath = "/apis/sandbox.omnia/v1alpha1/namespaces/$NS/sandboxclaims"

	// DeleteClaims waits for the pods, because a gateway may reach one until it has ended.
	DeleteClaims = "kubectl delete sbclaim -n $NS --all --cascade=foreground"
)

func (p Person) Inits() Person {
	p.T.Helper()
	p.Does("kubectl sandbox init -n $NS --image $1 --apply", framework.BusyboxImage)
	return p
}

func (p Person) PatchesClass(patch string) {
	p.T.Helper()
	p.Does(`kubectl patch -n $NS sbc my-agent-shell --type=merge -p "$1"`, patch)
}

// Asks acquires without waiting, as an agent would, and gives the claim's name.
func (p Person) Asks(session string) string {
	p.T.Helper()
	return p.Does(`echo '{"spec": {"agentRuntime": "my-agent", "sessionID": "'$1'", "handle": "shell/default", "waitSeconds": 0}}' |
		kubectl create --raw `+ClaimsPath+`/-/acquire -f - | grep -o 'my-agent-sbx-[a-z0-9]*' | head -1`, session)
}

// Keeps gets a sandbox that has a file, and gives its claim's name.
func (p Person) Keeps() string {
	p.T.Helper()
	return p.KeepsAfter("echo kept >file")
}

// KeepsAfter returns the claim of a new sandbox that has run a script.
func (p Person) KeepsAfter(script string) string {
	p.T.Helper()
	_, hint, _ := strings.Cut(p.Does(`kubectl sandbox run -n $NS --keep -- sh -c "$1"`, script), "kubectl sandbox shell ")
	return strings.Fields(hint)[0]
}

func (p Person) RunsIn(claim, script string) string {
	p.T.Helper()
	return p.Does(`kubectl sandbox shell -n $NS $1 -- sh -ec "$2"`, claim, script)
}

func (p Person) PodOfClaim(name string) *corev1.Pod {
	p.T.Helper()
	claim, err := p.Sandbox.SandboxV1alpha1().SandboxClaims(p.NS).Get(p.T.Context(), name, metav1.GetOptions{})
	require.NoError(p.T, err)
	return p.PodOf(p.T, p.NS, claim.UID)
}
