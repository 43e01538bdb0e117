package reuse

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/faults"
)

// TestReuse hands real pods from one claim to the next, on the default installation.
func TestReuse(t *testing.T) {
	e := actor.NewEvaluator(t)
	require.NoError(t, e.LoadBusyboxImage(t.Context()))
	t.Run("in parallel", func(t *testing.T) {
		e.In(t).RunsInParallel(map[string]func(actor.Evaluator){
			"full root leaves nothing":       cleansUpAfterFullRoot,
			"a plain user leaves nothing":    cleansUpAfterAUser,
			"what cannot be cleaned":         discardsWhatItCannotClean,
			"servers in turn":                freesThePortsOfServers,
			"a small layer":                  keepsAPodWithASmallLayer,
			"somebody else's resize":         discardsAResizedPod,
			"refused image changes":          pausesImageChanges,
			"every kind of claim in turn":    servesEveryKindOfClaim,
			"other images":                   changesImages,
			"another image's view":           looksLikeANewPodOfTheImage,
			"images that need a new pod":     leavesOddImagesToNewPods,
			"the plugin":                     confinesThePlugin,
			"Connections":                    reachesNoHostWhileFree,
			"a cluster that refuses resizes": fallsBackToNewPods,
			"the server's own rights":        changesNothingElse,
			"an open network":                servesNothingWithoutIsolation,
		})
	})
	t.Run("a full node", func(t *testing.T) { sharesAFullNode(e.In(t)) })
	t.Run("a cordoned node", func(t *testing.T) { leavesACordonedNode(e.In(t)) })
	t.Run("doctor", func(t *testing.T) {
		e := e.In(t)
		initsBusybox(e, "")
		assert.Regexp(t, "Reuse +a pod was clean after", e.Prints("kubectl sandbox doctor || true"))
	})
}

const (
	discards  = "kubectl get events -n $NS --field-selector reason=PodDiscarded -o jsonpath={..message}"
	endClaims = "kubectl delete sbclaim -n $NS --all"
)

// allowsOnePod makes each claim wait for the pod of the previous one.
func allowsOnePod(e actor.Evaluator) {
	e.Does("kubectl patch agentruntime -n $NS my-agent --type=merge -p 'spec: {sandbox: {maxConcurrent: 1}}'")
}

func initsBusybox(e actor.Evaluator, flags string) {
	e.Does("kubectl sandbox init -n $NS --apply --pool 0 --reuse --image $1 "+flags, framework.BusyboxImage)
}

// next ends all claims, and returns a new one.
func next(e actor.Evaluator) string {
	e.Does(endClaims)
	return e.KeepsAfter("true")
}

func servesEveryKindOfClaim(e actor.Evaluator) {
	e.Inits("--reuse --snapshots")
	e.PatchesClass(withScratch)
	allowsOnePod(e)
	e.PassesSnapshotTest("test_turns")
}

func confinesThePlugin(e actor.Evaluator) {
	initsBusybox(e, "")
	allowsOnePod(e)
	first := e.KeepsAfter("echo secret >/proc/1/fd/1")
	e.Sees("secret", "kubectl sandbox logs -n $NS $1", first)
	const protected = `kubectl get pods -n $NS -o jsonpath={..metadata.annotations}`
	assert.Contains(e.T, e.Does(protected), v1alpha1.AnnotationDoNotDisrupt)

	second := next(e)
	assert.Regexp(e.T, `(?s)REUSES +CREATOR\n.* 1 +\S+$`, e.Prints("kubectl sandbox ls -n $NS -o wide"))
	assert.Regexp(e.T, "Reuse: +use 2 of at most 100", e.Prints("kubectl sandbox why -n $NS $1", second))
	assert.NotContains(e.T, e.Sees("serving", "kubectl sandbox logs -n $NS $1", second), "secret")
	assert.Contains(e.T, e.Fails("kubectl sandbox logs -n $NS $1 --previous", second), "has not restarted")
	const late = "kubectl exec -n $NS $1 -c sandbox -- /.omnia/sandbox-tools exec --use=0 -- true"
	assert.Contains(e.T, e.Fails(late, e.PodOfClaim(second).Name), "the command was not run")

	e.Does("echo copied >$NS.txt; kubectl sandbox cp -n $NS $NS.txt $1:index.html", second)
	e.RunsIn(second, "httpd -p 40000")
	_, line, _ := e.Begins("exec kubectl sandbox port-forward -n $NS " + second + " :40000")
	assert.Equal(e.T, "copied", e.Does("curl -sS --noproxy '*' http://$1", strings.Fields(line)[2]))

	e.Sees(v1alpha1.AnnotationDoNotDisrupt, protected)
	e.Does(endClaims)
	assert.NotContains(e.T, e.Sees(`safe-to-evict":"true"`, protected), v1alpha1.AnnotationDoNotDisrupt)
	e.Sees("No resources found", "kubectl get -n $NS sbx,pods,networkpolicies")
}

