package datavolumes

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const allowVolumes = v1alpha1.LabelVolumes + "=" + v1alpha1.VolumesAllowed

// Claims are the facts that decide which PersistentVolumeClaims the sandboxes of a namespace may mount.
type Claims struct {
	Namespace       string
	NamespaceLabels map[string]string
	// ByName lacks the claims that do not exist.
	ByName map[string]*corev1.PersistentVolumeClaim
}

// Refusal returns why a Sandbox with this copy of its class may not have its volumes; empty if it may.
func (c Claims) Refusal(class *v1alpha1.SandboxClassSpec) string {
	for _, volume := range class.Volumes {
		if why := c.refusalOf(volume); why != "" {
			return fmt.Sprintf("volume %s needs PersistentVolumeClaim %s, %s", volume.Name, volume.PersistentVolumeClaim, why)
		}
	}
	return ""
}

func (c Claims) refusalOf(volume v1alpha1.DataVolume) string {
	name := volume.PersistentVolumeClaim
	claim := c.ByName[name]
	switch {
	case name == "":
		return ""
	case name == v1alpha1.WorkspaceClaimName(c.Namespace):
		return "which is the workspace volume, and is never mounted whole: use another claim"
	case c.NamespaceLabels[v1alpha1.LabelVolumes] != v1alpha1.VolumesAllowed:
		return fmt.Sprintf("but namespace %s lacks the label %s: an administrator can allow volumes with %s",
			c.Namespace, allowVolumes, CommandToAllow(c.Namespace))
	case claim == nil:
		return fmt.Sprintf("which does not exist in namespace %s: create it, or correct the class", c.Namespace)
	case claim.DeletionTimestamp != nil:
		return "which is being deleted: create it again once its pods have ended, or correct the class"
	case ptr.Deref(claim.Spec.VolumeMode, "") == corev1.PersistentVolumeBlock:
		return "which is a block device: use a claim with the volumeMode Filesystem"
	case !LabelPermits(claim, volume.Access):
		return fmt.Sprintf("which lacks the label %s=%s: its owner can allow it with %s",
			v1alpha1.LabelMount, volume.Access, CommandToLabel(c.Namespace, name, volume.Access))
	}
	return ""
}

// LabelPermits reports whether a claim's label lets sandboxes mount it with this access.
func LabelPermits(claim *corev1.PersistentVolumeClaim, access v1alpha1.MountAccess) bool {
	labelled := v1alpha1.MountAccess(claim.Labels[v1alpha1.LabelMount])
	return labelled == v1alpha1.MountReadWrite || labelled == v1alpha1.MountReadOnly && access != v1alpha1.MountReadWrite
}

// CommandToLabel returns the command that lets sandboxes mount a claim.
func CommandToLabel(namespace, claim string, access v1alpha1.MountAccess) string {
	return fmt.Sprintf("kubectl label --overwrite pvc %s -n %s %s=%s", claim, namespace, v1alpha1.LabelMount, access)
}

// CommandToAllow returns the command by which an administrator allows data volumes in a namespace.
func CommandToAllow(namespace string) string {
	return "kubectl label --overwrite namespace " + namespace + " " + allowVolumes
}
