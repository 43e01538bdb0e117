package actor

import (
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// OpenNamespace is a script that allows all traffic from and to the pods of the namespace.
const OpenNamespace = `kubectl apply -n $NS -f - <<<'{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy,
	metadata: {name: open}, spec: {policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]}}'`

// Connection is an attempt to connect from a pod to host:port.
type Connection struct {
	From *corev1.Pod
	To   string
}

// AwaitsOutcome repeats an attempt until it has this outcome, because the network plugin needs a moment to learn of a
// pod or a policy. A failure of kubectl is neither outcome.
func (p Person) AwaitsOutcome(name string, attempt Connection, want string) {
	p.T.Helper()
	host, port, err := net.SplitHostPort(attempt.To)
	require.NoError(p.T, err)
	script := fmt.Sprintf("nc -w 3 %s %s -e true 2>/dev/null && echo connected || echo blocked", host, port)
	try := func(ctx context.Context) (string, error) { return p.Shell(ctx, attempt.From, "/", script) }
	framework.Eventually(p.T, framework.PodTimeout, name+" is "+want, try, func(outcome string) bool {
		return strings.TrimSpace(outcome) == want
	})
}

// TrustsTrackerOnTheInternet gives the Connection of init --internet the certificate authority of the mock hosts.
func (e Evaluator) TrustsTrackerOnTheInternet() {
	patch := fmt.Sprintf(`{"spec": {"caBundle": %q}}`, e.Tracker.CABundle)
	e.Does(`kubectl patch -n $NS connection my-agent-internet --type=merge -p "$1"`, patch)
}

// ResolvesForProxy is the name server of the runtime's egress proxy, as framework.Egress.Resolves describes. It leaves
// the sandbox of the session first running, which keeps the proxy.
func (e Evaluator) ResolvesForProxy(address func(name string) string) {
	e.Creates("first", "")
	egress, err := e.EgressOf(e.T.Context(), e.PodOfSession("first"), "sandbox-tools")
	require.NoError(e.T, err)
	egress.Resolves(e.T, address)
}

// PodOfSession returns the pod of a session's sandbox in the runtime my-agent.
func (e Evaluator) PodOfSession(session string) *corev1.Pod {
	name := e.RunsPython(`import support; print(support.pod_of(Sandbox.connect("my-agent", "` + session + `")))`)
	pod, err := e.Kube.CoreV1().Pods(e.NS).Get(e.T.Context(), name, metav1.GetOptions{})
	require.NoError(e.T, err)
	return pod
}
