package lookup

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestEnsure(t *testing.T) {
	const create = "create PersistentVolumeClaim"
	name := setuptest.Volume().Name
	for situation, tt := range map[string]struct {
		before func(*setuptest.World)
		exists bool
		says   string // empty: the volume can be used
	}{
		"missing: created":                       {func(*setuptest.World) {}, true, ""},
		"the cache lacks the Workspace: created": {func(w *setuptest.World) { w.Lags["Workspace team"] = nil }, true, ""},
		"the cache lacks it: found":              {func(w *setuptest.World) { w.Create(setuptest.Volume()); w.Lags["PersistentVolumeClaim "+name] = nil }, true, ""},
		"no StorageClass: created, and awaited":  {func(w *setuptest.World) { w.Workspaces.StorageClass = "" }, true, "has no StorageClass"},
		"provisioning is off: none":              {func(w *setuptest.World) { w.Workspaces.Provision = false }, false, "--provision-workspace-volumes"},
		"refused: awaited":                       {func(w *setuptest.World) { w.Fails[create] = errors.New("exceeded quota") }, false, "cannot be created: exceeded quota"},
		"another creates it first: awaited": {func(w *setuptest.World) {
			w.Before[create] = func(client.Object) { w.Create(setuptest.Volume()) }
		}, true, "is being created"},
	} {
		t.Run(situation, func(t *testing.T) {
			w := setuptest.New(t, setuptest.Workspace())
			w.Workspaces = setup.Workspaces{Provision: true, StorageClass: "nfs"}
			tt.before(w)
			storage, err := EnsureVolume(t.Context(), w.Clusters, setuptest.Namespace)
			require.NoError(t, err)
			assert.Equal(t, tt.says == "", storage.Volume != nil)
			assert.Contains(t, storage.Verdict.Message, tt.says)
			assert.Equal(t, tt.exists, w.Read(name, &corev1.PersistentVolumeClaim{}))
		})
	}
}
