package nodes

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func newDataWorld(t *testing.T) *world {
	return newWorld(t, func(class *framework.ClassWrapper, _ *framework.ToolRegistryWrapper) {
		class.With(func(spec *v1alpha1.SandboxClassSpec) {
			spec.Volumes = []v1alpha1.DataVolume{{Name: "data", PersistentVolumeClaim: "disk", MountPath: "/data"}}
		})
	})
}

// awaitVolume asks for a sandbox, and returns its message once that has these words.
func (w *world) awaitVolume(name, words string) string {
	w.t.Helper()
	request := framework.MakeAcquire(runtimeName, name, name+"/default")
	request.Spec.WaitSeconds = new(int32(1))
	status := framework.Eventually(w.t, framework.PodTimeout, "the caller is told "+words,
		func(ctx context.Context) (v1alpha1.SandboxAcquireStatus, error) {
			claims := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace)
			answer, err := claims.Acquire(ctx, v1alpha1.AnyClaim, request, metav1.CreateOptions{})
			return answer.Status, err
		}, func(status v1alpha1.SandboxAcquireStatus) bool { return strings.Contains(status.Message, words) })
	assert.Equal(w.t, v1alpha1.ReasonWaitingForVolume, status.Reason)
	return status.Message
}

// The test acts as the attacher of a CSI driver. No node has the driver, so the first sandbox never mounts the disk.
func TestDataVolume_InUseOnAnotherNode_ReachesTheCallerByName(t *testing.T) {
	t.Parallel()
	w := newDataWorld(t)
	disk := &corev1.CSIPersistentVolumeSource{Driver: "disk.example.com", VolumeHandle: w.namespace}
	w.BindVolume(t, w.namespace, "disk", corev1.PersistentVolumeSource{CSI: disk})
	w.AllowVolume(t, w.namespace, "disk", v1alpha1.MountReadOnly)
	request := framework.MakeAcquire(runtimeName, first, first+"/default")
	request.Spec.WaitSeconds = new(int32(0))
	_, err := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).Acquire(t.Context(), v1alpha1.AnyClaim, request, metav1.CreateOptions{})
	require.NoError(t, err)
	attachments := `--output=jsonpath={.items[?(@.spec.source.persistentVolumeName=="` + w.namespace + `-disk")].metadata.name}`
	attachment := framework.Eventually(t, framework.PodTimeout, "the disk is to be attached", func(ctx context.Context) (string, error) {
		return w.Kubectl(ctx, "get", "volumeattachments", attachments)
	}, func(name string) bool { return name != "" })
	w.kubectl("patch", "volumeattachment", attachment, "--subresource=status", "--type=merge", `--patch={"status": {"attached": true}}`)

	t.Log(w.awaitVolume(second, "volume data is ReadWriteOnce, and in use on another node"))
	t.Log(w.awaitVolume(first, "volume data cannot be mounted"))
}

func TestDataVolume_OfOneNode_DrawsItsSandboxesThere(t *testing.T) {
	t.Parallel()
	w := newDataWorld(t)
	w.DataFolder(t, w.namespace, "disk") // it could move to either node
	w.AllowVolume(t, w.namespace, "disk", v1alpha1.MountReadOnly)
	w.acquire(second, "holder")
	for _, session := range []string{"a", "b", "c"} {
		s := w.acquire(anywhere, session)
		assert.Equal(t, second, s.pod().Spec.NodeName)
		assert.Equal(t, "1,2,3", s.run("cat /data/set/train.csv"))
	}
}

func TestDataVolume_TiedToAnotherNode_ReachesTheCallerByName(t *testing.T) {
	t.Parallel()
	w := newDataWorld(t)
	claim, err := workspacepod.Volume(framework.MakeWorkspace(w.namespace), info.LocalStorageClass)
	require.NoError(t, err)
	claim.Name = "disk"
	claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	w.Create(t, claim)
	w.AllowVolume(t, w.namespace, "disk", v1alpha1.MountReadOnly)
	w.acquire(first, "holder")
	t.Log(w.awaitVolume(second, "volume data is tied to a node"))
}
