package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestNoteDisruption(t *testing.T) {
	at := time.Unix(1000, 0)
	claim, s := &v1alpha1.SandboxClaim{}, &v1alpha1.Sandbox{}
	claim.Status.BoundAt, s.UID = &metav1.MicroTime{Time: at}, "first"
	s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}
	happens := func(message string, kept ...string) {
		at = at.Add(time.Second)
		s.Status.LastDisruption = &v1alpha1.Disruption{Message: message, Kept: kept, At: metav1.MicroTime{Time: at}}
		assert.False(t, KnowsDisruption(claim, s))
		NoteDisruption(claim, s, at)
		assert.True(t, KnowsDisruption(claim, s))
	}
	NoteDisruption(claim, s, at)
	assert.Nil(t, claim.Status.LastDisruption, "a claim of an earlier release has no sandboxUID")

	happens("Evicted.", "/workspace")
	happens("Restarted.", "/workspace", "/tmp")
	happens("Restarted.", "/workspace", "/tmp")
	assert.Equal(t, "Evicted. Restarted. All processes from before are gone, and so are the files outside of /workspace.",
		claim.Status.LastDisruption.Notice(), "what was not reported is not forgotten")
	assert.Len(t, s.Status.LastDisruption.Kept, 2, "the cached Sandbox is not changed")

	claim.Status.LastDisruption.Reported = true
	NoteDisruption(claim, s, at)
	assert.True(t, claim.Status.LastDisruption.Reported)
	happens("Restarted.", "/workspace", "/tmp")
	assert.Equal(t, s.Status.LastDisruption, claim.Status.LastDisruption)

	for role, kept := range map[string][]string{v1alpha1.MountRoleScratch: nil, v1alpha1.MountRoleSession: {"/workspace"}} {
		claim, next := claim.DeepCopy(), &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{UID: "second"}, Spec: s.Spec}
		claim.Spec.Mounts = []v1alpha1.SandboxMount{{Role: role}}
		NoteDisruption(claim, next, at.Add(time.Second))
		assert.Equal(t, v1alpha1.ReasonSandboxReplaced, claim.Status.LastDisruption.Reason)
		assert.Equal(t, kept, claim.Status.LastDisruption.Kept, role)
		assert.True(t, KnowsDisruption(claim, next))
	}
}

func TestNoteDisruption_RecordsALoss_OnlyIfFilesAreGone(t *testing.T) {
	scratch := []v1alpha1.ScratchVolume{{MountPath: "/work/"}}
	for name, tt := range map[string]struct {
		readOnlyRoot bool
		reason       string
		kept         []string
		lost         bool
	}{
		"a new pod":                       {true, v1alpha1.ReasonPodLost, nil, true},
		"a restart that keeps all":        {true, v1alpha1.ReasonRestarted, []string{"/work", "/tmp"}, false},
		"a restart that empties a volume": {true, v1alpha1.ReasonRestarted, []string{"/tmp"}, true},
		"a restart with a writable root":  {false, v1alpha1.ReasonRestarted, []string{"/work", "/tmp"}, true},
		"a suspension":                    {false, v1alpha1.ReasonSuspended, nil, false},
	} {
		claim, s := &v1alpha1.SandboxClaim{}, &v1alpha1.Sandbox{}
		s.Spec.Class.Filesystem = &v1alpha1.Filesystem{ReadOnlyRoot: tt.readOnlyRoot, Scratch: scratch}
		s.Status.LastDisruption = &v1alpha1.Disruption{Reason: tt.reason, Kept: tt.kept}
		NoteDisruption(claim, s, time.Time{})
		s.Status.LastDisruption = Suspended(s, time.Unix(1000, 0))
		NoteDisruption(claim, s, time.Time{})
		assert.Equal(t, tt.lost, claim.Status.LastLoss != nil, name)
	}
}

func TestEnding_SaysWhy(t *testing.T) {
	now := time.Unix(10000, 0)
	for want, status := range map[string]v1alpha1.SandboxClaimStatus{
		"was deleted.":                         {LastUsedAt: &metav1.MicroTime{Time: now.Add(-time.Minute)}},
		"was not used for 30m0s, and expired.": {LastUsedAt: &metav1.MicroTime{Time: now.Add(-30 * time.Minute)}},
		"was released.":                        {ReleaseAt: &metav1.MicroTime{Time: now}},
		"failed.":                              {Phase: v1alpha1.PhaseFailed},
	} {
		claim := &v1alpha1.SandboxClaim{Status: status}
		assert.Equal(t, "The earlier sandbox of this conversation "+want, EndingOf(claim, now).Disruption(claim, nil, 30*time.Minute).Message)
	}
}
