package images

import (
	"encoding/json"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestImages has the node pull from a real registry, whose images change and whose service fails.
func TestImages(t *testing.T) {
	p := actor.InstallWithPlugin(t, framework.LocalOverlay)
	require.NoError(t, p.LoadBusyboxImage(t.Context()))
	actor.Evaluator{Person: p, Registry: p.RunsRegistry("")}.RunsInParallel(map[string]func(actor.Evaluator){
		"a tag that has moved":           restoresByDigest,
		"a private image with two names": resumesAPrivateImage,
		"an image with two digests":      restoresACopiedImage,
		"a loaded image":                 restoresALoadedImage,
		"an image's VOLUME":              forksAnImagesVolume,
		"an outage behind a mirror":      outlastsAHiddenOutage,
		"a mistyped host":                isToldOfAWrongHost,
		"an untrusted certificate":       isToldOfAnUntrustedCertificate,
	})
}

func restoresByDigest(e actor.Evaluator) {
	const pooled = `kubectl get sbx -n $NS --field-selector spec.claimRef.name=,status.phase=Ready \
		-o jsonpath={..status.podName}`
	imageOf := func(pod string) string {
		return e.Does("kubectl get pod -n $NS $1 -o jsonpath={.status.containerStatuses[0].imageID}", pod)
	}
	// restores returns the pod of a new sandbox from the snapshot.
	restores := func() string {
		lines := strings.Fields(e.RunsPython(`from support import pod_of
sandbox = Sandbox.create("my-agent", snapshot="base")
print(sandbox.commands.run("cat file").stdout, pod_of(sandbox))`))
		require.Len(e.T, lines, 2)
		assert.Equal(e.T, "kept", lines[0])
		return lines[1]
	}
	tag := e.Registry.Push(e.BusyboxArchive(), "tasks/moving")
	e.Inits("--snapshots --image " + tag)
	e.PatchesClass("spec: {imagePullPolicy: Always}")
	source := e.Keeps()
	e.Does("kubectl sandbox snapshot -n $NS $1 base", source)
	earlier := imageOf(e.PodOfClaim(source).Name)

	e.Registry.PushAs(e.BusyboxArchive(), tag)
	assert.Equal(e.T, earlier, imageOf(restores()), "without a pool")

	e.Does(`kubectl apply -n $NS -f - <<<'{apiVersion: sandbox.omnia/v1alpha1, kind: SandboxPool,
		metadata: {name: shell}, spec: {agentRuntimeRef: {name: my-agent}, sandbox: shell, replicas: 1}}'`)
	require.NotEqual(e.T, earlier, imageOf(e.Sees("my-agent", pooled)), "the pool has the new image")
	assert.Equal(e.T, earlier, imageOf(restores()), "with a pool")

	digest, err := name.NewDigest(earlier)
	require.NoError(e.T, err)
	require.NoError(e.T, remote.Delete(digest, e.Registry.Access...))
	refusal := e.Fails("kubectl sandbox run -n $NS --snapshot base -- true")
	assert.Regexp(e.T, "(?m)^error: .*"+digest.DigestStr()+".*not found", refusal)
}

// withOtherArchitecture returns an index of an image for this machine, and one for another.
func withOtherArchitecture(p actor.Person, image v1.Image) v1.ImageIndex {
	on := func(arch string) v1.Descriptor {
		return v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}}
	}
	return mutate.AppendManifests(empty.Index,
		mutate.IndexAddendum{Add: p.WithNewID(p.BusyboxArchive()), Descriptor: on("s390x")},
		mutate.IndexAddendum{Add: image, Descriptor: on(runtime.GOARCH)})
}

// hasNodePull pulls as the kubelet does, with the Secret named registry if there is one.
func hasNodePull(p actor.Person, tag string) {
	p.Does(`kubectl run -n $NS puller --image=$1 --image-pull-policy=Always --restart=Never \
			--overrides='{"spec": {"imagePullSecrets": [{"name": "registry"}]}}' -- true
		kubectl wait -n $NS pod/puller --for=jsonpath={.status.phase}=Succeeded --timeout=3m
		kubectl delete -n $NS pod/puller`, tag)
}

func idOf(p actor.Person, image v1.Image) string {
	id, err := image.ConfigName()
	require.NoError(p.T, err)
	return id.String()
}

// removesFromNode removes an image's ID, and all names in the registry's folder for this namespace.
func removesFromNode(p actor.Person, image v1.Image) {
	p.Does(actor.NodeImages+"remove --sync $1 $("+actor.NodeImages+"list --quiet | grep /$NS/)", idOf(p, image))
}

// hasFileOn checks a sandbox's file, and asks the container runtime which image the sandbox really has.
func hasFileOn(e actor.Evaluator, claim string, image v1.Image) {
	e.T.Helper()
	assert.Regexp(e.T, "(?m)^kept$", e.RunsIn(claim, "cat file"))
	container := strings.TrimPrefix(e.PodOfClaim(claim).Status.ContainerStatuses[0].ContainerID, "containerd://")
	var described struct {
		Extensions map[string]struct{ Value []byte }
	}
	printed := e.Does("ctr --address $1 --namespace k8s.io containers info $2 2>/dev/null", actor.ContainerdSocket,
		container)
	require.NoError(e.T, json.Unmarshal([]byte(printed), &described))
	assert.Contains(e.T, string(described.Extensions["io.cri-containerd.container.metadata"].Value),
		`"ImageRef":"`+idOf(e.Person, image))
}

