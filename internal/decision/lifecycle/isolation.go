package lifecycle

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// EgressFault is why a sandbox cannot reach something that its class allows.
type EgressFault struct {
	Reason, Message string // for the EgressResolved condition
}

// Widening is another NetworkPolicy of the namespace that allows a sandbox more than its own does.
type Widening struct {
	Policy          string
	Ingress, Egress bool
}

// EgressResolved gives the condition of this type. It names all faults, and has the reason of the first. If the class allows no egress, asks is
// false, and the sandbox does not have the condition.
func EgressResolved(asks bool, faults []EgressFault) (metav1.Condition, bool) {
	condition := metav1.Condition{Type: v1alpha1.ConditionEgressResolved, Status: metav1.ConditionTrue,
		Reason: v1alpha1.ReasonEgressAllowed, Message: "the sandbox may reach only the destinations in its class's egress, and its Connections"}
	if len(faults) > 0 {
		var messages []string
		for _, fault := range faults {
			messages = append(messages, fault.Message)
		}
		condition.Status, condition.Reason, condition.Message = metav1.ConditionFalse, faults[0].Reason, ClipMessage(strings.Join(messages, "; "))
	}
	return condition, asks
}

// IsolationWeakened gives the condition of this type, which names the other NetworkPolicies; false if there are none, and the sandbox does not
// have the condition.
func IsolationWeakened(others []Widening) (metav1.Condition, bool) {
	var policies []string
	for _, other := range others {
		direction := "ingress and egress"
		switch {
		case !other.Egress:
			direction = "ingress"
		case !other.Ingress:
			direction = "egress"
		}
		policies = append(policies, fmt.Sprintf("%s (%s)", other.Policy, direction))
	}
	return metav1.Condition{Type: v1alpha1.ConditionIsolationWeakened, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonPolicyAllowsMore,
		Message: ClipMessage("other NetworkPolicies of this namespace allow the sandbox more than its class does: " + strings.Join(policies, ", ") +
			": restrict them, or change their podSelector so that they select no sandboxes")}, len(others) > 0
}
