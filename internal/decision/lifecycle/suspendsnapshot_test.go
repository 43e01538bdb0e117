package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestNoteDisruption_ASuspensionThatKeepsTheDisk_HidesNoLoss(t *testing.T) {
	taken := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	s := &v1alpha1.Sandbox{Spec: v1alpha1.SandboxSpec{Class: v1alpha1.SandboxClassSpec{Snapshots: new(true)}}}
	suspension := func(claim *v1alpha1.SandboxClaim) {
		claim.Status.SnapshotRef = &v1alpha1.SnapshotReference{TakenAt: metav1.Time{Time: taken}}
		s.Status.LastDisruption = Suspended(s, taken)
	}
	restart := func(*v1alpha1.SandboxClaim) {
		s.Status.LastDisruption = &v1alpha1.Disruption{Message: "It restarted.", Kept: []string{"/work"}}
	}
	for want, events := range map[string][]func(*v1alpha1.SandboxClaim){
		"It restarted. The sandbox was suspended. All processes from before are gone, " +
			"and so are the files outside of /work.": {restart, suspension},
		"The sandbox was suspended. It restarted. All processes from before are gone. " +
			"The files outside of /work are back as they were in the snapshot of 2030-01-02T03:04:05Z.": {suspension, restart},
	} {
		claim := &v1alpha1.SandboxClaim{}
		for _, happens := range events {
			happens(claim)
			NoteDisruption(claim, s, taken)
		}
		assert.Equal(t, want, claim.Status.LastDisruption.Notice())
	}
}

func TestSuspensionRefusal_ABrowserSessionIsNeverSaved(t *testing.T) {
	spec := &v1alpha1.SandboxSpec{Class: v1alpha1.SandboxClassSpec{Snapshots: new(true)}}
	assert.True(t, CanSuspend(spec))
	spec.Egress = &v1alpha1.SandboxEgress{Sessions: []v1alpha1.BoundSession{{}}}
	reason, why := SuspensionRefusal(spec)
	assert.Equal(t, v1alpha1.StatusReasonSnapshotsUnavailable, reason)
	assert.Contains(t, why, "browser session")
}
