package nodes

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Only the second node's kubelet has userNamespaces.idsPerPod.
func TestIDsPerPod_LetsRootChangeAndUnpackFilesOfHighOwners(t *testing.T) {
	const reference = "sandbox.omnia/from-windows:dev"
	var content bytes.Buffer
	entries := tar.NewWriter(&content)
	require.NoError(t, entries.WriteHeader(&tar.Header{Name: "data", Mode: 0o644, Uid: 197609, Gid: 197609}))
	require.NoError(t, entries.Close())
	layer, archive := filepath.Join(t.TempDir(), "layer.tar"), filepath.Join(t.TempDir(), "image.tar")
	require.NoError(t, os.WriteFile(layer, content.Bytes(), 0o600))
	busybox := filepath.Join(cluster.Info.Dir, "images", "busybox.tar")
	require.NoError(t, image.WriteExtended(archive, reference, busybox, layer, image.Defaults{}))
	require.NoError(t, cluster.LoadArchive(t.Context(), archive))
	w := newWorld(t, func(class *framework.ClassWrapper, _ *framework.ToolRegistryWrapper) {
		class.With(func(spec *v1alpha1.SandboxClassSpec) {
			spec.Image = reference
			spec.FullRoot = true
			spec.Evaluations = true
			spec.Filesystem = nil
		})
	})
	w.allowFullRoot()

	const script = `chmod 600 /data; tar -c /data | tar -x -C /tmp; stat -c "%a %u" /tmp/data`
	assert.Contains(t, w.acquire(first, "few").mustCall(script), "644 65534")
	assert.Contains(t, w.acquire(second, "many").mustCall(script), "600 197609")
}
