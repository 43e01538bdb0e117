// Package format1 migrates the claims of storage format 1, whose sandboxes were Deployments.
package format1

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// The first format of stored data named claims by another hash, and ran each sandbox in a Deployment that was named after its claim.
// registry/sandboxclaim/migrate.go converts such claims. The constants describe that format, and must not
// follow today's.
const (
	format1Digits     = 13
	format1NameLength = 55
	format1Suffix     = "-sandbox"
)

// Name returns the name that format 1 gave the claim of this runtime, session and handle.
func Name(runtime, session, handle string) string {
	tail := "-sbx-" + lifecycle.NameDigits(format1Digits, runtime, session, handle)
	return lifecycle.NamePart(runtime, format1NameLength-len(tail)) + tail
}

// HasName reports whether format 1's acquire would find the claim by its name.
func HasName(claim *v1alpha1.SandboxClaim) bool {
	return claim.Name == Name(claim.RuntimeName(), claim.Spec.SessionID, claim.Spec.Handle)
}

// NeedsMigration reports whether a claim is still as format 1 stored it. One that a later version has given a Sandbox is not: a new name would
// cost it that Sandbox.
func NeedsMigration(claim *v1alpha1.SandboxClaim) bool {
	if claim.DeletionTimestamp != nil {
		return false
	}
	if lifecycle.Admitted(claim) {
		return ranInDeployment(claim)
	}
	return HasName(claim)
}

func ranInDeployment(claim *v1alpha1.SandboxClaim) bool {
	return claim.Status.SandboxName == claim.Name+format1Suffix
}

// MigrateStatus makes a claim of format 1 wait for a Sandbox, and records for its agent that the earlier sandbox is no longer the claim's.
func MigrateStatus(claim *v1alpha1.SandboxClaim, now time.Time) {
	if !ranInDeployment(claim) {
		return
	}
	claim.Status.SandboxName = ""
	if lifecycle.Terminal(claim.Status.Phase) {
		return
	}
	at := metav1.MicroTime{Time: now}
	lifecycle.SetStatus(claim, lifecycle.Creating(), at)
	if claim.Status.BoundAt != nil {
		claim.Status.Wait = nil // or it would be withdrawn as abandoned if it had to queue
		claim.Status.LastDisruption = &v1alpha1.Disruption{
			Reason: v1alpha1.ReasonSandboxReplaced, Message: "The server was upgraded, and the sandbox was replaced by a new one.", At: at,
		}
	}
}

// LeftBehind tells a person which objects a claim of format 1 has left, and how to remove them. It is empty if the claim has none.
func LeftBehind(claim *v1alpha1.SandboxClaim) string {
	if !ranInDeployment(claim) {
		return ""
	}
	return fmt.Sprintf("an earlier version ran this claim in the Deployment, Service and NetworkPolicy %[1]s, which may still be in use and are "+
		"no longer managed. To remove them, delete the Deployment, wait until its pods have gone, and only then delete the NetworkPolicy: "+
		"kubectl delete -n %[2]s deployment/%[1]s --cascade=foreground && kubectl delete -n %[2]s service/%[1]s networkpolicy/%[1]s",
		claim.Status.SandboxName, claim.Namespace)
}
