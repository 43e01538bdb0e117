package workspacerules

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

type (
	versionList   = []*v1alpha1.ProjectVersion
	versionChange = func(*v1alpha1.ProjectVersion)
)

// worked is the Sandbox of claim a, which has been Ready with a copy of the project in this directory.
func worked(path string) *v1alpha1.Sandbox {
	s := fixture.SandboxFor("a")
	s.Name, s.Status.ReadyAt, s.Spec.Workspace = "a", fixture.At(-time.Hour), &v1alpha1.SandboxWorkspace{Path: path, CopyFrom: "shop"}
	return s
}

// numbered is a promotion of sandboxes/a that waits, unless that is changed. Its number is its name and its UID.
func numbered(number int64, changes ...versionChange) *v1alpha1.ProjectVersion {
	name := strconv.FormatInt(number, 10)
	v := &v1alpha1.ProjectVersion{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)},
		Spec:       v1alpha1.ProjectVersionSpec{Project: "shop", Number: number, Directory: "sandboxes/a"},
		Status:     v1alpha1.ProjectVersionStatus{Phase: v1alpha1.PromotionWaiting, QueuedAt: fixture.At(time.Duration(number))},
	}
	for _, apply := range changes {
		apply(v)
	}
	return v
}

func placed(v *v1alpha1.ProjectVersion) {
	Files{Now: fixture.Now}.SetAnswer(v, task.Answer{Added: 1}, nil)
}
func unchanged(v *v1alpha1.ProjectVersion) { Files{Now: fixture.Now}.SetAnswer(v, task.Answer{}, nil) }
func tooLarge(v *v1alpha1.ProjectVersion) {
	Files{Now: fixture.Now}.SetAnswer(v, task.Answer{Reason: task.ReasonTooLarge}, nil)
}
func forced(v *v1alpha1.ProjectVersion)    { v.Spec.Due = fixture.At(0) }
func previewed(v *v1alpha1.ProjectVersion) { v.Spec.Preview, v.Spec.Number = true, 0 }
func elsewhere(v *v1alpha1.ProjectVersion) { v.Spec.Project, v.Spec.Directory = "other", "sandboxes/b" }
func undoingFirst(v *v1alpha1.ProjectVersion) {
	v.Spec.Directory, v.Spec.Of = "", &v1alpha1.VersionReference{UID: "1"}
}

func namesOf(versions versionList) (names string) {
	for _, v := range versions {
		names += v.Name
	}
	return names
}

func removable(f Files) (paths []string) {
	for _, d := range f.Removable() {
		paths = append(paths, d.Path)
	}
	return paths
}

func TestRemovable_TheDirectoryOfAnEndedSandbox(t *testing.T) {
	const year = 365 * 24 * time.Hour
	unpromoted := numbered(2, forced, tooLarge)
	for name, tt := range map[string]struct {
		versions versionList
		after    time.Duration
		goes     bool
	}{
		"promoted: goes":                     {versionList{numbered(1, forced, placed)}, 0, true},
		"a promotion waits: stays":           {versionList{numbered(1)}, year, false},
		"a sync was refused: goes":           {versionList{numbered(1, tooLarge)}, 0, true},
		"not promoted before its end: stays": {versionList{numbered(1, placed), unpromoted}, year, false},
		"that version was deleted: goes":     {versionList{fixture.Unremoved(unpromoted.DeepCopy())}, 0, true},
		"a retry completed: goes":            {versionList{unpromoted, numbered(3, placed)}, 0, true},
		"a retry was refused: stays":         {versionList{unpromoted, numbered(3, tooLarge)}, 0, false},
		"a retry was previewed: stays":       {versionList{unpromoted, numbered(3, previewed, placed)}, 0, false},
		"other work was promoted: stays":     {versionList{unpromoted, numbered(3, elsewhere, placed)}, 0, false},
	} {
		f := Files{Sandboxes: []*v1alpha1.Sandbox{fixture.Unremoved(worked(""))}, Versions: tt.versions, Now: fixture.Now.Add(tt.after)}
		assert.Equal(t, tt.goes, slices.Contains(removable(f), "sandboxes/a"), name)
	}
}

