package explain

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/groups"
)

// Settings describes the snapshot, image, size, volumes and network that a claim has chosen, without spaces so that it
// fits a column. It is empty if the claim has chosen none of them.
func Settings(claim *v1alpha1.SandboxClaimSpec) string {
	settings := lifecycle.SettingsOf(claim)
	var parts []string
	if settings.Snapshot != "" {
		parts = append(parts, "snapshot="+settings.Snapshot)
	}
	if settings.Image != "" {
		parts = append(parts, "image="+settings.Image)
	}
	add := func(name string, amount *resource.Quantity) {
		if amount != nil {
			copied := *amount // String writes to it, and the claim may be a cache's
			parts = append(parts, name+"="+copied.String())
		}
	}
	add("cpu", settings.CPU)
	add("memory", settings.Memory)
	add("disk", settings.Disk)
	add("shm", settings.SharedMemory)
	if settings.GPUs > 0 {
		parts = append(parts, fmt.Sprint("gpus=", settings.GPUs))
	}
	for _, volume := range settings.Volumes {
		parts = append(parts, "volume="+volume.Name)
	}
	if settings.NoNetwork {
		parts = append(parts, "no-network")
	}
	return strings.Join(parts, ",")
}

// CurrentSettings is Settings, and also counts the hosts of the claim's current list and the members of its group.
func CurrentSettings(claim *v1alpha1.SandboxClaim) string {
	text := Settings(&claim.Spec)
	if hosts := claim.Hosts(); hosts.Restricts() {
		text += ",hosts=" + strconv.Itoa(len(hosts.Allow))
	}
	if group := claim.Group(); group != nil {
		text += ",member=" + groups.NameOf(claim) + ",group-of=" + strconv.Itoa(len(group.Members))
	}
	return strings.TrimPrefix(text, ",")
}

// groupDetail describes a member's role in its group.
func groupDetail(own *v1alpha1.GroupMembership) string {
	var all []string
	for _, member := range own.Members {
		all = append(all, member.Name)
	}
	reached := cmp.Or(strings.Join(groups.Peers(own), ", "), "none of the others")
	return fmt.Sprintf("%s. This is %s, which reaches %s", strings.Join(all, ", "), own.Member, reached)
}

// Hosts describes what a list of hosts lets a sandbox reach. It is empty for nil.
func Hosts(hosts *v1alpha1.HostsStatus) (text string) {
	switch {
	case hosts == nil:
		return ""
	case !hosts.Restricts():
		text = "all that its Connections allow"
	case len(hosts.Allow) == 0:
		text = "no host"
	default:
		text = "only " + strings.Join(hosts.Allow, ", ")
	}
	if !hosts.InForce {
		text += ", but " + lifecycle.HostsUnconfirmed(hosts.Message).Message()
	}
	return text
}

func (f Facts) settings() v1alpha1.SandboxSettings { return lifecycle.SettingsOf(&f.Claim.Spec) }

// sizeOf describes the limits of a class's sandboxes; empty if they have none.
func sizeOf(class *v1alpha1.SandboxClassSpec) string {
	limits := sandboxpod.Limits(class)
	var parts []string
	add := func(word string, name corev1.ResourceName) {
		if limit, limited := limits[name]; limited {
			parts = append(parts, word+" "+limit.String())
		}
	}
	add("cpu", corev1.ResourceCPU)
	add("memory", corev1.ResourceMemory)
	add("disk", corev1.ResourceEphemeralStorage)
	if class.GPUs != nil {
		add("GPUs", class.GPUs.Resource)
	}
	return strings.Join(parts, ", ")
}

func volumeDetail(volume v1alpha1.DataVolume) string {
	source := "PersistentVolumeClaim " + volume.PersistentVolumeClaim
	if volume.Image != "" {
		source = "the image " + volume.Image
	}
	return fmt.Sprintf("%s at %s, %s, from %s", volume.Name, volume.MountPath, volume.Access, source)
}

// sizeRemedy is for a size of the claim's own that no node fits, which a change of the class's limits would not help.
func (f Facts) sizeRemedy() string {
	settings := f.settings()
	if f.reason() != v1alpha1.ReasonUnschedulable || settings.CPU == nil && settings.Memory == nil && settings.Disk == nil {
		return ""
	}
	return "Wait until other sandboxes end, add a node that fits, or ask for a smaller sandbox. " +
		"Its requests are in the same proportion to its size as those of {class}, " +
		"or all of it in a class for evaluations."
}

// pullRemedy is for a failed pull that is not due to the class's image name.
func (f Facts) pullRemedy() string {
	lacksImage := f.reason() == v1alpha1.ReasonImagePullBackOff || f.reason() == v1alpha1.ReasonImageNotFound
	switch {
	case f.isRateLimited():
		return "Wait: the registry limits the rate of pulls, and the node tries again. " +
			"To avoid this, give {class} imagePullSecrets for an account with a higher limit, or use a mirror."
	case lacksImage && strings.Contains(f.summary(), `"sandbox.omnia/sandbox-`):
		return "This image of the installation is in no registry, and the node is new or has deleted it. " +
			"Load and pin it again, as docs/operate/install.md describes, or install from a registry."
	case lacksImage && f.settings().Snapshot != "":
		return "A snapshot can be restored only onto the image that it was taken from, even if its tag has moved. " +
			"Check that the registry still has that digest, and that the nodes can pull it. " +
			"Otherwise take a new snapshot."
	case f.reason() == v1alpha1.ReasonImagePullBackOff && f.settings().Image != "":
		return "The request chose this image. Check its name, and that the nodes can reach its registry. " +
			"A private image needs imagePullSecrets in {class}."
	}
	return ""
}

// isRateLimited also reads the pod's Events, because during a back-off the kubelet may leave out the registry's words.
func (f Facts) isRateLimited() bool {
	if f.reason() != v1alpha1.ReasonImagePullBackOff {
		return false
	}
	return lifecycle.PullIsRateLimited(f.summary() + " " + lifecycle.LastWarning(f.Events))
}
