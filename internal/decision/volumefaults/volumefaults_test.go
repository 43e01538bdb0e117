package volumefaults

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/volumecheck"
)

func factsOf(pod lifecycle.PodObserved) Facts {
	f := Facts{Pod: pod, Class: &v1alpha1.SandboxClassSpec{Volumes: []v1alpha1.DataVolume{
		{Name: "a", PersistentVolumeClaim: "a", MountPath: "/a"},
		{Name: "b", PersistentVolumeClaim: "b", MountPath: "/b"},
		{Name: "files", Image: "example.com/files"},
	}}}
	f.Claims.ByName = map[string]*corev1.PersistentVolumeClaim{
		"a": {Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "pv-1"}},
		"b": {Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "pv-12"}},
	}
	return f
}

func TestFailure(t *testing.T) {
	exit := func(cause volumecheck.Cause, index int) lifecycle.PodObserved {
		return lifecycle.PodObserved{ExitCode: int32((&volumecheck.Failure{Cause: cause, Index: index}).ExitCode())}
	}
	for want, pod := range map[string]lifecycle.PodObserved{
		"volume b is ReadWrite, but":                  exit(volumecheck.NotWritable, 1),
		"volume a cannot be at /a":                    exit(volumecheck.Linked, 0),
		"volume files is an image, which the cluster": exit(volumecheck.NotMounted, 2),
		"volume b is on a file system":                {StartError: "set MOUNT_ATTR_IDMAP on /volumes/kubernetes.io~nfs/pv-12: invalid"},
		"volume a is on a file system":                {StartError: "mount_setattr `/a`: Invalid argument"},
	} {
		assert.Contains(t, factsOf(pod).Failure().Message(), want)
	}
	for _, pod := range []lifecycle.PodObserved{{ExitCode: 137}, {ExitCode: 255}, exit(volumecheck.Linked, 3), {StartError: "no such file"}} {
		assert.Zero(t, factsOf(pod).Failure())
	}
}

func TestUnscheduled(t *testing.T) {
	assert.Zero(t, factsOf(lifecycle.PodObserved{Unschedulable: "1 Insufficient cpu"}).Unscheduled())
	f := factsOf(lifecycle.PodObserved{Unschedulable: "1 node(s) didn't match PersistentVolume's node affinity"})
	assert.Contains(t, f.Unscheduled().Message(), "volume a or b is tied to a node")
	f.Claims.ByName["b"].Spec.VolumeName = ""
	assert.Contains(t, f.Unscheduled().Message(), "volume b has no storage yet")
}

func TestUnmounted_GoesByTheNewestEvent(t *testing.T) {
	f := factsOf(lifecycle.PodObserved{})
	events := []corev1.Event{{Reason: "FailedAttachVolume", Message: `Multi-Attach error for volume "pv-12"`}}
	assert.Contains(t, f.Unmounted(events).Message(), "volume b is ReadWriteOnce, and in use on another node")
	assert.Zero(t, f.Unmounted(append(events, corev1.Event{Reason: "Pulling", LastTimestamp: metav1.Unix(1, 0)})))
}
