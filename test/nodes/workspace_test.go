package nodes

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const project = "projects/site"

type storage struct {
	class string
	mode  corev1.PersistentVolumeAccessMode
}

var (
	// localDisk stays on the node of its first pod.
	localDisk = storage{info.LocalStorageClass, corev1.ReadWriteOnce}
	// movableDisk has no node affinity, like a cloud's block disk within its zone. Nothing attaches or detaches it.
	movableDisk = storage{mode: corev1.ReadWriteOnce}
	share       = storage{mode: corev1.ReadWriteMany}
)

// newStorageWorld returns a world whose sandboxes work on copies of the project.
func newStorageWorld(t *testing.T, on storage, options ...option) *world {
	t.Helper()
	w := newWorld(t, append(options, func(class *framework.ClassWrapper, registry *framework.ToolRegistryWrapper) {
		class.Workspace()
		registry.TargetPath(project)
	})...)
	workspace := framework.MakeWorkspace(w.namespace)
	workspace.Spec.Storage.StorageClass = on.class
	workspace.Spec.Storage.AccessModes = []string{string(on.mode)}
	w.CreateWorkspace(t, workspace)
	return w
}

func (w *world) volume() framework.Volume {
	w.t.Helper()
	volume, err := w.VolumeOf(w.t.Context(), framework.MakeWorkspace(w.namespace))
	require.NoError(w.t, err)
	return volume
}

func (w *world) projectHas(want map[string]string) {
	w.t.Helper()
	files, err := w.volume().Read(project)
	require.NoError(w.t, err)
	assert.Equal(w.t, want, files)
}

func (s *sandbox) promote() {
	s.t.Helper()
	status, err := s.Sync(s.t.Context(), v1alpha1.PromotionOptions{})
	require.NoError(s.t, err)
	require.Equal(s.t, v1alpha1.ReasonPromoted, status.Reason)
}

// release releases the sandbox, and returns a function that waits until it has gone with its directory.
func (s *sandbox) release() (awaitRemoval func()) {
	s.t.Helper()
	claim := s.await(func(c *v1alpha1.SandboxClaim) bool { return c.Status.VolumeSubPath != "" })
	folder := filepath.Join(s.volume().Root, claim.Status.VolumeSubPath)
	require.DirExists(s.t, folder)
	object, err := s.SandboxOf(s.t.Context(), s.namespace, s.UID)
	require.NoError(s.t, err)
	require.NoError(s.t, s.Release(s.t.Context()))
	return func() {
		s.t.Helper()
		s.Gone(s.t, claim)
		s.Gone(s.t, object)
		assert.NoDirExists(s.t, folder)
	}
}

func TestWorkspace_ReadWriteOnce_SandboxesPromotionAndRemovalFollowTheDisk(t *testing.T) {
	t.Parallel()
	for here, there := range map[string]string{first: second, second: first} {
		t.Run("a disk on "+here, func(t *testing.T) {
			t.Parallel()
			w := newStorageWorld(t, localDisk)
			one := w.acquire(here, "one")
			one.run("printf one >/workspace/one")
			one.promote()
			two := w.acquire(anywhere, "two")
			assert.Equal(t, here, two.pod().Spec.NodeName)
			assert.Equal(t, "one", two.run("printf two >/workspace/two; cat /workspace/one"))

			elsewhere := framework.MakeClaim("elsewhere", w.namespace, runtimeName, w.namespace+"-"+there).Obj()
			w.Create(t, elsewhere)
			assert.Contains(t, framework.Message(w.Claim(t, w.namespace, elsewhere.Name, unschedulable)), "the workspace volume is")

			for _, awaitRemoval := range []func(){one.release(), two.release()} {
				awaitRemoval()
			}
			w.projectHas(map[string]string{"one": "one", "two": "two"})
		})
	}
}

func TestWorkspace_ReadWriteMany_SandboxesOnBothNodesPromoteIntoOneProject(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, share)
	one, two := w.acquire(first, "one"), w.acquire(second, "two")
	one.run("printf one >/workspace/one")
	two.run("printf two >/workspace/two")
	for _, awaitRemoval := range []func(){one.release(), two.release()} {
		awaitRemoval()
	}
	w.projectHas(map[string]string{"one": "one", "two": "two"})
}

func TestWorkspace_ReadWriteManyOnALocalDisk_TheClaimQuotesTheProvisioner(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{info.LocalStorageClass, corev1.ReadWriteMany})
	w.Create(t, framework.MakeClaim("shared", w.namespace, runtimeName, w.namespace+"-"+anywhere).Obj())
	claim := w.Claim(t, w.namespace, "shared", func(claim *v1alpha1.SandboxClaim) bool {
		return strings.Contains(framework.Message(claim), "only supports ReadWriteOnce")
	})
	assert.Equal(t, v1alpha1.ReasonWaitingForStorage, framework.Reason(claim))
	assert.Contains(t, framework.Message(claim), "accessModes")
}
