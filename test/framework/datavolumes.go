package framework

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// DataFolder creates a PersistentVolumeClaim without labels, and returns its folder on this machine. That belongs to
// root, has the mode 0755, and holds a few files. Unlike the provisioner's volumes, it is of the kind local, to which the
// kubelet applies a pod's fsGroup.
func (c *Cluster) DataFolder(t testing.TB, namespace, claim string) string {
	t.Helper()
	folder := filepath.Join(t.TempDir(), claim)
	require.NoError(t, os.MkdirAll(filepath.Join(folder, "set"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "set", "train.csv"), []byte("1,2,3\n"), 0o644))
	private := filepath.Join(folder, "private")
	require.NoError(t, os.WriteFile(private, []byte("of another user"), 0o600))
	require.NoError(t, os.Chown(private, 1234, 5678))
	c.BindVolume(t, namespace, claim, corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: folder}})
	return folder
}

// BindVolume creates a ReadWriteOnce claim with a PersistentVolume that any node may use.
func (c *Cluster) BindVolume(t testing.TB, namespace, claim string, source corev1.PersistentVolumeSource) {
	t.Helper()
	size := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	modes := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	anyNode := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{
		{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpExists},
	}}
	volume := &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: namespace + "-" + claim},
		Spec: corev1.PersistentVolumeSpec{
			Capacity: size, AccessModes: modes, PersistentVolumeSource: source,
			ClaimRef: &corev1.ObjectReference{Namespace: namespace, Name: claim},
			NodeAffinity: &corev1.VolumeNodeAffinity{
				Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{anyNode}},
			},
		},
	}
	c.Create(t, volume, &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: claim},
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: modes, StorageClassName: new(""), VolumeName: volume.Name,
			Resources: corev1.VolumeResourceRequirements{Requests: size},
		},
	})
	t.Cleanup(func() { _ = c.Client.Delete(context.WithoutCancel(t.Context()), volume) }) // it goes after its claim
	_, err := c.Kubectl(t.Context(), "wait", "--namespace", namespace, "pvc", claim, "--for=jsonpath={.status.phase}=Bound")
	require.NoError(t, err)
}

// AllowVolume sets both labels that a data volume needs.
func (c *Cluster) AllowVolume(t testing.TB, namespace, claim string, access v1alpha1.MountAccess) {
	t.Helper()
	_, err := c.Kubectl(t.Context(), "label", "--overwrite", "namespace", namespace, v1alpha1.LabelVolumes+"=allowed")
	require.NoError(t, err)
	_, err = c.Kubectl(t.Context(), "label", "--overwrite", "--namespace", namespace, "pvc", claim,
		v1alpha1.LabelMount+"="+string(access))
	require.NoError(t, err)
}

// Fingerprint describes each file in a folder: its mode, owner, time and content.
func Fingerprint(t testing.TB, folder string) (lines []string) {
	t.Helper()
	require.NoError(t, filepath.Walk(folder, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		content, _ := os.ReadFile(path) // a folder has none
		owner := info.Sys().(*syscall.Stat_t)
		lines = append(lines, fmt.Sprintf("%s %s %d:%d %d %.4x",
			path[len(folder):], info.Mode(), owner.Uid, owner.Gid, info.ModTime().UnixNano(), sha256.Sum256(content)))
		return nil
	}))
	return lines
}
