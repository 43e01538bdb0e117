package store

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/server/storeguard"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// The sandboxes are on fake nodes, so the test writes their files. The pod that removes them is real.
func TestStore_Emptied_FilesWithoutARecordStay(t *testing.T) {
	w := newWorld(t, attentive(t))
	require.NoError(t, w.LoadSampleImages(t.Context()))
	owner := framework.MakeWorkspace(w.namespace)
	w.CreateWorkspace(t, owner)
	volume, err := w.VolumeOf(t.Context(), owner)
	require.NoError(t, err)
	class, files := framework.MakeClass("files").OnFakeNodes().Workspace(), map[string]string{"a": "hello"}
	w.Create(t, class.In(w.namespace), framework.MakeRuntime("writer", w.namespace).ToolRegistry("files").Obj(),
		framework.MakeToolRegistry("files", w.namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "files").SessionWorkspace().Obj())
	work := func(session string) (claim string) {
		got, err := w.Caller(w.namespace).Acquire(t.Context(), framework.MakeAcquire("writer", session, handle).Spec)
		require.NoError(t, err)
		require.NoError(t, volume.Write(mounts.SessionPath(got.Name), files))
		return got.Name
	}
	lost := work("lost")

	w.put(nil)
	w.end(storeguard.ReasonEmpty)
	w.start(accept)
	w.Create(t, class.In(w.namespace))
	ended := work("ended")
	_, err = w.Kubectl(t.Context(), "--namespace", w.namespace, "delete", "sandboxclaims.sandbox.omnia,workspacedirectories", ended,
		"--timeout", framework.PodTimeout.String())
	require.NoError(t, err)

	assert.NoDirExists(t, volume.Path(mounts.SessionPath(ended)))
	left, err := volume.Read(mounts.SessionPath(lost))
	require.NoError(t, err)
	assert.Equal(t, files, left)
}
