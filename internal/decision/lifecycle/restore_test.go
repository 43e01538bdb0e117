package lifecycle

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestCompareImage_TrustsOnlyADigest(t *testing.T) {
	taken, moved := "sha256:"+strings.Repeat("1", 64), "sha256:"+strings.Repeat("2", 64)
	const tag, repository = "python:3", "docker.io/library/python@"
	for name, test := range map[string]struct {
		image, imageID string
		container      ContainerImage
		pinned         string
		want           ImageVerdict
	}{
		"unchanged":           {tag, repository + taken, ContainerImage{tag, repository + taken}, repository + taken, ImageSame},
		"the tag has moved":   {tag, repository + taken, ContainerImage{tag, repository + moved}, repository + taken, ImageReplaceable},
		"reported by Docker":  {tag, "docker-pullable://python@" + taken, ContainerImage{tag, taken}, repository + taken, ImageSame},
		"has a second digest": {tag, repository + taken, ContainerImage{repository + taken, repository + moved}, repository + taken, ImageSame},
		"changed by a webhook": {
			tag, repository + taken, ContainerImage{repository + moved, repository + moved}, repository + taken, ImageUnavailable,
		},
		"named by digest":    {"python@" + taken, moved, ContainerImage{"python@" + taken, taken}, "python@" + taken, ImageSame},
		"loaded":             {tag, taken, ContainerImage{tag, taken}, tag, ImageSame},
		"loaded again":       {tag, taken, ContainerImage{tag, moved}, tag, ImageUnavailable},
		"bare hashes":        {tag, taken[7:], ContainerImage{tag, moved[7:]}, tag, ImageUnavailable},
		"unknown IDs":        {tag, "one", ContainerImage{tag, "another"}, tag, ImageUnavailable},
		"another repository": {tag, "example.com/private@" + taken, ContainerImage{tag, repository + moved}, tag, ImageUnavailable},
	} {
		snapshot := &v1alpha1.SandboxSnapshot{}
		snapshot.Spec.Settings.Image = test.image
		snapshot.Status.ImageID = test.imageID
		assert.Equal(t, test.pinned, PinnedImage(test.image, test.imageID), name)
		assert.Equal(t, test.want, CompareImage(test.container, snapshot), name)
	}
}

func TestNotRestorable_ComparesTheOwnerOfTheFiles(t *testing.T) {
	class := func(fullRoot bool, user *v1alpha1.ClassUser) v1alpha1.SandboxSpec {
		return v1alpha1.SandboxSpec{Class: v1alpha1.SandboxClassSpec{Snapshots: new(true), FullRoot: fullRoot, User: user}}
	}
	root, ann := &v1alpha1.ClassUser{Name: "root"}, &v1alpha1.ClassUser{Name: "ann"}
	for name, test := range map[string]struct {
		taken, now v1alpha1.SandboxSpec
		says       string
	}{
		"a name for the same ID": {class(false, nil), class(false, ann), ""},
		"root by name":           {class(true, nil), class(true, root), ""},
		"another ID":             {class(false, nil), class(false, root), "user 65532, and class  has the user 0"},
		"another name":           {class(true, nil), class(true, ann), "user root, and class  has the user ann"},
		"fewer privileges":       {class(true, nil), class(false, root), "taken with fullRoot: true"},
		"no snapshots":           {class(false, nil), v1alpha1.SandboxSpec{}, "has no snapshots"},
	} {
		claim := &v1alpha1.SandboxClaim{Spec: v1alpha1.SandboxClaimSpec{AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{}}}
		snapshot := NewSnapshot(claim, &v1alpha1.Sandbox{Spec: test.taken}, v1alpha1.SnapshotTakeSpec{}, time.Time{})
		why := NotRestorable(snapshot, &test.now)
		assert.Contains(t, why, test.says, name)
		assert.Equal(t, test.says == "", why == "", "%s: %s", name, why)
	}
}

func TestSnapshotRefusal_NamesTheCause(t *testing.T) {
	s := &v1alpha1.Sandbox{}
	assert.Contains(t, SnapshotRefusal(&s.Spec), "set its snapshots to true")
	s.Spec.Class.Snapshots = new(true)
	assert.Empty(t, SnapshotRefusal(&s.Spec))
	s.Spec.Egress = &v1alpha1.SandboxEgress{Sessions: []v1alpha1.BoundSession{{}}}
	assert.Contains(t, SnapshotRefusal(&s.Spec), "browser session")
	s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{}}
	assert.Contains(t, SnapshotRefusal(&s.Spec), "has a workspace")
}

func TestNotice_OfAClaimWithASnapshot_NamesTheMomentOfItsFiles(t *testing.T) {
	takenAt := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	claim, s := &v1alpha1.SandboxClaim{}, &v1alpha1.Sandbox{}
	claim.Spec.SnapshotRef = &v1alpha1.SnapshotReference{TakenAt: metav1.Time{Time: takenAt}}
	s.Status.LastDisruption = &v1alpha1.Disruption{Message: "The sandbox was restarted.", Kept: []string{"/tmp"}}
	NoteDisruption(claim, s, takenAt)
	assert.Equal(t, "The sandbox was restarted. All processes from before are gone. The files outside of /tmp are back "+
		"as they were in the snapshot of 2026-01-02T03:04:05Z.", claim.Status.LastDisruption.Notice())
}
