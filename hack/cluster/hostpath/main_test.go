package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"
)

func TestProvision_FolderIsOpenToEveryUser_DeleteRemovesItAlone(t *testing.T) {
	p, reclaim := provisioner{t.TempDir()}, corev1.PersistentVolumeReclaimDelete
	volume, _, err := p.Provision(t.Context(), controller.ProvisionOptions{
		PVName: "pvc-42", PVC: &corev1.PersistentVolumeClaim{}, StorageClass: &storagev1.StorageClass{ReclaimPolicy: &reclaim},
	})
	if err != nil {
		t.Fatal(err)
	}
	folder := volume.Spec.HostPath.Path
	info, err := os.Stat(folder)
	if err != nil || info.Mode().Perm() != 0o777 {
		t.Errorf("folder: %v, %v", info, err)
	}
	volume.Spec.HostPath.Path = t.TempDir() // Whoever may write volumes can name any folder here.
	if err := p.Delete(t.Context(), volume); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(folder); !os.IsNotExist(err) {
		t.Errorf("the volume's folder: %v", err)
	}
	if _, err := os.Stat(volume.Spec.HostPath.Path); err != nil {
		t.Errorf("another folder: %v", err)
	}
}

func TestProvision_ForASelectedNode_StaysThereAndIsNotShared(t *testing.T) {
	p, reclaim := provisioner{t.TempDir()}, corev1.PersistentVolumeReclaimDelete
	options := controller.ProvisionOptions{
		PVName: "pvc-1", SelectedNodeName: "real-1",
		PVC: &corev1.PersistentVolumeClaim{}, StorageClass: &storagev1.StorageClass{ReclaimPolicy: &reclaim},
	}
	options.PVC.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	volume, _, err := p.Provision(t.Context(), options)
	require.NoError(t, err)
	require.Equal(t, []string{"real-1"}, volume.Spec.NodeAffinity.Required.NodeSelectorTerms[0].MatchExpressions[0].Values)

	options.PVC.Spec.AccessModes[0] = corev1.ReadWriteMany
	_, _, err = p.Provision(t.Context(), options)
	require.ErrorContains(t, err, "not ReadWriteMany")
}
