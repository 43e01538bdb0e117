package install

import (
	"encoding/json"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	containerdSocket = "/run/omnia-cluster/containerd.sock"
	nodeImages       = "ctr --address " + containerdSocket + " --namespace k8s.io images "
)

// TestImages has the node pull from a real registry, whose images change and whose service fails.
func TestImages(t *testing.T) {
	p := installWithPlugin(t, framework.LocalOverlay)
	require.NoError(t, p.LoadBusyboxImage(t.Context()))
	evaluator{person: p, registry: p.runsRegistry("")}.runsInParallel(map[string]func(evaluator){
		"a tag that has moved":           evaluator.restoresByDigest,
		"a private image with two names": evaluator.resumesAPrivateImage,
		"an image with two digests":      evaluator.restoresACopiedImage,
		"a loaded image":                 evaluator.restoresALoadedImage,
		"an image's VOLUME":              evaluator.forksAnImagesVolume,
		"an outage behind a mirror":      evaluator.outlastsAHiddenOutage,
		"a mistyped host":                evaluator.isToldOfAWrongHost,
		"an untrusted certificate":       evaluator.isToldOfAnUntrustedCertificate,
	})
}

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
	e.patchesClass("spec: {hostname: null}")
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
	require.NoError(e.t, remote.Delete(digest, e.registry.access...))
	refusal := e.fails("kubectl sandbox run -n $NS --snapshot base -- true")
	assert.Regexp(e.t, "(?m)^error: .*"+digest.DigestStr()+".*not found", refusal)
}

// withOtherArchitecture returns an index of an image for this machine, and one for another.
func (p person) withOtherArchitecture(image v1.Image) v1.ImageIndex {
	on := func(arch string) v1.Descriptor {
		return v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}}
	}
	return mutate.AppendManifests(empty.Index,
		mutate.IndexAddendum{Add: p.withNewID(p.busyboxArchive()), Descriptor: on("s390x")},
		mutate.IndexAddendum{Add: image, Descriptor: on(runtime.GOARCH)})
}

// hasNodePull pulls as the kubelet does, with the Secret named registry if there is one.
func (p person) hasNodePull(tag string) {
	p.does(`kubectl run -n $NS puller --image=$1 --image-pull-policy=Always --restart=Never \
			--overrides='{"spec": {"imagePullSecrets": [{"name": "registry"}]}}' -- true
		kubectl wait -n $NS pod/puller --for=jsonpath={.status.phase}=Succeeded --timeout=3m
		kubectl delete -n $NS pod/puller`, tag)
}

func (p person) loads(tag string, image v1.Image) {
	reference, err := name.NewTag(tag)
	require.NoError(p.t, err)
	file := filepath.Join(p.t.TempDir(), "image.tar")
	require.NoError(p.t, tarball.WriteToFile(file, reference, image))
	p.does(`go -C "$ROOT" run ./hack/cluster load "$1"`, file)
}

func (p person) idOf(image v1.Image) string {
	id, err := image.ConfigName()
	require.NoError(p.t, err)
	return id.String()
}

// removesFromNode removes an image's ID, and all names in the registry's folder for this namespace.
func (p person) removesFromNode(image v1.Image) {
	p.does(nodeImages+"remove --sync $1 $("+nodeImages+"list --quiet | grep /$NS/)", p.idOf(image))
}

// hasFileOn checks a sandbox's file, and asks the container runtime which image the sandbox really has.
func (e evaluator) hasFileOn(claim string, image v1.Image) {
	e.t.Helper()
	assert.Regexp(e.t, "(?m)^kept$", e.runsIn(claim, "cat file"))
	container := strings.TrimPrefix(e.podOfClaim(claim).Status.ContainerStatuses[0].ContainerID, "containerd://")
	var described struct {
		Extensions map[string]struct{ Value []byte }
	}
	printed := e.does("ctr --address $1 --namespace k8s.io containers info $2 2>/dev/null", containerdSocket, container)
	require.NoError(e.t, json.Unmarshal([]byte(printed), &described))
	assert.Contains(e.t, string(described.Extensions["io.cri-containerd.container.metadata"].Value),
		`"ImageRef":"`+e.idOf(image))
}