func TestRemovable_OtherDirectories(t *testing.T) {
	type sandboxes = []*v1alpha1.Sandbox
	ended := []*v1alpha1.WorkspaceDirectory{fixture.Unremoved(&v1alpha1.WorkspaceDirectory{Spec: v1alpha1.WorkspaceDirectorySpec{SessionPath: "sessions/a"}})}
	for name, tt := range map[string]struct {
		files Files
		want  []string
	}{
		"nothing is deleted: none":         {Files{Sandboxes: sandboxes{worked("")}, Versions: versionList{numbered(1, placed)}}, nil},
		"a Sandbox only mounted it: none":  {Files{Sandboxes: sandboxes{fixture.Unremoved(worked("sessions/a"))}}, nil},
		"a record: the session's":          {Files{Records: ended}, []string{"sessions/a"}},
		"a record, still mounted: none":    {Files{Records: ended, Sandboxes: sandboxes{worked("sessions/a")}}, nil},
		"a version: its own":               {Files{Versions: versionList{fixture.Unremoved(numbered(1, placed))}}, []string{"sandboxes/.promotions/1"}},
		"a version, maybe half done: none": {Files{Versions: versionList{fixture.Unremoved(numbered(1))}}, nil},
		"a version, being undone: none":    {Files{Versions: versionList{fixture.Unremoved(numbered(1, placed)), numbered(2, undoingFirst)}}, nil},
	} {
		assert.Equal(t, tt.want, removable(tt.files), name)
	}
}

func TestRemovalWait(t *testing.T) {
	for since, want := range map[time.Duration]time.Duration{time.Second: 14 * time.Second, time.Hour: 0, -time.Hour: 0} {
		assert.Equal(t, want, RemovalWait(Directory{Owner: fixture.Unremoved(worked(""))}, fixture.Now.Add(since)), since)
	}
	assert.Zero(t, RemovalWait(Directory{Owner: fixture.Unremoved(&v1alpha1.WorkspaceDirectory{})}, fixture.Now))
}

func TestNextPromotions(t *testing.T) {
	early := func(v *v1alpha1.ProjectVersion) { v.Status.QueuedAt = fixture.At(-time.Hour) }
	for name, tt := range map[string]struct {
		versions versionList
		want     string
	}{
		"one of each project, the oldest first": {versionList{numbered(4), numbered(3), numbered(2, elsewhere), numbered(1, placed)}, "23"},
		"the clocks differ: by number":          {versionList{numbered(2, early), numbered(1)}, "1"},
		"a later preview waits":                 {versionList{numbered(2, previewed), numbered(1)}, "1"},
		"an earlier preview does not":           {versionList{numbered(2), numbered(1, previewed)}, "1"},
	} {
		assert.Equal(t, tt.want, namesOf(Files{Versions: tt.versions}.NextPromotions()), name)
	}
}

func TestOutdated_OneIsKept(t *testing.T) {
	for name, tt := range map[string]struct {
		versions versionList
		after    time.Duration
		want     string
	}{
		"of each project":                   {versionList{numbered(1, placed), numbered(2, placed), numbered(3, elsewhere, placed), numbered(4)}, 0, "1"},
		"those that changed nothing, apart": {versionList{numbered(1, placed), numbered(2, tooLarge), numbered(3, unchanged)}, 0, "2"},
		"previews, apart":                   {versionList{numbered(1, unchanged), numbered(2, previewed, placed), numbered(3, previewed, placed)}, 0, "2"},
		"a preview, for an hour":            {versionList{numbered(1, previewed, placed), numbered(2, placed)}, time.Hour, "1"},
		"also one that holds work":          {versionList{numbered(1, forced, tooLarge), numbered(2, tooLarge)}, 0, ""},
		"also one that was just undone":     {versionList{numbered(1, placed), numbered(2, undoingFirst, placed)}, 0, ""},
		"but only for a minute":             {versionList{numbered(1, placed), numbered(2, undoingFirst, placed)}, time.Minute, "1"},
	} {
		assert.Equal(t, tt.want, namesOf(Files{Versions: tt.versions, Now: fixture.Now.Add(tt.after)}.Outdated(1)), name)
	}
}