func reachesNoHostWhileFree(e actor.Evaluator) {
	e.Inits("--reuse")
	e.AllowsMirror()
	allowsOnePod(e)
	fetch := "curl -sS -o /dev/null https://" + doubles.PackagesHost
	pod := e.PodOfClaim(e.KeepsAfter(fetch))
	e.Does(endClaims)
	e.Sees("1", "kubectl get sbx -n $NS -o jsonpath={..use.number}")
	assert.Contains(e.T, e.Fails("kubectl exec -n $NS $1 -c sandbox -- "+fetch, pod.Name), "Could not resolve")
	second := e.KeepsAfter(fetch)
	assert.Equal(e.T, pod.UID, e.PodOfClaim(second).UID)
	e.Sees(second, "kubectl logs -n $NS -l "+v1alpha1.LabelEgressProxy)
}

func fallsBackToNewPods(e actor.Evaluator) {
	e.Does(`kubectl apply -n $NS -f - <<<'{apiVersion: v1, kind: LimitRange, metadata: {name: least},
		spec: {limits: [{type: Container, min: {memory: 64Mi}}]}}'`)
	initsBusybox(e, "--pool 1")
	allowsOnePod(e)
	var claim string
	for range 4 {
		e.Does(endClaims)
		claim = e.KeepsAfter("mkdir mark")
	}
	assert.Regexp(e.T, "(?s)Reuse: +unavailable.*Discarded: .*NotRestarted.*minimum memory",
		e.Prints("kubectl sandbox why -n $NS $1", claim))
	e.Does(endClaims + "; kubectl wait sbp -n $NS --all --for=condition=ReuseUnavailable --timeout=2m")
}

func discardsAResizedPod(e actor.Evaluator) {
	initsBusybox(e, "--pool 1")
	e.Sees("PoolFull", "kubectl get sbp -n $NS -o jsonpath={..reason}")
	const patch = "spec: {containers: [{name: sandbox, resources: {limits: {memory: 128Mi}}}]}"
	e.Does(`kubectl patch pod -n $NS $1 --subresource=resize -p "$2"`, e.Does(onlyPod), patch)
	e.Sees("somebody has changed its limits", discards)
}

