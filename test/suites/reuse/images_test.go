package reuse

import (
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/faults"
)

const (
	runInImage = `kubectl sandbox run -n $NS --keep --image $1 -- sh -ec "$2" 2>/dev/null`
	onlyClaim  = "kubectl get sbclaim -n $NS -o jsonpath={..metadata.name}"
	onlyPod    = "kubectl get pods -n $NS -o jsonpath={..metadata.name}"
)

// followsInImage ends the only claim once another is waiting, and returns the output of that one's script.
func followsInImage(e actor.Evaluator, image, script string) string {
	holder := e.Does(onlyClaim)
	waiting := faults.Starts(e.Person, runInImage, image, script)
	e.Sees("Queued", "kubectl get sbclaim -n $NS")
	e.Does("kubectl delete sbclaim -n $NS $1", holder)
	return waiting.Succeeds()
}

func changesImages(e actor.Evaluator) {
	e.Inits("--reuse --pool 1")
	allowsOnePod(e)
	e.Sees("PoolFull", "kubectl get sbp -n $NS -o jsonpath={..reason}")
	pod := e.Does(onlyPod)
	const script = "mkdir /mark /dev/shm/mark; echo $PWD $APP_MODE $REPORT_YEAR"
	assert.Equal(e.T, "/app test", e.Does(runInImage, framework.AppImage, script))

	pulled := e.Registry.Host + "/tasks/pulled:1"
	e.Registry.PushAs(e.BusyboxArchive(), pulled)
	turns := [][2]string{ // The kubelet would back off from an image that returns with the same resources.
		{framework.ReportsImage, "/reports 2024"}, {framework.AppImage, "/app test"},
		{framework.ReportsImage, "/reports 2024"}, {framework.ReportsImage, "/reports 2024"}, {pulled, "/"},
	}
	for _, turn := range turns {
		assert.Equal(e.T, turn[1], followsInImage(e, turn[0], script))
		require.Equal(e.T, pod, e.Does(onlyPod), e.Does(discards))
	}
	// Most waiting claims cost one restart. On a busy machine, the server may stop waiting for one.
	restarts := e.PodOfClaim(e.Does(onlyClaim)).Status.ContainerStatuses[0].RestartCount
	assert.Less(e.T, int(restarts), 2*len(turns)-1)
	e.T.Logf("%d claims took %d restarts", len(turns)+1, restarts)
}

func pausesImageChanges(e actor.Evaluator) {
	e.Inits("--reuse --pool 1")
	allowsOnePod(e)
	e.KeepsAfter("true")
	e.Does(`kubectl apply -n $NS -f - <<<'{apiVersion: v1, kind: LimitRange, metadata: {name: least},
		spec: {limits: [{type: Container, min: {cpu: 50m}}]}}'`)
	for _, image := range []string{framework.AppImage, framework.ReportsImage, framework.AppImage} {
		followsInImage(e, image, "true")
	}
	assert.Regexp(e.T, "Reuse: +use 1 of .*image changes are paused.*minimum cpu",
		e.Prints("kubectl sandbox why -n $NS $1", e.Does(onlyClaim)))
	assert.Regexp(e.T, `REUSES\n.* 0$`, e.Does("kubectl get sbx -n $NS -o wide"), "four claims in four pods")

	followsInImage(e, framework.DebianImage, "true")
	assert.LessOrEqual(e.T, strings.Count(e.Does(discards), "ImageNotChanged"), 3)
	pod := e.Does(onlyPod)
	followsInImage(e, framework.DebianImage, "true")
	assert.Equal(e.T, pod, e.Does(onlyPod), "it is still reused for its own image")
	e.Does(endClaims + "; kubectl wait sbp -n $NS --all --for=condition=ImageChangeUnavailable --timeout=2m")
}

func looksLikeANewPodOfTheImage(e actor.Evaluator) {
	e.Inits("--reuse --snapshots")
	e.AllowsMirror()
	e.PatchesClass(withScratch)
	allowsOnePod(e)
	first := e.KeepsAfter("true")
	pod, ofNewPod := e.PodOfClaim(first), runsProgram(e, first, "view.py", "")
	e.Does(endClaims)
	e.Does(runInImage, framework.ReportsImage, "test -d /reports")
	hostile := e.Does(onlyClaim)
	runsProgram(e, hostile, "marks.py", "/scratch /memory /tmp /dev/shm")
	e.RunsIn(hostile, "find /scratch /memory /dev/shm -type l -delete")
	startsImpostor(e, hostile)

	followsInImage(e, framework.DebianImage, "true")
	last := e.Does(onlyClaim)
	require.Equal(e.T, pod.UID, e.PodOfClaim(last).UID, e.Does(discards))
	left := sets.List(runsProgram(e, last, "view.py", "").SymmetricDifference(ofNewPod))
	assert.Empty(e.T, left[:min(len(left), 20)])
}

func leavesOddImagesToNewPods(e actor.Evaluator) {
	e.Inits("--reuse --image " + framework.BusyboxImage)
	e.PatchesClass(withScratch)
	allowsOnePod(e)
	image, err := mutate.Config(e.WithNewID(e.BusyboxArchive()), v1.Config{WorkingDir: "/scratch/app"})
	require.NoError(e.T, err)
	inVolume := e.Registry.Host + "/tasks/workdir:1"
	e.Registry.Write(inVolume, image)
	e.KeepsAfter("true")
	assert.Equal(e.T, "/scratch/app", followsInImage(e, inVolume, "pwd -P"))
	assert.Empty(e.T, followsInImage(e, framework.BusyboxImage, "ls /scratch; ln -s /etc /scratch/app"))
	assert.Equal(e.T, "/scratch/app", followsInImage(e, inVolume, "pwd -P"))
	assert.Equal(e.T, 3, strings.Count(e.Does(discards), "working folder"))
	e.Does(endClaims)

	assert.Contains(e.T, e.Fails("kubectl sandbox run -n $NS --image $1 -- true", e.MissingImage()), "does not exist")
	e.Sees("ImageNotChanged", discards)
}
