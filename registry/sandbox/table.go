package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var columns = []metav1.TableColumnDefinition{
	restutil.NameColumn,
	{Name: "Runtime", Type: "string", Description: "The AgentRuntime that it belongs to."},
	{Name: "Sandbox", Type: "string", Description: "Its name in the runtime's ToolRegistry."},
	{Name: "Phase", Type: "string", Description: "Pending, Ready, Suspended, Finished or Failed."},
	{Name: "Reason", Type: "string", Description: "The Ready condition's reason: what it waits for, or why it failed."},
	{Name: "Claim", Type: "string", Description: "The claim or the AgentSession that it is bound to."},
	restutil.AgeColumn,
	{Name: "Class", Type: "string", Priority: 1, Description: "The class that it was built from."},
	{Name: "Pod", Type: "string", Priority: 1, Description: "Its pod."},
	{Name: "Node", Type: "string", Priority: 1, Description: "The node that its pod runs on."},
	{Name: "Addresses", Type: "string", Priority: 1, Description: "Where it can be reached, as port=host:port."},
	{Name: "Reuses", Type: "integer", Priority: 1, Description: "How many earlier claims have used its pod."},
}

func cells(box *sandbox.Sandbox, age string) []any {
	return []any{
		box.Name, restutil.PrintOwner(runtimeName(box), box.Spec.AgentRef), box.Spec.Sandbox, restutil.PrintPhase(string(box.Status.Phase), box.DeletionTimestamp),
		v1alpha1.ReadyCondition(box.Status.Conditions).Reason, claimName(box), age, restutil.PrintClassName(box.Spec.ClassRef), box.Status.PodName,
		box.Status.NodeName, restutil.PrintAddresses(box.Status.Addresses), int64(reuse.Count(versioned(box))),
	}
}