// keepsUnderTwoNames returns a sandbox of b:1 for which the node reports a digest of a, and then moves b:1.
func (e evaluator) keepsUnderTwoNames(a, b remote.Taggable) (claim, folder string) {
	registry := e.clustersRegistry()
	folder = registry.host + "/" + e.namespace
	registry.createSecret(e.namespace, "registry")
	registry.write(folder+"/a:1", a)
	registry.write(folder+"/b:1", b)
	e.hasNodePull(folder + "/a:1")
	e.does("kubectl sandbox init -n $NS --apply --snapshots --image $1", folder+"/b:1")
	e.patchesClass("spec: {imagePullSecrets: [{name: registry}]}")
	claim = e.keeps()
	e.sees(folder+"/a@", "kubectl get pods -n $NS -o jsonpath={..containerStatuses..imageID}")
	registry.write(folder+"/b:1", e.withOtherArchitecture(e.withNewID(e.busyboxArchive())))
	return claim, folder
}

func (e evaluator) suspends(claim string) {
	e.does("kubectl sandbox suspend -n $NS $1", claim)
	e.sees("Suspended", "kubectl get sbx -n $NS --field-selector spec.claimRef.name=$1 -o jsonpath={..phase}", claim)
}

// resumesClaim acquires a suspended sandbox again.
func (e evaluator) resumesClaim(claim string) {
	session := e.does("kubectl get sbclaim -n $NS $1 -o jsonpath={.spec.sessionID}", claim)
	e.creates(session, "timeout=300")
}

func (e evaluator) resumesAPrivateImage() {
	image := e.withNewID(e.busyboxArchive())
	index := e.withOtherArchitecture(image)
	claim, folder := e.keepsUnderTwoNames(index, index)
	e.suspends(claim)
	e.removesFromNode(image)

	e.resumesClaim(claim)
	e.hasFileOn(claim, image)
	assert.NotContains(e.t, e.does(nodeImages+"list --quiet"), folder+"/a", "the class does not permit that repository")
}

// restoresACopiedImage has only one architecture in b, as docker pull and docker push leave it.
func (e evaluator) restoresACopiedImage() {
	image := e.withNewID(e.busyboxArchive())
	claim, folder := e.keepsUnderTwoNames(e.withOtherArchitecture(image), image)
	e.hasNodePull(folder + "/b:1")
	e.hasFileOn(e.forks(claim), image)
}

func (e evaluator) restoresALoadedImage() {
	tag := "sandbox.omnia/replaced:" + e.namespace
	image := e.withNewID(e.busyboxArchive())
	e.loads(tag, image)
	e.inits("--snapshots --image " + tag)
	claim := e.keeps()
	e.does("kubectl sandbox snapshot -n $NS $1 base", claim)
	e.suspends(claim)

	pushed := e.registry.host + "/" + e.namespace + "/loaded:1"
	e.registry.write(pushed, image)
	// It gains a digest. After a pull of its own, the kubelet would refuse the loaded name to every pod.
	e.does(nodeImages+"pull --local --skip-verify $1", pushed)
	e.resumesClaim(claim)
	e.hasFileOn(claim, image)

	e.loads(tag, e.withNewID(e.busyboxArchive()))
	e.hasFileOn(e.forks(claim), image)

	e.removesFromNode(image)
	refusal := e.fails("kubectl sandbox run -n $NS --snapshot base -- true")
	assert.Regexp(e.t, "(?m)^error: .*it needs the image "+e.idOf(image)+", but "+tag+" no longer", refusal)
}

// forksAnImagesVolume has an image with a Dockerfile's VOLUME, which the container runtime mounts by itself.
func (e evaluator) forksAnImagesVolume() {
	image := e.withNewID(e.busyboxArchive())
	file, err := image.ConfigFile()
	require.NoError(e.t, err)
	file.Config.Volumes = map[string]struct{}{"/var/lib/data": {}}
	image, err = mutate.Config(image, file.Config)
	require.NoError(e.t, err)
	tag := e.registry.host + "/tasks/volume:1"
	e.registry.write(tag, image)

	e.inits("--snapshots --image " + tag)
	source := e.keeps()
	e.runsIn(source, "grep ' /var/lib/data ' /proc/mounts; echo row >/var/lib/data/table")
	assert.Equal(e.t, "row", e.runsIn(e.forks(source), "cat /var/lib/data/table"))
}
