package agentsession

import (
	"cmp"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var columns = []metav1.TableColumnDefinition{
	restutil.NameColumn,
	{Name: "Agent", Type: "string", Description: "The Agent that it runs."},
	{Name: "User", Type: "string", Description: "The user that it runs for."},
	{Name: "Phase", Type: "string", Description: "Pending, Provisioning, Running, Suspended, Completed or Failed."},
	{Name: "Outcome", Type: "string", Description: "Its result, once it has ended."},
	{Name: "Ready-In", Type: "string", Description: "How long it took from its admission until its agent ran."},
	restutil.AgeColumn,
	{Name: "Reason", Type: "string", Priority: 1, Description: "The Ready condition's reason: what it waits for, or why it ended."},
	{Name: "Sandbox", Type: "string", Priority: 1, Description: "Its Sandbox."},
	{Name: "Message", Type: "string", Priority: 1, Description: "The Ready condition's message."},
}

func cells(item runtime.Object, age string) []any {
	s, outcome, readyIn := versioned(item), "-", "-"
	if s.Ended() {
		outcome = string(s.Status.Outcome.Result)
	}
	if s.Status.ReadyIn != nil {
		readyIn = fmt.Sprintf("%.2fs", s.Status.ReadyIn.Seconds())
	}
	ready := v1alpha1.ReadyCondition(s.Status.Conditions)
	return []any{
		s.Name, s.AgentName(), cmp.Or(s.User(), "-"), restutil.PrintPhase(string(s.Status.Phase), s.DeletionTimestamp), outcome, readyIn, age,
		ready.Reason, s.Status.SandboxName, ready.Message,
	}
}