func changesNothingElse(e actor.Evaluator) {
	initsBusybox(e, "--root")
	reusable := e.PodOfClaim(e.Keeps())
	e.PatchesClass("spec: {reuse: false}")
	ordinary := e.PodOfClaim(e.Keeps())
	e.PatchesClass("spec: {reuse: true, user: null}")
	withoutRoot := e.PodOfClaim(e.Keeps())
	foreign := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: e.NS, Name: "foreign"}, Spec: *reusable.Spec.DeepCopy()}
	foreign.Spec.NodeName = ""
	foreign.Spec.NodeSelector = map[string]string{"no": "node"}
	e.Create(e.T, foreign)

	config, err := e.AsServiceAccount(e.T.Context(), framework.SystemNamespace, framework.ServerName)
	require.NoError(e.T, err)
	server := kubernetes.NewForConfigOrDie(config)
	patches := func(pod *corev1.Pod, spec string, subresource ...string) error {
		_, err := server.CoreV1().Pods(e.NS).Patch(e.T.Context(), pod.Name, types.StrategicMergePatchType,
			[]byte(`{"spec": `+spec+`}`), metav1.PatchOptions{DryRun: []string{metav1.DryRunAll}}, subresource...)
		return err
	}
	const image, immutable = `{"containers": [{"name": "sandbox", "image": "other"}]}`, "may not be changed"
	require.NoError(e.T, patches(reusable, image))
	assert.ErrorContains(e.T, patches(foreign, image), "this is no sandbox's object")
	assert.ErrorContains(e.T, patches(ordinary, image), immutable)
	assert.ErrorContains(e.T, patches(withoutRoot, image), immutable)
	assert.ErrorContains(e.T, patches(reusable, `{"activeDeadlineSeconds": 60}`), immutable)

	resizes := func(pod *corev1.Pod, resources string) error {
		return patches(pod, `{"containers": [{"name": "sandbox", "resources": `+resources+`}]}`, "resize")
	}
	const lower, refusal = `{"requests": {"memory": "63Mi"}}`, "only by lowering its requests"
	require.NoError(e.T, resizes(reusable, lower))
	assert.ErrorContains(e.T, resizes(foreign, lower), "this is no sandbox's object")
	assert.ErrorContains(e.T, resizes(ordinary, lower), refusal)
	for _, other := range []string{
		`{"requests": {"memory": "65Mi"}}`, `{"requests": {"cpu": "60m"}}`, `{"limits": {"memory": "1Gi"}}`,
	} {
		assert.ErrorContains(e.T, resizes(reusable, other), refusal, other)
	}
}

// sharesAFullNode asks for sizes of which the node holds only one, and which would make a pod Guaranteed.
func sharesAFullNode(e actor.Evaluator) {
	e.Inits("--reuse --evaluations --no-network --max-memory 100Ti")
	node, err := e.Kube.CoreV1().Nodes().Get(e.T.Context(), e.Info.NodeName, metav1.GetOptions{})
	require.NoError(e.T, err)
	size := node.Status.Allocatable.Memory().Value() >> 20 * 6 / 10
	const run = "kubectl sandbox run -n $NS --keep --cpu 200m --memory $1Mi $2 -- sh -c \"" + framework.PrintPodUID +
		"\" 2>/dev/null"
	first := e.Does(run, fmt.Sprint(size), "")
	takesOver := func(size int64, flags string) string {
		holder := e.Does("kubectl get sbclaim -n $NS -o name")
		waiting := faults.Starts(e.Person, run, fmt.Sprint(size), flags)
		e.Sees("Unschedulable", "kubectl get sbclaim -n $NS")
		e.Does("kubectl delete -n $NS $1", holder)
		return waiting.Succeeds()
	}
	assert.Equal(e.T, first, takesOver(size, ""))
	assert.Equal(e.T, first, takesOver(size, "--image "+framework.AppImage))
	assert.NotEqual(e.T, first, takesOver(size+1, ""))
	e.Does(actor.DeleteClaims)
	assert.Empty(e.T, e.Does("kubectl get pods -n $NS -o name"))
}

func leavesACordonedNode(e actor.Evaluator) {
	initsBusybox(e, "")
	e.Keeps()
	e.Does("kubectl cordon $1", e.Info.NodeName)
	defer e.Does("kubectl uncordon $1", e.Info.NodeName)
	e.Does(endClaims)
	e.Sees("NodeCordoned", discards)
}

func servesNothingWithoutIsolation(e actor.Evaluator) {
	initsBusybox(e, "")
	e.Does(actor.OpenNamespace)
	claim := e.Asks("s")
	e.Sees("EgressNotIsolated", "kubectl get sbclaim -n $NS $1", claim)
	e.Does("kubectl delete networkpolicy -n $NS open")
	e.Sees("Bound", "kubectl get sbclaim -n $NS $1", claim)
}
