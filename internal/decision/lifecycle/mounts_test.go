package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func TestNested(t *testing.T) {
	for name, tt := range map[string]struct {
		claim, other *v1alpha1.SandboxClaim
		refused      bool
	}{
		"inside: refused":                {fixture.Acquired(fixture.Editing("p/a")), fixture.Holder("x", fixture.Editing("p")), true},
		"around: refused":                {fixture.Acquired(fixture.Editing("p")), fixture.Holder("x", fixture.Editing("p/a")), true},
		"the same: admitted":             {fixture.Acquired(fixture.Editing("p")), fixture.Holder("x", fixture.Editing("p")), false},
		"beside scratch: admitted":       {fixture.Acquired(fixture.Editing("p")), fixture.Holder("x"), false},
		"the other has failed: admitted": {fixture.Acquired(fixture.Editing("p/a")), fixture.Holder("x", fixture.Editing("p"), fixture.In(v1alpha1.PhaseFailed)), false},
		"it was there first: admitted":   {fixture.Acquired(fixture.Editing("p/a"), fixture.In(v1alpha1.PhaseQueued)), fixture.Waiter("x", 1, fixture.Editing("p")), false},
	} {
		verdict, refused := NestingRefusal(tt.claim, []v1alpha1.SandboxClaim{*tt.claim, *tt.other})
		if assert.Equal(t, tt.refused, refused, name); refused {
			assert.Contains(t, verdict.Message, "claim x mounts: declare it again when that claim has ended")
		}
	}
}

func TestAssess_Workspace(t *testing.T) {
	prepare := func(reason string) Observed {
		return Observed{Pod: PodObserved{PrepareReason: reason, PrepareFailure: "what to do"}}
	}
	for reason, seen := range map[string]Observed{
		v1alpha1.ReasonMountNotFound:     prepare(task.ReasonMountNotFound),
		v1alpha1.ReasonInvalidMount:      prepare(task.ReasonInvalidMount),
		v1alpha1.ReasonVolumeFull:        prepare(task.ReasonVolumeFull),
		v1alpha1.ReasonVolumeNotWritable: prepare(task.ReasonVolumeNotWritable),
		v1alpha1.ReasonTooLarge:          prepare(task.ReasonTooLarge),
		v1alpha1.ReasonPrepareFailed:     prepare(task.ReasonFileError),
		v1alpha1.ReasonSandboxRejected:   {Obstacle: Rejected("what to do")},
		v1alpha1.ReasonErrImageNeverPull: {Pod: PodObserved{WaitingReason: "ErrImageNeverPull", WaitingMessage: "what to do"}},
	} {
		for holdsWork, want := range map[bool]string{false: "Failed " + reason, true: "Pending PodNotReady"} {
			seen.HoldsWork = holdsWork
			got := Assess(seen)
			assert.Equal(t, want, string(got.Phase)+" "+got.Reason)
			assert.Contains(t, got.Message, "what to do")
		}
	}
	unbound := PodObserved{Unschedulable: "0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims."}
	assert.Equal(t, v1alpha1.ReasonWaitingForStorage, Assess(Observed{Pod: unbound}).Reason)
}

func TestPermits_AClassWithoutMounts_OffersScratchAndSession(t *testing.T) {
	for role, want := range map[string]bool{v1alpha1.MountRoleScratch: true, v1alpha1.MountRoleSession: true, "project": false} {
		assert.Equal(t, want, PermitsMount(&v1alpha1.SandboxClassSpec{}, role), role)
	}
}
