package sandboxclaim

import (
	"cmp"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta/table"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var columns = []metav1.TableColumnDefinition{
	restutil.NameColumn,
	{Name: "Runtime", Type: "string", Description: "The AgentRuntime that the sandbox belongs to."},
	{Name: "Session", Type: "string", Description: "The session that it is for."},
	{Name: "Handle", Type: "string", Description: "The sandbox and its instance within the session."},
	{Name: "Phase", Type: "string", Description: "Queued, Pending, Bound, Completed or Failed."},
	{Name: "Reason", Type: "string", Description: "The Ready condition's reason: what it waits for, or why it failed."},
	{Name: "Warnings", Type: "string", Description: "EgressUnresolved if the sandbox reaches less than its class allows, " +
		"IsolationWeakened if it is allowed more, ConnectionsIgnored if its class lacks the role of a binding."},
	restutil.AgeColumn,
	{Name: "Class", Type: "string", Priority: 1, Description: "The class of its sandbox."},
	{Name: "Addresses", Type: "string", Priority: 1, Description: "Where the sandbox can be reached, as port=host:port."},
	{Name: "Idle", Type: "string", Priority: 1, Description: "How long ago it was last used."},
	{Name: "Release", Type: "string", Priority: 1, Description: "When it is deleted because its conversation has ended, " +
		"or its retention as a suspended sandbox is over."},
	{Name: "Disruption", Type: "string", Description: "Why and when the sandbox last lost processes or files."},
	{Name: "Settings", Type: "string", Description: "The image and the size that it has chosen instead of its class's, " +
		"and no-network if it has given up the network."},
	{Name: "Reuses", Type: "integer", Priority: 1, Description: "How many earlier claims have used its pod."},
	{Name: "Creator", Type: "string", Priority: 1, Description: "The user who created it."},
}

func cells(claim *sandbox.SandboxClaim, age string) []any {
	reason := v1alpha1.ReadyCondition(claim.Status.Conditions).Reason
	phase := restutil.PrintPhase(string(claim.Status.Phase), claim.DeletionTimestamp)
	idle := table.ConvertToHumanReadableDateType(metav1.Time(ptr.Deref(claim.Status.LastUsedAt, metav1.MicroTime{})))
	return []any{
		claim.Name, callers.RuntimeOf(claim), claim.Spec.SessionID, claim.Spec.Handle, phase, reason,
		warnings(claim), age,
		restutil.PrintClassName(claim.Spec.ClassRef), restutil.PrintAddresses(claim.Status.Addresses), idle, release(claim), disruption(claim),
		cmp.Or(explain.CurrentSettings(Versioned(claim)), "<none>"), int64(claim.Status.Reuses),
		cmp.Or(claim.Status.CreatedBy, "<unknown>"),
	}
}

func warnings(claim *sandbox.SandboxClaim) string {
	var words []string
	for _, warning := range v1alpha1.Warnings(claim.Status.Conditions) {
		words = append(words, warning.Type)
	}
	return cmp.Or(strings.Join(words, ","), "<none>")
}

func disruption(claim *sandbox.SandboxClaim) string {
	last := claim.Status.LastDisruption
	if last == nil {
		return "<none>"
	}
	return last.Reason + " (" + table.ConvertToHumanReadableDateType(metav1.Time(last.At)) + " ago)"
}

func release(claim *sandbox.SandboxClaim) string {
	at := cmp.Or((*metav1.Time)(claim.Status.ReleaseAt), claim.Status.RetainedUntil)
	if at == nil {
		return ""
	}
	if left := time.Until(at.Time); left > 0 {
		return "in " + duration.HumanDuration(left)
	}
	return "due"
}
