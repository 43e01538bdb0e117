package setuptest

import (
	"slices"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

// Where the Workspace's content lies on its volume, and a project in it.
const (
	Content = "team/" + Namespace
	Project = "projects/shop"
)

// Workspace owns the namespace, and has its storage enabled.
func Workspace() *omniav1alpha1.Workspace {
	return &omniav1alpha1.Workspace{
		ObjectMeta: metav1.ObjectMeta{Name: "team"},
		Spec:       omniav1alpha1.WorkspaceSpec{Namespace: omniav1alpha1.WorkspaceNamespace{Name: Namespace}, Storage: &omniav1alpha1.WorkspaceStorage{}},
	}
}

// Volume is the namespace's workspace volume: a bound disk that one node holds.
func Volume() *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: workspacerules.VolumeName(Namespace)},
		Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: "disk", AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}},
	}
}

// Record is the record of a claim that has mounted its session's directory.
func Record(claim string) *v1alpha1.WorkspaceDirectory {
	return &v1alpha1.WorkspaceDirectory{
		ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: claim, Finalizers: []string{v1alpha1.FinalizerFiles}},
		Spec: v1alpha1.WorkspaceDirectorySpec{
			AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: RuntimeName}, SessionID: "session-of-" + claim, SessionPath: "sessions/" + claim,
		},
	}
}

// Acquired marks a claim as written by acquire.
func Acquired(claim *v1alpha1.SandboxClaim) {
	claim.Status.Conditions = append(claim.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator,
	})
}

// Mount gives a Sandbox a directory of the Volume. Without a path it is the Sandbox's own, which begins as a copy of the Project.
func Mount(s *v1alpha1.Sandbox, role, path string) {
	s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}
	s.Spec.Workspace = &v1alpha1.SandboxWorkspace{
		WorkspaceVolume: v1alpha1.WorkspaceVolume{ClaimName: Volume().Name, Content: Content}, Role: role, Path: path,
	}
	if path == "" {
		s.Finalizers = append(s.Finalizers, v1alpha1.FinalizerFiles)
		s.Spec.Workspace.CopyFrom, s.Spec.Workspace.MaxFiles, s.Spec.Workspace.MaxBytes = Project, 100, 1<<20
	}
}

// EndSandbox deletes a Sandbox, and removes the finalizer that waits for its pod.
func (w *World) EndSandbox(name string) {
	w.Helper()
	Update(w, name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
		s.Finalizers = slices.DeleteFunc(s.Finalizers, func(finalizer string) bool { return finalizer == v1alpha1.FinalizerHost })
	})
	w.Delete(name, &v1alpha1.Sandbox{})
}

// Versions lists the ProjectVersions by name.
func (w *World) Versions() []v1alpha1.ProjectVersion {
	w.Helper()
	var all v1alpha1.ProjectVersionList
	require.NoError(w, w.own.List(w.Context(), &all))
	return all.Items
}
