package acquirerules

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

var enrolledAt = time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)

// newEnrolment has a maxDuration of 10m, and a Sandbox that waits for its proxy.
func newEnrolment() *Enrolment {
	e := &Enrolment{Claim: &v1alpha1.SandboxClaim{}, Sandbox: &v1alpha1.Sandbox{}}
	e.Claim.Spec.Enrolment = &v1alpha1.Enrolment{Connection: "forum", MaxDuration: &metav1.Duration{Duration: 10 * time.Minute}}
	e.Claim.Status = v1alpha1.SandboxClaimStatus{QueuedAt: &metav1.MicroTime{Time: enrolledAt}, SandboxName: "enrol-a", Conditions: []metav1.Condition{
		{Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator},
	}}
	e.Sandbox.Spec.Class.View = &v1alpha1.View{Port: "view"}
	lifecycle.SetAssessment(e.Sandbox, lifecycle.SandboxPending(v1alpha1.ReasonWaitingForEgressProxy, "no replica"), enrolledAt)
	return e
}

func TestEnrolment(t *testing.T) {
	type changes = []func(*Enrolment)
	fresh := func(e *Enrolment) { e.Sandbox, e.Claim.Status.SandboxName = nil, "" }
	runs := func(e *Enrolment) {
		e.Sandbox.Status.StartedAt = &metav1.Time{Time: enrolledAt.Add(time.Minute)}
		lifecycle.SetAssessment(e.Sandbox, lifecycle.SandboxPending(v1alpha1.ReasonPodNotReady, "not ready yet"), enrolledAt)
	}
	answers := func(e *Enrolment) {
		e.Sandbox.Status.Phase, e.Sandbox.Status.Addresses = v1alpha1.SandboxReady, map[string]string{"mcp": "10.0.0.1:8080", "view": "10.0.0.1:8081"}
	}
	exits := func(e *Enrolment) { e.Sandbox.Status.Exit = &v1alpha1.SandboxExit{Message: "container sandbox exited"} }
	stored := func(e *Enrolment) { e.Stored = true }
	since := func(phase v1alpha1.Phase, at time.Duration) func(*Enrolment) {
		return func(e *Enrolment) {
			lifecycle.SetStatus(e.Claim, lifecycle.Verdict{Phase: phase}, metav1.MicroTime{Time: enrolledAt.Add(at)})
		}
	}
	const minute, almost = time.Minute, -time.Second
	for name, tt := range map[string]struct {
		at      time.Duration
		changes changes
		want    string
	}{
		"new: its Sandbox is created": {0, changes{fresh}, `^create Pending Creating.* expires 03:05 again 5m0s$`},
		"no proxy: Pending":           {5*minute + almost, nil, `^Pending WaitingForEgressProxy: no replica expires 03:05 again 1s$`},
		"no proxy for 5m: unschedulable": {5 * minute, nil,
			`^Failed EnrolmentUnschedulable: the browser did not start within 5m0s; last reported: WaitingForEgressProxy: no replica again 2m0s$`},
		"no Sandbox for 5m: unschedulable":  {5 * minute, changes{fresh}, `^Failed EnrolmentUnschedulable: .* last reported: nothing`},
		"it runs without a view: Pending":   {6 * minute, changes{runs}, `^Pending PodNotReady: not ready yet expires 03:05 again 11m0s$`},
		"the view answers: Bound":           {2 * minute, changes{runs, answers}, `^Bound SandboxReady.* at 10.0.0.1:8081 expires 03:11 again 15m0s$`},
		"Bound, and not ready: stays":       {17*minute + almost, changes{runs, since(v1alpha1.PhaseBound, 0)}, `^again 1s$`},
		"stored, and it still runs: stays":  {3 * minute, changes{runs, answers, stored, since(v1alpha1.PhaseBound, 0)}, `^again 14m0s$`},
		"stored and ended: Completed":       {3 * minute, changes{runs, exits, stored}, `^Completed SessionStored: .* forum are signed in again 2m0s$`},
		"stored, and never ends: Completed": {17 * minute, changes{runs, answers, stored}, `^Completed`},
		"ended with nothing stored: failed": {3 * minute, changes{runs, exits}, `^Failed EnrolmentFailed: container sandbox exited again 2m0s$`},
		"its Sandbox is deleted: failed":    {minute, changes{func(e *Enrolment) { e.Sandbox = nil }}, `^Failed EnrolmentFailed: its Sandbox was deleted`},
		"its Sandbox has failed: failed": {minute, changes{func(e *Enrolment) {
			lifecycle.SetAssessment(e.Sandbox, lifecycle.SandboxFailed("InvalidImageName", "x"), enrolledAt)
		}}, `^Failed EnrolmentFailed: InvalidImageName: x`},
		"7m and maxDuration: expired":        {17 * minute, changes{runs, answers}, `^Failed EnrolmentExpired: no session was stored within 17m0s`},
		"ended: stays for 2m":                {5*minute + almost, changes{since(v1alpha1.PhaseCompleted, 3*minute)}, `^again 1s$`},
		"ended 2m ago: deleted":              {5 * minute, changes{since(v1alpha1.PhaseFailed, 3*minute)}, `^delete$`},
		"17m and maxDuration: deleted":       {27 * minute, changes{runs, answers}, `^delete$`},
		"ended late: deleted at 17m and max": {27 * minute, changes{since(v1alpha1.PhaseFailed, 26*minute)}, `^delete$`},
		"not written by enrol: not granted":  {0, changes{fresh, func(e *Enrolment) { e.Claim.Status.Conditions = nil }}, `^Failed EnrolmentNotGranted`},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnrolment()
			e.Now = enrolledAt.Add(tt.at)
			for _, change := range tt.changes {
				change(e)
			}
			assert.Regexp(t, tt.want, describeStep(e))
		})
	}
}

func describeStep(e *Enrolment) (text string) {
	step, status := e.Next(), &e.Claim.Status
	if step.Apply(e.Claim, e.Now); step.Delete {
		return "delete"
	}
	if step.Create {
		text = "create "
	}
	if ready := v1alpha1.ReadyCondition(status.Conditions); step.Verdict != nil {
		text += fmt.Sprintf("%s %s: %s ", status.Phase, ready.Reason, ready.Message)
	}
	if status.ViewAddress != "" {
		text += "at " + status.ViewAddress + " "
	}
	if status.ExpiresAt != nil {
		text += status.ExpiresAt.Format("expires 15:04 ")
	}
	return text + "again " + step.After.String()
}
