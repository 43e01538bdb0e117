// Package volumefaults explains what a data volume has done to a pod that does not start. It is pure.
package volumefaults

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/volumecheck"
)

const needsImageVolumes = "image volumes need Kubernetes 1.35 or its feature gate ImageVolume, and containerd 2.1 or " +
	"CRI-O 1.31: upgrade, or put the files on a PersistentVolumeClaim"

func unusable(volume, format string, args ...any) lifecycle.Obstacle {
	return lifecycle.VolumeUnusable("volume " + volume + " " + fmt.Sprintf(format, args...))
}

func awaited(volume, format string, args ...any) lifecycle.Obstacle {
	return lifecycle.WaitingForVolume("volume " + volume + " " + fmt.Sprintf(format, args...))
}

// NoImageVolumes means that none of a class's nodes can mount this volume.
func NoImageVolumes(volume string) lifecycle.Obstacle {
	return unusable(volume, "is an image, which none of the class's nodes can mount, because %s", needsImageVolumes)
}

// Facts are the inputs for explaining a pod with data volumes that is not ready.
type Facts struct {
	Class  *v1alpha1.SandboxClassSpec
	Claims datavolumes.Claims
	Pod    lifecycle.PodObserved
}

// Failure returns an obstacle if the pod's container has failed because of a volume.
func (f Facts) Failure() lifecycle.Obstacle {
	// These are the words of runc and crun.
	if mentions(f.Pod.StartError, "MOUNT_ATTR_IDMAP", "mount_setattr") {
		if names := f.namedIn(f.Pod.StartError); names != "" {
			return unusable(names, "is on a file system that cannot be mounted in a user namespace, such as NFS: use a "+
				"disk or an image, or a class without root and without userNamespace: Always (%s)", f.Pod.StartError)
		}
	}
	failure := volumecheck.FailureOf(int(f.Pod.ExitCode))
	if failure == nil || failure.Index >= len(f.Class.Volumes) {
		return lifecycle.Obstacle{}
	}
	volume := f.Class.Volumes[failure.Index]
	switch {
	case failure.Cause == volumecheck.NotWritable:
		return unusable(volume.Name, "is ReadWrite, but the sandbox's user cannot write to %s: mount it read-only, or open "+
			"the top folder of PersistentVolumeClaim %s to that user, such as with chmod in a class from kubectl "+
			"sandbox init --root",
			volume.MountPath, volume.PersistentVolumeClaim)
	case failure.Cause == volumecheck.Linked:
		return unusable(volume.Name, "cannot be at %s, because the image has a symbolic link on that path, or one that "+
			"leads there from a folder of the sandbox: choose another path", volume.MountPath)
	case volume.Image != "":
		return unusable(volume.Name, "is an image, which the cluster has left out of the pod, because %s", needsImageVolumes)
	}
	return unusable(volume.Name, "was not mounted at %s: exempt sandboxes from webhooks that change volumes", volume.MountPath)
}

// Unscheduled returns an obstacle if a volume keeps the pod from getting a node.
func (f Facts) Unscheduled() lifecycle.Obstacle {
	message := f.Pod.Unschedulable
	if message != "" && !mentions(message, "Volume", "volume") {
		return lifecycle.Obstacle{}
	}
	for _, volume := range f.Class.Volumes {
		if claim := f.Claims.ByName[volume.PersistentVolumeClaim]; claim != nil && claim.Spec.VolumeName == "" {
			return awaited(volume.Name, "has no storage yet: if this lasts, kubectl describe pvc %s -n %s says why",
				claim.Name, f.Claims.Namespace)
		}
	}
	if names := f.namedIn(message); names != "" && mentions(message, "node affinity", "volume zone", "ReadWriteOncePod") {
		return awaited(names, "is tied to a node or a zone that cannot take the sandbox, or another pod has it to itself: "+
			"make room there, or use storage with ReadWriteMany or ReadOnlyMany (%s)", message)
	}
	return lifecycle.Obstacle{}
}

// Unmounted returns an obstacle if the newest of a scheduled pod's Events says that it waits for a volume.
func (f Facts) Unmounted(events []corev1.Event) lifecycle.Obstacle {
	events = lifecycle.UsefulEvents(events)
	if len(events) == 0 || !slices.Contains([]string{"FailedAttachVolume", "FailedMount"}, events[0].Reason) {
		return lifecycle.Obstacle{}
	}
	message := events[0].Message
	switch names := f.namedIn(message); {
	case names == "":
		return lifecycle.Obstacle{}
	case mentions(message, "Waiting for detach", "Multi-Attach error"):
		return awaited(names, "is ReadWriteOnce, and in use on another node: end the pods that use it there, give the "+
			"class a nodeSelector for that node, or use storage with ReadWriteMany or ReadOnlyMany (%s)", message)
	default:
		return awaited(names, "cannot be mounted: repair its storage, and the node tries again (%s)", message)
	}
}

// namedIn returns the volume with a claim that a message of Kubernetes is about. If the message names none, it returns
// all that it may be about.
func (f Facts) namedIn(message string) string {
	var all []string
	for _, volume := range f.Class.Volumes {
		claim := f.Claims.ByName[volume.PersistentVolumeClaim]
		if claim == nil {
			continue
		}
		stored := claim.Spec.VolumeName
		if mentions(message, strconv.Quote(stored), "/"+stored+":", "`"+volume.MountPath+"`") {
			return volume.Name
		}
		all = append(all, volume.Name)
	}
	hasWorkspace := f.Class.Filesystem != nil && f.Class.Filesystem.Workspace != nil
	if len(all) > 0 && hasWorkspace {
		all = append(all, "the workspace volume")
	}
	return strings.Join(all, " or ")
}

func mentions(message string, phrases ...string) bool {
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(message, phrase) })
}