// keepsUnderTwoNames returns a sandbox of b:1 for which the node reports a digest of a, and then moves b:1.
func keepsUnderTwoNames(e actor.Evaluator, a, b remote.Taggable) (claim, folder string) {
	registry := e.ClustersRegistry()
	folder = registry.Host + "/" + e.NS
	registry.CreateSecret(e.NS, "registry")
	registry.Write(folder+"/a:1", a)
	registry.Write(folder+"/b:1", b)
	hasNodePull(e.Person, folder+"/a:1")
	e.Does("kubectl sandbox init -n $NS --apply --pool 0 --snapshots --image $1", folder+"/b:1")
	e.PatchesClass("spec: {imagePullSecrets: [{name: registry}]}")
	claim = e.Keeps()
	e.Sees(folder+"/a@", "kubectl get pods -n $NS -o jsonpath={..containerStatuses..imageID}")
	registry.Write(folder+"/b:1", withOtherArchitecture(e.Person, e.WithNewID(e.BusyboxArchive())))
	return claim, folder
}

func suspends(e actor.Evaluator, claim string) {
	e.Does("kubectl sandbox suspend -n $NS $1", claim)
	e.Sees("Suspended", "kubectl get sbx -n $NS --field-selector spec.claimRef.name=$1 -o jsonpath={..phase}", claim)
}

// resumesClaim acquires a suspended sandbox again.
func resumesClaim(e actor.Evaluator, claim string) {
	session := e.Does("kubectl get sbclaim -n $NS $1 -o jsonpath={.spec.sessionID}", claim)
	e.Creates(session, "timeout=300")
}

func resumesAPrivateImage(e actor.Evaluator) {
	image := e.WithNewID(e.BusyboxArchive())
	index := withOtherArchitecture(e.Person, image)
	claim, folder := keepsUnderTwoNames(e, index, index)
	suspends(e, claim)
	removesFromNode(e.Person, image)

	resumesClaim(e, claim)
	hasFileOn(e, claim, image)
	assert.NotContains(e.T, e.Does(actor.NodeImages+"list --quiet"), folder+"/a",
		"the class does not permit that repository")
}

// restoresACopiedImage has only one architecture in b, as docker pull and docker push leave it.
func restoresACopiedImage(e actor.Evaluator) {
	image := e.WithNewID(e.BusyboxArchive())
	claim, folder := keepsUnderTwoNames(e, withOtherArchitecture(e.Person, image), image)
	hasNodePull(e.Person, folder+"/b:1")
	hasFileOn(e, e.Forks(claim), image)
}

func restoresALoadedImage(e actor.Evaluator) {
	tag := "sandbox.omnia/replaced:" + e.NS
	image := e.WithNewID(e.BusyboxArchive())
	e.Loads(tag, image)
	e.Inits("--snapshots --image " + tag)
	claim := e.Keeps()
	e.Does("kubectl sandbox snapshot -n $NS $1 base", claim)
	suspends(e, claim)

	pushed := e.Registry.Host + "/" + e.NS + "/loaded:1"
	e.Registry.Write(pushed, image)
	// It gains a digest. After a pull of its own, the kubelet would refuse the loaded name to every pod.
	e.Does(actor.NodeImages+"pull --local --skip-verify $1", pushed)
	resumesClaim(e, claim)
	hasFileOn(e, claim, image)

	e.Loads(tag, e.WithNewID(e.BusyboxArchive()))
	hasFileOn(e, e.Forks(claim), image)

	removesFromNode(e.Person, image)
	refusal := e.Fails("kubectl sandbox run -n $NS --snapshot base -- true")
	assert.Regexp(e.T, "(?m)^error: .*it needs the image "+idOf(e.Person, image)+", but "+tag+" no longer", refusal)
}

// forksAnImagesVolume has an image with a Dockerfile's VOLUME, which the container runtime mounts by itself.
func forksAnImagesVolume(e actor.Evaluator) {
	image := e.WithNewID(e.BusyboxArchive())
	file, err := image.ConfigFile()
	require.NoError(e.T, err)
	file.Config.Volumes = map[string]struct{}{"/var/lib/data": {}}
	image, err = mutate.Config(image, file.Config)
	require.NoError(e.T, err)
	tag := e.Registry.Host + "/tasks/volume:1"
	e.Registry.Write(tag, image)

	e.Inits("--snapshots --image " + tag)
	source := e.Keeps()
	e.RunsIn(source, "grep ' /var/lib/data ' /proc/mounts; echo row >/var/lib/data/table")
	assert.Equal(e.T, "row", e.RunsIn(e.Forks(source), "cat /var/lib/data/table"))
}
