package datavolumes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

type mounts = []v1alpha1.VolumeMount

func class() *v1alpha1.SandboxClassSpec {
	return &v1alpha1.SandboxClassSpec{Volumes: []v1alpha1.DataVolume{
		{Name: "data", Image: "example.com/data", MountPath: "/data/", Access: "ReadOnly"},
		{Name: "cache", PersistentVolumeClaim: "cache", MountPath: "/cache", Access: "ReadWrite", Optional: true},
	}}
}

func TestMounted_NarrowsAndMoves_AndIsEqualForEqualMounts(t *testing.T) {
	got := func(asked mounts) mounts {
		return Mounts(&v1alpha1.SandboxClassSpec{Volumes: Mounted(class().Volumes, asked)})
	}
	data := v1alpha1.VolumeMount{Name: "data", MountPath: "/data", Access: "ReadOnly"}
	assert.Equal(t, mounts{data}, got(nil))
	assert.Equal(t, mounts{data}, got(mounts{{Name: "data", MountPath: "//data", Access: "ReadWrite"}}))
	assert.Equal(t, mounts{data, {Name: "cache", MountPath: "/cache", Access: "ReadWrite"}}, got(mounts{{Name: "cache"}}))
	narrowed := v1alpha1.VolumeMount{Name: "cache", MountPath: "/other", Access: "ReadOnly"}
	assert.Equal(t, mounts{data, narrowed}, got(mounts{narrowed, {Name: "data"}}))
}

func TestNotPermitted(t *testing.T) {
	assert.Empty(t, NotPermitted(class(), "c", mounts{{Name: "cache", MountPath: "/data"}, {Name: "data", MountPath: "/cache"}}))
	for want, asked := range map[string]v1alpha1.VolumeMount{
		"has no such volume (it has: data, cache)": {Name: "other"},
		"has it read-only":                         {Name: "data", Access: "ReadWrite"},
		"overlaps /data/cache":                     {Name: "cache", MountPath: "/data/cache"},
		"overlaps /.omnia":                         {Name: "data", MountPath: "/.omnia"},
	} {
		assert.Contains(t, NotPermitted(class(), "c", mounts{asked}), want)
	}
}

func TestRefusal(t *testing.T) {
	type claim = corev1.PersistentVolumeClaim
	refusal := func(name string, change func(*Claims, *claim)) string {
		stored := &claim{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{v1alpha1.LabelMount: "ReadWrite"}}}
		claims := Claims{
			Namespace: "n", NamespaceLabels: map[string]string{v1alpha1.LabelVolumes: "allowed"},
			ByName: map[string]*claim{name: stored},
		}
		change(&claims, stored)
		spec := class()
		spec.Volumes[1].PersistentVolumeClaim = name
		return claims.Refusal(spec)
	}
	assert.Empty(t, refusal("c", func(*Claims, *claim) {}))
	assert.Contains(t, refusal("workspace-n-content", func(*Claims, *claim) {}), "is the workspace volume")
	for want, change := range map[string]func(*Claims, *claim){
		"namespace n sandbox.omnia/volumes=allowed": func(c *Claims, _ *claim) { c.NamespaceLabels = nil },
		"c, which does not exist":                   func(c *Claims, _ *claim) { c.ByName = nil },
		"is being deleted":                          func(_ *Claims, c *claim) { c.DeletionTimestamp = &metav1.Time{} },
		"block device":                              func(_ *Claims, c *claim) { c.Spec.VolumeMode = new(corev1.PersistentVolumeBlock) },
		"pvc c -n n sandbox.omnia/mount=ReadWrite":  func(_ *Claims, c *claim) { c.Labels[v1alpha1.LabelMount] = "ReadOnly" },
		"lacks the label":                           func(_ *Claims, c *claim) { c.Labels[v1alpha1.LabelMount] = "true" },
	} {
		assert.Contains(t, refusal("c", change), want)
	}
}
