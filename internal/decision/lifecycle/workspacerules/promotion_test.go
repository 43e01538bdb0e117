package workspacerules

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func TestBeforeEnd(t *testing.T) {
	starting := func(s *v1alpha1.Sandbox) *v1alpha1.Sandbox { s.Status.ReadyAt = nil; return s }
	pendingAgain := func(claim *v1alpha1.SandboxClaim) {
		fixture.WasBound(claim)
		claim.Status.Phase = v1alpha1.PhasePending
	}
	for name, tt := range map[string]struct {
		claim func(*v1alpha1.SandboxClaim)
		s     *v1alpha1.Sandbox
		want  string // the cause and how long ago it was due; empty: nothing is promoted
	}{
		"idle":                         {fixture.WasBound, worked(""), "Idle 30m0s"},
		"released, to the microsecond": {fixture.ReleaseAt(1 - time.Minute), worked(""), "Released 1m0s"},
		"Pending again":                {pendingAgain, worked(""), "Idle 30m0s"},
		"its session's directory in a new Sandbox":   {pendingAgain, starting(worked("sessions/a")), "Idle 30m0s"},
		"its session's directory in a deleted one":   {pendingAgain, fixture.BeingDeleted(worked("sessions/a")), "Idle 30m0s"},
		"a new directory: nothing":                   {pendingAgain, starting(worked("")), ""},
		"a directory that is being removed: nothing": {pendingAgain, fixture.Unremoved(worked("")), ""},
		"never Bound: nothing":                       {fixture.In(v1alpha1.PhasePending), starting(worked("sessions/a")), ""},
		"not due: nothing":                           {fixture.NeverUsed, worked(""), ""},
		"Failed: nothing":                            {fixture.In(v1alpha1.PhaseFailed), worked(""), ""},
		"written by hand: nothing":                   {fixture.ByHand, worked(""), ""},
		"the Sandbox of another: nothing":            {func(claim *v1alpha1.SandboxClaim) { claim.UID = "b" }, worked(""), ""},
		"no workspace: nothing":                      {fixture.WasBound, fixture.SandboxFor("a"), ""},
	} {
		claim := fixture.Acquired(fixture.Targeting, fixture.In(v1alpha1.PhaseBound))
		claim.Status.LastUsedAt = fixture.At(-time.Hour)
		tt.claim(claim)
		expiry, _ := lifecycle.Expire(claim, nil, fixture.Now)
		if spec, promoted := BeforeEnd(claim, tt.s, nil, expiry); assert.Equal(t, tt.want != "", promoted, name) && promoted {
			assert.Equal(t, tt.want, fmt.Sprintf("%s %s", spec.Cause, fixture.Now.Sub(spec.Due.Time)), name)
		}
	}
}

func TestNextVersion_Names(t *testing.T) {
	existing := []v1alpha1.ProjectVersion{*numbered(7), *numbered(2), *numbered(9, elsewhere)}
	name := func(project string) string {
		return NextVersion("agents", v1alpha1.ProjectVersionSpec{Project: project}, existing, fixture.Now).Name
	}
	for project, want := range map[string]string{
		"shop": "shop-.{8}-8", "a/shop": "shop-.{8}-1", "My Shop!": "my-shop-.{8}-1", "店": "r-.{8}-1", strings.Repeat("a", 255): "a{40}-.{8}-1",
	} {
		assert.Regexp(t, "^"+want+"$", name(project))
	}
	assert.NotEqual(t, name("a/shop"), name("b/shop"))
	preview := NextVersion("agents", numbered(0, previewed).Spec, existing, fixture.Now)
	assert.Regexp(t, "^shop-.{8}-0$", preview.GenerateName)
	assert.Empty(t, preview.Finalizers)
}

func TestSetAnswer(t *testing.T) {
	for reason, want := range map[string]string{
		"": "Completed Promoted", "anything else": "Failed FileError",
		task.ReasonConflicts: "Refused Conflicts", task.ReasonPlanChanged: "Refused PlanChanged", task.ReasonTooLarge: "Refused TooLarge",
		task.ReasonProjectNotWritable: "Refused ProjectNotWritable", task.ReasonVolumeNotWritable: "Failed VolumeNotWritable",
		task.ReasonVolumeFull: "Failed VolumeFull", task.ReasonFilesGone: "Failed FilesGone", task.ReasonAbandoned: "Failed Abandoned",
	} {
		v := numbered(1)
		Files{Now: fixture.Now}.SetAnswer(v, task.Answer{Reason: reason, Conflicts: 1}, nil)
		assert.Equal(t, want, string(v.Status.Phase)+" "+v.Status.Reason)
		assert.Equal(t, reason == "", v.Status.Conditions[0].Status == metav1.ConditionTrue, want)
		assert.Equal(t, reason == "", Undoable(v), want)
		assert.Equal(t, reason != "", Retriable(v), want)
	}
}

func TestSetAnswer_ManyChanges_TheListIsBounded(t *testing.T) {
	for length, want := range map[int]int{1: task.MaxChanges, 1024: 32} {
		v := numbered(1)
		Files{Now: fixture.Now}.SetAnswer(v, task.Answer{},
			slices.Repeat([]task.Change{{Path: strings.Repeat("a", length)}}, 1000))
		assert.Len(t, v.Status.Changes, want)
	}
}
