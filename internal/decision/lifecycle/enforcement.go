package lifecycle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
)

// AwaitMode says whether sandboxes without Connections wait until their NetworkPolicy is enforced. Those with Connections always do.
type AwaitMode string

const (
	AwaitAuto   AwaitMode = "Auto"
	AwaitAlways AwaitMode = "Always"
	AwaitNever  AwaitMode = "Never"
)

// BypassRemedy is for pods with a route that their NetworkPolicy does not cover.
const BypassRemedy = "have the network plugin leave that route out of new pods " +
	"(with Amazon's VPC CNI, set ENABLE_V4_EGRESS and ENABLE_V6_EGRESS to false)"

// Awaits says whether new sandboxes wait. With Auto they do unless the cluster is known to need no wait.
func (m AwaitMode) Awaits(found canary.Enforcement) bool {
	return m == AwaitAlways || m == AwaitAuto && found != canary.Immediate
}

// Describe says that to a person.
func (m AwaitMode) Describe(found canary.Enforcement) string {
	switch {
	case m == AwaitAlways:
		return "Every sandbox waits until its NetworkPolicy is enforced (--await-network-policy=Always)."
	case m == AwaitNever:
		return "Only sandboxes with Connections wait until their NetworkPolicy is enforced (--await-network-policy=Never)."
	case found == canary.Immediate:
		return "This cluster enforces a NetworkPolicy from a pod's start, so only sandboxes with Connections check theirs."
	case found == canary.Late:
		return "This cluster enforces a NetworkPolicy only some time after a pod has started, so every sandbox waits for that."
	case found == canary.NotEnforced:
		return "This cluster does not enforce NetworkPolicy, so it cannot isolate sandboxes: install a network plugin that does."
	case found == canary.Bypassed:
		return "Pods in this cluster have a route that NetworkPolicies do not filter, so it cannot isolate sandboxes: " +
			BypassRemedy + "."
	}
	return "It is not known yet when this cluster enforces a NetworkPolicy, so every sandbox waits for that."
}

// KnownToBeOpen is the obstacle of a sandbox that would not be isolated, if there is one.
func KnownToBeOpen(notEnforced bool, others []Widening) Obstacle {
	if !notEnforced && !slices.ContainsFunc(others, opensEgress) {
		return Obstacle{}
	}
	return Obstacle{v1alpha1.ReasonEgressNotIsolated, notIsolated("its pod is not created, because it would not be isolated", others)}
}

func opensEgress(other Widening) bool { return other.Egress }

// notIsolated adds to what has happened what to do.
func notIsolated(what string, others []Widening) string {
	remedy := "install a network plugin that enforces NetworkPolicy"
	if i := slices.IndexFunc(others, opensEgress); i >= 0 {
		remedy = fmt.Sprintf("restrict NetworkPolicy %s, which allows it more", others[i].Policy)
	}
	return fmt.Sprintf("%s: %s, or accept the risk by starting the server with --egress-isolation=Report", what, remedy)
}

// ProxyObserved is what was seen of an egress proxy that has no available replica.
type ProxyObserved struct {
	Name    string
	Refusal string // the API server's, of one of its objects or pods
	Pod     PodObserved
}

// Obstacle says what the proxy's sandboxes wait for.
func (p ProxyObserved) Obstacle() Obstacle {
	why := cmp.Or(p.Refusal, p.Pod.Unschedulable, strings.TrimSuffix(kubeletMessage(p.Pod), "; "), "if this lasts, kubectl logs deployment/"+p.Name+" says why")
	return Obstacle{v1alpha1.ReasonWaitingForEgressProxy, fmt.Sprintf("the egress proxy %s is not running yet: %s", p.Name, why)}
}

// StartedUnisolated is the condition of a sandbox that was started although its NetworkPolicy was not enforced.
func StartedUnisolated() metav1.Condition {
	return metav1.Condition{Type: v1alpha1.ConditionIsolationWeakened, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonPolicyNotEnforced,
		Message: "its NetworkPolicy was not enforced when it started, which the server's --egress-isolation=Report accepts: it may reach anything"}
}

// InsecureTestHosts is the condition of a sandbox whose egress proxy has test hosts.
func InsecureTestHosts() metav1.Condition {
	return metav1.Condition{Type: v1alpha1.ConditionInsecureEgressTestHosts, Status: metav1.ConditionTrue, Reason: v1alpha1.ConditionInsecureEgressTestHosts,
		Message: "the server's --insecure-egress-test-hosts leads some host names to fixed addresses: drop the flag unless this is a test"}
}
