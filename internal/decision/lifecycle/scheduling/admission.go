package scheduling

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
)

// Refuse gives the verdict on a claim that can never get a sandbox; false if it can get one. If several causes apply, it gives the first,
// on which the others depend.
func Refuse(in Admission) (lifecycle.Verdict, bool) {
	claim, spec := in.Claim, &in.Claim.Spec
	runtime := claim.Namespace + "/" + claim.RuntimeName()
	byHand := !v1alpha1.WrittenByAcquire(claim.Status.Conditions)
	refuse := func(reason, format string, args ...any) (lifecycle.Verdict, bool) {
		return lifecycle.Failed(reason, fmt.Sprintf(format, args...)), true
	}
	const notGranted = "this claim was not created by acquire, so it may not %s: acquire the sandbox instead"
	switch {
	case in.Runtime == nil:
		return refuse(v1alpha1.ReasonAgentRuntimeNotFound, "AgentRuntime %s does not exist: create it, then delete the claim and create it again", runtime)
	case in.Runtime.Invalid != "":
		return refuse(v1alpha1.ReasonInvalidConfiguration, "%s", in.Runtime.Invalid)
	case !in.Runtime.SandboxesEnabled(): // Waiting would not help, so the claim fails instead of being queued.
		return refuse(v1alpha1.ReasonSandboxesDisabled,
			"AgentRuntime %s may not have sandboxes: set its spec.sandbox.enabled to true, then delete the claim and create it again", runtime)
	case byHand && lifecycle.MountsAnything(spec):
		return refuse(v1alpha1.ReasonMountNotGranted, notGranted, "mount anything but scratch")
	case byHand && spec.TargetPath != "":
		return refuse(v1alpha1.ReasonTargetPathNotGranted, notGranted, "name a targetPath")
	case byHand && len(spec.Connections) > 0:
		return refuse(v1alpha1.ReasonConnectionsNotGranted, notGranted, "bind Connections")
	case in.Class == nil:
		return refuse(v1alpha1.ReasonClassNotFound,
			"%s, then delete the claim and create it again", sandboxspec.ClassMissing(spec.ClassRef, claim.Namespace))
	case lifecycle.HasWorkspace(in.Class) && !lifecycle.PermitsMount(in.Class, spec.Mounted().Role):
		return refuse(v1alpha1.ReasonMountNotPermitted,
			"class %s does not offer the mount role %s: add it to the class's spec.mounts", spec.ClassRef.Name, lifecycle.RoleInClass(spec.Mounted().Role))
	case !lifecycle.HasWorkspace(in.Class) && (len(spec.Mounts) > 0 || spec.Mount != nil || spec.TargetPath != ""):
		return refuse(v1alpha1.ReasonWorkspaceNotSupported,
			"class %s has no filesystem.workspace, so its claims cannot have mounts or a targetPath: drop them or name another class", spec.ClassRef.Name)
	}
	return lifecycle.Verdict{}, false
}

// waitsFor says which limit a claim waits for. It does not say how many claims are before it, because that would cost a write of each
// waiting claim whenever one is admitted.
func waitsFor(limit lifecycle.Limit, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime) lifecycle.Verdict {
	message := SessionIsFull(limit, claim, lifecycle.SessionLimits{PerSession: runtime.MaxPerSession(), Instances: ptr.Deref(claim.Spec.MaxInstances, 0)})
	if limit == lifecycle.LimitConcurrent {
		message = fmt.Sprintf("AgentRuntime %s/%s has reached its spec.sandbox.maxConcurrent of %d: waiting for a sandbox to end, oldest claim first",
			claim.Namespace, claim.RuntimeName(), runtime.MaxConcurrent())
		message += groupNeeds(claim)
	}
	return lifecycle.Queued(lifecycle.QueuedReasons[limit], message)
}

// SessionIsFull says which limit of its session refuses a claim, and what to do. It does not say how many claims the session has:
// these can be more than the limit, if that was lowered.
func SessionIsFull(limit lifecycle.Limit, claim *v1alpha1.SandboxClaim, limits lifecycle.SessionLimits) string {
	if limit == lifecycle.LimitPerSession {
		return fmt.Sprintf("session %s may have no more sandboxes of AgentRuntime %s/%s, whose spec.sandbox.maxPerSession is %d: release one first",
			claim.Spec.SessionID, claim.Namespace, claim.RuntimeName(), limits.PerSession)
	}
	return fmt.Sprintf("session %s may have no more instances of sandbox %s, whose maxInstances is %d: release one first",
		claim.Spec.SessionID, lifecycle.SandboxOf(claim.Spec.Handle), limits.Instances)
}

// RegistryMissing says why a runtime has no ToolRegistry.
func RegistryMissing(runtime *omniav1alpha1.AgentRuntime) string {
	if ref := runtime.Spec.ToolRegistryRef; ref != nil && ref.Name != "" && (ref.Namespace == "" || ref.Namespace == runtime.Namespace) {
		return fmt.Sprintf("ToolRegistry %s does not exist (AgentRuntime %s refers to it): create it in namespace %s, or correct spec.toolRegistryRef",
			ref.Name, runtime.Name, runtime.Namespace)
	}
	return fmt.Sprintf("AgentRuntime %s/%s has no ToolRegistry: set its spec.toolRegistryRef to a ToolRegistry in the same namespace that declares the "+
		"sandbox", runtime.Namespace, runtime.Name)
}

// maxNamed is how many claims a message names.
const maxNamed = 5

// nameOverdue adds to the message of each claim that waits for capacity which stopped sandboxes hold it. They do not end
// until their retention is over.
func (p Capacity) nameOverdue(placements []Placement) {
	waits := func(placement Placement) bool { return placement.Verdict.Reason == v1alpha1.ReasonCeilingReached }
	if !slices.ContainsFunc(placements, waits) {
		return
	}
	var names []string
	note := func(claim *v1alpha1.SandboxClaim) {
		if lifecycle.Overdue(claim) {
			names = append(names, claim.Name)
		}
	}
	for _, claim := range p.Claims {
		note(claim)
	}
	for _, settled := range p.Settled {
		note(settled.Claim)
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	if more := len(names) - maxNamed; more > 0 {
		names = append(names[:maxNamed], fmt.Sprintf("and %d more", more))
	}
	held := ". These claims keep their stopped pods, because their suspension fails: " + strings.Join(names, ", ") +
		". See kubectl sandbox why, or release them"
	for i := range placements {
		if waits(placements[i]) {
			placements[i].Verdict.Message += held
		}
	}
}

// Admission is what Refuse decides on.
type Admission struct {
	Claim   *v1alpha1.SandboxClaim
	Runtime *omniav1alpha1.AgentRuntime // nil if there is none
	Class   *v1alpha1.SandboxClassSpec  // nil if there is none
}
