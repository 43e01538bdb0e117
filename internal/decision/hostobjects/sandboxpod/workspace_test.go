package sandboxpod

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// podWith is the pod of a sandbox with a tool server and this directory.
func podWith(workspace v1alpha1.SandboxWorkspace) *corev1.Pod {
	s := fixture.BoxOf(fixture.Plain())
	workspace.ClaimName, workspace.Content = "workspace-my-agents-content", "team/my-agents"
	s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}
	s.Spec.Class.ToolServer, s.Spec.ToolsImage, s.Spec.Workspace = &v1alpha1.ToolServer{}, "tools:1", &workspace
	return newPod(s)
}

func volumeOf(storage omniav1alpha1.WorkspaceStorage, defaultClass string) (*corev1.PersistentVolumeClaim, error) {
	return workspacepod.Volume(&omniav1alpha1.Workspace{ObjectMeta: metav1.ObjectMeta{Name: "team"}, Spec: omniav1alpha1.WorkspaceSpec{
		Namespace: omniav1alpha1.WorkspaceNamespace{Name: "my-agents"}, Storage: &storage,
	}}, defaultClass)
}

func TestGolden_Workspace(t *testing.T) {
	volume, err := volumeOf(omniav1alpha1.WorkspaceStorage{}, "")
	require.NoError(t, err)
	assertGolden(t, "workspace-volume", volume)
	volume.UID = "0b9f6b1e-0000-4000-8000-000000000005"
	assertGolden(t, "workspace-networkpolicy", workspacepod.Policy(volume, "sandbox-system"))
	job := workspacepod.Job{Command: task.CommandRemove, Task: task.Remove{Paths: []string{"sandboxes/a", "sessions/b"}}, For: []types.UID{"a", "b"}}
	for name, pod := range map[string]*corev1.Pod{
		"workspace-sandbox-pod": podWith(v1alpha1.SandboxWorkspace{Role: "scratch", CopyFrom: "projects/shop", MaxFiles: 10, MaxBytes: 1000}),
		"workspace-pod":         workspacepod.Pod(volume, "tools:1", job),
	} {
		t.Run(name, func(t *testing.T) {
			assertGolden(t, name, pod)
			assertRestricted(t, &pod.Spec)
			assert.Equal(t, name == "workspace-pod", workspacepod.IsWorkspacePod(pod))
		})
	}
}

// assertRestricted checks what the Pod Security level restricted demands, which an update of a golden file must not give up.
func assertRestricted(t *testing.T, pod *corev1.PodSpec) {
	t.Helper()
	assert.False(t, pod.HostNetwork || pod.HostPID || pod.HostIPC)
	assert.True(t, *pod.SecurityContext.RunAsNonRoot || !ptr.Deref(pod.HostUsers, true))
	assert.Equal(t, corev1.SeccompProfileTypeRuntimeDefault, pod.SecurityContext.SeccompProfile.Type)
	for _, volume := range pod.Volumes {
		assert.True(t, volume.EmptyDir != nil || volume.PersistentVolumeClaim != nil || volume.Projected != nil ||
			volume.DownwardAPI != nil || volume.Image != nil, volume.Name)
	}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		assert.False(t, *c.SecurityContext.AllowPrivilegeEscalation || ptr.Deref(c.SecurityContext.Privileged, false), c.Name)
		assert.Equal(t, &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}, c.SecurityContext.Capabilities, c.Name)
	}
}

// The kubelet expands variables in arguments, and not in a subPath. prepare must check the very directory that is mounted.
func TestPod_AProjectWithDollarsInItsID_IsPreparedAndMountedAsWritten(t *testing.T) {
	spec := podWith(v1alpha1.SandboxWorkspace{Role: "project", Path: "arena/$(HOME)$$", MustExist: true, ReadOnly: true}).Spec
	assert.Contains(t, spec.InitContainers[0].Args, `--task={"content":"team/my-agents","path":"arena/$$(HOME)$$$$","mustExist":true}`)
	assert.Contains(t, spec.Containers[0].VolumeMounts, corev1.VolumeMount{
		Name: v1alpha1.WorkspaceVolumeName, MountPath: "/workspace", SubPath: "team/my-agents/arena/$(HOME)$$", ReadOnly: true,
	})
	assert.Equal(t, corev1.RestartPolicyNever, spec.RestartPolicy)
}

func TestWorkspaceVolume_TheWorkspaceSetsIt(t *testing.T) {
	volume, err := volumeOf(omniav1alpha1.WorkspaceStorage{Size: "1Gi", AccessModes: []string{"ReadWriteOnce"}, StorageClass: "disk"}, "nfs")
	require.NoError(t, err)
	assert.Equal(t, "1Gi", volume.Spec.Resources.Requests.Storage().String())
	assert.Equal(t, []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, volume.Spec.AccessModes)
	assert.Equal(t, ptr.To("disk"), volume.Spec.StorageClassName)
	_, err = volumeOf(omniav1alpha1.WorkspaceStorage{Size: "large"}, "")
	require.EqualError(t, err, `spec.storage.size of Workspace team is "large", which must be a quantity, such as 512Mi or 2Gi`)
}

func TestAnswerOf(t *testing.T) {
	exited := func(container, message string) corev1.PodStatus {
		state := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Message: message}}
		return corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: container, State: state}}}
	}
	for name, tt := range map[string]struct {
		status corev1.PodStatus
		answer *task.Answer
		ended  bool
	}{
		"it answered":                  {exited("promote", `{"added":1}`), &task.Answer{Added: 1}, true},
		"it was killed as it answered": {exited("promote", `{"add`), nil, true},
		"it was evicted":               {corev1.PodStatus{Phase: corev1.PodFailed}, nil, true},
		"an injected container ended":  {exited("proxy", "{}"), nil, false},
	} {
		answer, ended := podstate.AnswerOf(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "sandbox-workspace-promote"}, Status: tt.status})
		assert.Equal(t, tt.answer, answer, name)
		assert.Equal(t, tt.ended, ended, name)
	}
}
