package actor

import (
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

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
