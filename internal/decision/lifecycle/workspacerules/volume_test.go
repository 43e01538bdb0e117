package workspacerules

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

func TestStorageOf(t *testing.T) {
	const waits, never = v1alpha1.ReasonWaitingForStorage, v1alpha1.ReasonNoWorkspaceStorage
	tests := map[string]struct {
		change func(*StorageFacts)
		reason string
		says   string // or, without a reason, where the content lies
	}{
		"not bound yet: used":             {func(*StorageFacts) {}, "", "team/agents"},
		"scoped: at the root":             {func(f *StorageFacts) { f.Scoped = true }, "", ""},
		"no Workspace: at the root":       {func(f *StorageFacts) { f.Workspaces.Items = nil }, "", ""},
		"bound without a class: used":     {func(f *StorageFacts) { f.Claim.Spec.StorageClassName, f.Claim.Spec.VolumeName = nil, "a" }, "", "team/agents"},
		"no class: awaited":               {func(f *StorageFacts) { f.Claim.Spec.StorageClassName = nil }, waits, "give the cluster a default one"},
		"being deleted: awaited":          {func(f *StorageFacts) { f.Claim.DeletionTimestamp = &metav1.Time{} }, waits, "is being deleted"},
		"two Workspaces: awaited":         {func(f *StorageFacts) { f.Workspaces.Items = slices.Repeat(f.Workspaces.Items, 2) }, waits, "only one"},
		"missing: created":                {func(f *StorageFacts) { f.Claim = nil }, waits, "is being created"},
		"missing, no Workspace: never":    {func(f *StorageFacts) { f.Claim, f.Workspaces.Items = nil, nil }, never, "Create one with spec.storage"},
		"missing, no provisioning: never": {func(f *StorageFacts) { f.Claim, f.Provision = nil, false }, never, "--provision-workspace-volumes"},
		"missing, storage disabled: never": {func(f *StorageFacts) {
			f.Claim, f.Workspaces.Items[0].Spec.Storage.Enabled = nil, ptr.To(false)
		}, never, "Set its spec.storage.enabled to true, or create the PersistentVolumeClaim workspace-agents-content there"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			facts := StorageFacts{Namespace: "agents", Provision: true, Claim: &corev1.PersistentVolumeClaim{}}
			facts.Claim.Spec.StorageClassName, facts.Claim.Spec.AccessModes = ptr.To("nfs"), []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}
			facts.Workspaces.Items = []omniav1alpha1.Workspace{{ObjectMeta: metav1.ObjectMeta{Name: "team"}, Spec: omniav1alpha1.WorkspaceSpec{
				Namespace: omniav1alpha1.WorkspaceNamespace{Name: "agents"}, Storage: &omniav1alpha1.WorkspaceStorage{},
			}}}
			tt.change(&facts)
			got := StorageOf(facts)
			assert.Equal(t, tt.reason, got.Verdict.Reason)
			assert.Equal(t, tt.reason == never, lifecycle.Terminal(got.Verdict.Phase))
			assert.Equal(t, tt.says == "is being created", got.CreateFor != nil)
			if tt.reason == "" {
				assert.Equal(t, &v1alpha1.WorkspaceVolume{ClaimName: "workspace-agents-content", Content: tt.says, Shared: true}, got.Volume)
			} else if assert.Nil(t, got.Volume) {
				assert.Contains(t, got.Verdict.Message, tt.says)
			}
		})
	}
}
