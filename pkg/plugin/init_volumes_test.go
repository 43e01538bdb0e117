package plugin

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestInit_VolumesAndGPUs_FollowTheFlags(t *testing.T) {
	class := printedClass(t, "--volume data --volume cache:/var/cache/a=b:rw:optional --image-volume m:/m=example.com/m:1 "+
		"--max-gpus 2 --gpu-resource amd.com/gpu").Spec
	assertYAML(t, `[
		{name: data, persistentVolumeClaim: data, mountPath: /mnt/data, access: ReadOnly},
		{name: cache, persistentVolumeClaim: cache, mountPath: /var/cache/a=b, access: ReadWrite, optional: true},
		{name: m, image: "example.com/m:1", mountPath: /m, access: ReadOnly}]`, class.Volumes)
	assertYAML(t, "{resource: amd.com/gpu, max: 2}", class.GPUs)
}

func TestInit_VolumesAndGPUs_RefusesBadFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--volume Data":                     "lower-case letters",
		"--volume data:relative":            "an absolute path",
		"--volume a --volume a":             "names a twice",
		"--volume a:/work/a":                "overlaps /work",
		"--volume a:rw --work":              "beside filesystem.workspace",
		"--volume workspace-agents-content": "the workspace volume",
		"--image-volume a":                  "add the image",
		"--image-volume a:rw=example.com/a": "always read-only",
		"--max-gpus 65":                     "from 0 to 64",
		"--gpu-resource amd.com/gpu":        "needs --max-gpus",
		"--max-gpus 1 --gpu-resource gpu":   "must be an extended resource",
	} {
		code, said := emptyWorld(t).run("init " + flags)
		assert.NotZero(t, code, flags)
		assert.Contains(t, said, want, flags)
	}
}

func TestInit_Volume_NeitherPrintsAnExistingClaimNorChangesItsLabel(t *testing.T) {
	w := emptyWorld(t)
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: named("data")}
	claim.Labels = labelSet{v1alpha1.LabelMount: "ReadOnly"}
	w.others = append(w.others, claim)
	_, said := w.run("init --volume data:rw")
	assert.NotContains(t, said, "kind: PersistentVolumeClaim")
	assert.Contains(t, said, "kubectl label --overwrite pvc data -n agents sandbox.omnia/mount=ReadWrite")
	assert.Contains(t, said, "kubectl label --overwrite namespace agents sandbox.omnia/volumes=allowed")
	assert.Empty(t, w.namespaceLabels())

	w.run("init --volume data:rw --apply")
	assert.Equal(t, labelSet{v1alpha1.LabelVolumes: "allowed"}, w.namespaceLabels())
	require.NoError(t, w.objects.Get(t.Context(), client.ObjectKeyFromObject(claim), claim))
	assert.Equal(t, "ReadOnly", claim.Labels[v1alpha1.LabelMount])
}
