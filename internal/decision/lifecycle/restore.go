package lifecycle

import (
	"cmp"
	"fmt"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

// A snapshot is in no Sandbox's spec, so a free Sandbox with its image will do. The spec has the image's tag, and only a
// pod that is created for the claim has the digest.

// WithSnapshot returns the settings of a claim that starts from a snapshot, or why the two contradict each other.
func WithSnapshot(asked v1alpha1.SandboxSettings, snapshot *v1alpha1.SandboxSnapshot) (v1alpha1.SandboxSettings, string) {
	taken := snapshot.Spec.Settings
	if asked.Image != "" && patterns.NormalizeImage(asked.Image) != patterns.NormalizeImage(taken.Image) {
		return asked, fmt.Sprintf("settings.image is %s, but snapshot %s fits only the image %s: leave the image out",
			asked.Image, asked.Snapshot, taken.Image)
	}
	asked.Image = cmp.Or(asked.Image, taken.Image)
	asked.CPU = cmp.Or(asked.CPU, taken.CPU)
	asked.Memory = cmp.Or(asked.Memory, taken.Memory)
	asked.Disk = cmp.Or(asked.Disk, taken.Disk)
	return asked, ""
}

// ReferenceTo returns what a claim records of the Ready snapshot that it starts from.
func ReferenceTo(snapshot *v1alpha1.SandboxSnapshot) *v1alpha1.SnapshotReference {
	return &v1alpha1.SnapshotReference{
		Name: snapshot.Name, UID: snapshot.UID, ImageID: snapshot.Status.ImageID, TakenAt: *snapshot.Status.TakenAt,
	}
}

// NotRestorable returns why a Sandbox with this spec cannot start from a snapshot; empty if it can.
func NotRestorable(snapshot *v1alpha1.SandboxSnapshot, spec *v1alpha1.SandboxSpec) string {
	class, name := &spec.Class, spec.ClassRef.Name
	switch {
	case !class.HasSnapshots():
		return fmt.Sprintf("class %s has no snapshots: set its snapshots to true", name)
	case class.FullRoot != snapshot.Spec.FullRoot:
		return fmt.Sprintf("the snapshot was taken with fullRoot: %t, and class %s has fullRoot: %t: use a class like "+
			"its origin's, or take a new snapshot", snapshot.Spec.FullRoot, name, class.FullRoot)
	case UserOf(class) != snapshot.Spec.User:
		return fmt.Sprintf("the snapshot was taken with the user %s, and class %s has the user %s: use a class like "+
			"its origin's, or take a new snapshot", snapshot.Spec.User, name, UserOf(class))
	}
	return ""
}

// UserOf identifies the user who owns the files of a class's sandboxes. With full root, the image may decide the ID.
func UserOf(class *v1alpha1.SandboxClassSpec) string {
	uid := ptr.Deref(class.User, v1alpha1.ClassUser{}).UID
	switch {
	case !class.FullRoot:
		return fmt.Sprint(class.UID())
	case ptr.Deref(uid, 0) == 0:
		return class.UserName()
	}
	return strings.TrimPrefix(fmt.Sprintf("%s:%d", class.UserName(), *uid), ":")
}

// PinnedImage returns the image by the digest that the kubelet has reported for it. It returns the image as it is if the
// report names no digest in its repository, as for an image that was loaded into the node.
func PinnedImage(image, imageID string) string {
	if strings.Contains(image, "@") || !imageid.IsOwn(image, imageID) {
		return image
	}
	return imageid.Normalize(image, imageID)
}

// ContainerImage is the image of a container, as its spec names it and as the kubelet reports it.
type ContainerImage struct{ Name, ID string }

// ImageVerdict reports whether a container has the image of a snapshot.
type ImageVerdict int

const (
	ImageSame        ImageVerdict = iota
	ImageReplaceable              // the tag has moved, and a new pod would get the image by its digest
	ImageUnavailable              // the tag has moved, and its repository is not known to have that digest
)

// CompareImage compares a container's image with that of a snapshot. A container runtime that knows several digests of
// one image reports any of them, so a container that was created by digest has the image whatever is reported.
func CompareImage(container ContainerImage, snapshot *v1alpha1.SandboxSnapshot) ImageVerdict {
	id := snapshot.Status.ImageID
	pinned := PinnedImage(snapshot.Spec.Settings.Image, id)
	isPinned := strings.Contains(pinned, "@")
	switch {
	case imageid.Same(container.ID, id), imageid.Same(container.Name, id),
		isPinned && imageid.Same(container.Name, pinned):
		return ImageSame
	case isPinned && !strings.Contains(container.Name, "@"):
		return ImageReplaceable
	}
	return ImageUnavailable
}

// Restoring means that a Sandbox is not Ready until this transfer of an archive has succeeded.
func Restoring(transfer Transfer) Obstacle {
	switch {
	case transfer.Failure != nil:
		return Obstacle{transfer.Failure.Reason, transfer.Failure.Message}
	case transfer.Waiting != "":
		return Obstacle{v1alpha1.ReasonRestoring, "its snapshot is waiting to be restored: " + transfer.Waiting}
	case transfer.Bytes > 0:
		return Obstacle{v1alpha1.ReasonRestoring, restoringMessage + ": " + units.FormatSize(transfer.Bytes) + " so far"}
	}
	return Obstacle{v1alpha1.ReasonRestoring, restoringMessage}
}

const restoringMessage = "its snapshot is being restored"

// awaitsRestore reports whether a claim has got a free Sandbox, whose status does not show yet that it lacks the files.
func awaitsRestore(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	return claim.Snapshot() != nil && s.Status.Phase == v1alpha1.SandboxReady && s.Status.Restored == nil
}
