package sandboxpool

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var columns = []metav1.TableColumnDefinition{
	restutil.NameColumn,
	{Name: "Runtime", Type: "string", Description: "The AgentRuntime whose claims get its Sandboxes."},
	{Name: "Sandbox", Type: "string", Description: "The sandbox of the runtime's ToolRegistry that it is for."},
	{Name: "Replicas", Type: "string", Description: "The desired number of free Sandboxes, or a range if the pool scales with demand."},
	{Name: "Ready", Type: "integer", Description: "How many Sandboxes are free and Ready."},
	{Name: "Reason", Type: "string", Description: "The Ready condition's reason: what it waits for."},
	restutil.AgeColumn,
	{Name: "Message", Type: "string", Priority: 1, Description: "The Ready condition's message."},
}

func cells(pool *sandbox.SandboxPool, age string) []any {
	replicas := fmt.Sprint(ptr.Deref(pool.Spec.Replicas, 0))
	if pool.Spec.MaxReplicas != nil {
		replicas = fmt.Sprintf("%s-%d", replicas, *pool.Spec.MaxReplicas)
	}
	ready := v1alpha1.ReadyCondition(pool.Status.Conditions)
	return []any{
		pool.Name, restutil.PrintOwner(pool.Spec.AgentRuntimeRef.Name, pool.Spec.AgentRef), pool.Spec.Sandbox, replicas, pool.Status.ReadyReplicas, ready.Reason, age, ready.Message,
	}
}
