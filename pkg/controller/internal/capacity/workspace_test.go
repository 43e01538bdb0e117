package capacity

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const createVolume = "create PersistentVolumeClaim"

// withWorkspace gives the class a workspace, and the server the right to create volumes.
func (w *world) withWorkspace(objects ...client.Object) *world {
	w.Helper()
	class := setuptest.Class()
	class.Spec.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}
	class.Spec.Mounts = []v1alpha1.ClassMount{{Role: v1alpha1.MountRoleScratch}, {Role: "project"}}
	require.NoError(w, w.Own.Patch(w.Context(), class, client.MergeFrom(setuptest.Class())))
	w.r.Workspaces = setup.Workspaces{Provision: true, StorageClass: "nfs"}
	w.Create(objects...)
	return w
}

func (w *world) settle() { w.Helper(); w.Settle(w.r, setuptest.RuntimeName) }

func TestPass_TheVolumeIsRefused_ClaimsWait_AndGetTheirDirectoriesLater(t *testing.T) {
	w := newWorld(t, setuptest.Claim("a")).withWorkspace(setuptest.Workspace())
	w.Fails[createVolume] = errors.New("exceeded quota")
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Equal(t, setup.Recheck, after)
	assert.Regexp(t, "Warning WaitingForStorage .*exceeded quota", w.Recorded()[0])
	woken := setup.Named(setuptest.Namespace, setuptest.RuntimeName)
	assert.Equal(t, woken, w.r.onVolume(t.Context(), setuptest.Volume()))
	assert.Equal(t, woken, w.r.ofWorkspace(t.Context(), setuptest.Workspace()))

	clear(w.Fails)
	w.settle()
	s := w.sandboxes()[0]
	assert.Equal(t, "team/agents/sandboxes/"+s.Name, w.status("a").VolumeSubPath)
	assert.Contains(t, s.Finalizers, v1alpha1.FinalizerFiles)
}

func TestPass_NoStorage_TheClaimFailsOnlyIfThatIsCertain(t *testing.T) {
	w := newWorld(t, setuptest.Claim("a")).withWorkspace()
	w.Fails["read WorkspaceList"] = assert.AnError
	did, _, err := w.pass()
	require.ErrorIs(t, err, assert.AnError)
	assert.NotContains(t, did, writeClaim)
	clear(w.Fails)
	w.settle()
	assert.Equal(t, v1alpha1.ReasonNoWorkspaceStorage, w.reason("a"))
}

func TestPool_WithAWorkspace_WaitsForTheVolume_AndThenServesClaims(t *testing.T) {
	w := newPoolWorld(t, 1).withWorkspace(setuptest.Workspace())
	w.Fails[createVolume] = assert.AnError
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Positive(t, after)
	assert.Equal(t, v1alpha1.ReasonWaitingForStorage, w.poolReason())

	clear(w.Fails)
	w.full()
	free, claim := w.sandboxes()[0], setuptest.Claim("a")
	assert.Contains(t, free.Finalizers, v1alpha1.FinalizerFiles)
	claim.Spec.Handle = "shell/default"
	w.Create(claim)
	w.settle()
	assert.Equal(t, v1alpha1.PhaseBound, w.status("a").Phase)
	assert.Equal(t, "team/agents/sandboxes/"+free.Name, w.status("a").VolumeSubPath)
}

func TestPass_ASandboxHasEnded_TheNextGetsItsPlaceAndAnotherDirectory(t *testing.T) {
	w := newWorld(t, setuptest.Claim("a")).withWorkspace(setuptest.Volume())
	w.changeRuntime(func(s *omniav1alpha1.AgentRuntimeSandbox) { s.MaxConcurrent = ptr.To[int32](1) })
	w.settle()
	var earlier []string
	for _, statusWrite := range []error{nil, assert.AnError, nil} {
		before, after := &v1alpha1.Sandbox{}, &v1alpha1.Sandbox{}
		require.True(t, w.Read(w.status("a").SandboxName, before))
		earlier = append(earlier, w.status("a").VolumeSubPath)
		w.EndSandbox(before.Name)
		require.True(t, w.Read(before.Name, after))
		assert.True(t, affectsCapacity().Update(event.TypedUpdateEvent[*v1alpha1.Sandbox]{ObjectOld: before, ObjectNew: after}))

		w.Fails[writeClaim] = statusWrite
		_, _, err := w.pass()
		require.ErrorIs(t, err, statusWrite)
		clear(w.Fails)
		w.r = &Reconciler{Clusters: w.r.Clusters}
		w.settle()
		assert.NotContains(t, earlier, w.status("a").VolumeSubPath)
		assert.Len(t, w.sandboxes(), len(earlier)+1)
	}
}

func TestPass_ADirectoryInsideThatOfAnotherRuntime_IsRefused(t *testing.T) {
	mounting := func(name, path string) *v1alpha1.SandboxClaim {
		claim := setuptest.Claim(name)
		claim.Spec.Mounts = []v1alpha1.SandboxMount{{Role: "project", Path: path}}
		setuptest.Acquired(claim)
		return claim
	}
	other := mounting("other", "arena/shop")
	other.Spec.AgentRuntimeRef.Name = "another"
	w := newWorld(t, other, mounting("inside", "arena/shop/a"), mounting("beside", "arena/shop2")).withWorkspace(setuptest.Volume())
	w.settle()
	assert.Equal(t, v1alpha1.ReasonInvalidMount, w.reason("inside"))
	assert.Equal(t, "arena/shop2", w.status("beside").VolumeSubPath)
	assert.NotContains(t, w.sandboxes()[0].Finalizers, v1alpha1.FinalizerFiles)
}
