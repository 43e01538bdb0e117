package install

import (
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func (p person) busyboxArchive() string { return filepath.Join(p.Info.Dir, "images", "busybox.tar") }

func (e evaluator) restoresByDigest() {
	const pooled = `kubectl get sbx -n $NS --field-selector spec.claimRef.name=,status.phase=Ready \
		-o jsonpath={..status.podName}`
	imageOf := func(pod string) string {
		return e.does("kubectl get pod -n $NS $1 -o jsonpath={.status.containerStatuses[0].imageID}", pod)
	}
	// restores returns the pod of a new sandbox from the snapshot.
	restores := func() string {
		lines := strings.Fields(e.runsPython(`sandbox = Sandbox.create("my-agent", snapshot="base")
print(sandbox.commands.run("cat file; hostname").stdout)`))
		require.Len(e.t, lines, 2)
		assert.Equal(e.t, "kept", lines[0])
		return lines[1]
	}
	tag := e.registry.push(e.busyboxArchive(), "tasks/moving")
	e.inits("--snapshots --image " + tag)
	e.patchesClass("spec: {imagePullPolicy: Always}")
	source := e.keeps()
	e.does("kubectl sandbox snapshot -n $NS $1 base", source)
	earlier := imageOf(e.podOfClaim(source).Name)

	e.registry.pushAs(e.busyboxArchive(), tag)
	assert.Equal(e.t, earlier, imageOf(restores()), "without a pool")

	e.does(`kubectl apply -n $NS -f - <<<'{apiVersion: sandbox.omnia/v1alpha1, kind: SandboxPool,
		metadata: {name: shell}, spec: {agentRuntimeRef: {name: my-agent}, sandbox: shell, replicas: 1}}'`)
	require.NotEqual(e.t, earlier, imageOf(e.sees("my-agent", pooled)), "the pool has the new image")
	assert.Equal(e.t, earlier, imageOf(restores()), "with a pool")

	digest, err := name.NewDigest(earlier)
	require.NoError(e.t, err)
	require.NoError(e.t, remote.Delete(digest))
	refusal := e.fails("kubectl sandbox run -n $NS --snapshot base -- true")
	assert.Regexp(e.t, "(?m)^error: .*"+digest.DigestStr()+".*not found", refusal)
}

// losesALocalImage replaces an image that no registry has, so its digest is of no use.
func (e evaluator) losesALocalImage() {
	tag, err := name.NewTag("sandbox.omnia/replaced:" + e.namespace)
	require.NoError(e.t, err)
	loadsAnother := func() {
		file := filepath.Join(e.t.TempDir(), "image.tar")
		require.NoError(e.t, tarball.WriteToFile(file, tag, e.withNewID(e.busyboxArchive())))
		e.does(`go -C "$ROOT" run ./hack/cluster load "$1"`, file)
	}
	loadsAnother()
	e.inits("--snapshots --image " + tag.String())
	e.does("kubectl sandbox snapshot -n $NS $1 base", e.keeps())

	loadsAnother()
	refusal := e.fails("kubectl sandbox run -n $NS --snapshot base -- true")
	assert.Regexp(e.t, "(?m)^error: .*it needs the image .*, but "+tag.String()+" is now ", refusal)
}

// forksAnImagesVolume has an image with a Dockerfile's VOLUME, which the container runtime mounts by itself.
func (e evaluator) forksAnImagesVolume() {
	image := e.withNewID(e.busyboxArchive())
	file, err := image.ConfigFile()
	require.NoError(e.t, err)
	file.Config.Volumes = map[string]struct{}{"/var/lib/data": {}}
	image, err = mutate.Config(image, file.Config)
	require.NoError(e.t, err)
	tag, err := name.NewTag(e.registry.host + "/tasks/volume:1")
	require.NoError(e.t, err)
	require.NoError(e.t, remote.Write(tag, image))

	e.inits("--snapshots --image " + tag.String())
	source := e.keeps()
	e.runsIn(source, "grep ' /var/lib/data ' /proc/mounts; echo row >/var/lib/data/table")
	assert.Equal(e.t, "row", e.runsIn(e.forks(source), "cat /var/lib/data/table"))
}
