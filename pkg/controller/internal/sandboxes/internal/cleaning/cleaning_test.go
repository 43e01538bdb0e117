package cleaning

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// world has the step, and a reusable Sandbox with its pod.
type world struct {
	*setuptest.World
	r *Step
	s *v1alpha1.Sandbox
}

func newWorld(t *testing.T, change func(*corev1.Pod)) world {
	w := world{World: setuptest.New(t), s: setuptest.Sandbox(setuptest.Claim("a"))}
	w.r = New(&w.Clusters, nil)
	w.s.Spec.Class.Reuse = true
	w.Create(w.s)
	pod := sandboxpod.Pod(w.s, w.s.Status.PodName)
	reuse.Enable(pod, w.s, w.Keys().Newest())
	change(pod)
	w.Create(pod)
	return w
}

// cachedPod returns the Sandbox's pod as the controller sees it.
func (w world) cachedPod() *corev1.Pod {
	w.Helper()
	pod := &corev1.Pod{}
	require.NoError(w, w.Host.Get(w.Context(), step.PodKey(w.s), pod))
	return pod
}

func TestNode_WithATaintThatThePodDoesNotTolerate_CountsAsCordoned(t *testing.T) {
	for taint, want := range map[corev1.Taint]bool{
		{Key: "repair", Effect: corev1.TaintEffectNoSchedule}:                 true,
		{Key: "repair", Effect: corev1.TaintEffectNoExecute}:                  true,
		{Key: "repair", Effect: corev1.TaintEffectPreferNoSchedule}:           false,
		{Key: "sandboxes", Effect: corev1.TaintEffectNoSchedule}:              false,
		{Key: "karpenter.sh/disrupted", Effect: corev1.TaintEffectNoSchedule}: true,
	} {
		w := newWorld(t, func(pod *corev1.Pod) {
			pod.Spec.NodeName = "node-1"
			pod.Spec.Tolerations = []corev1.Toleration{{Key: "sandboxes"}, {Key: "karpenter.sh/disrupted"}}
		})
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}}
		node.Spec.Taints = []corev1.Taint{taint}
		w.Create(node)
		assert.Equal(t, want, w.r.isCordoned(t.Context(), w.cachedPod()), taint.ToString())
	}
}

func TestImageChanges_RefusedThreeTimesInARow_ArePaused(t *testing.T) {
	refusal := apierrors.NewForbidden(corev1.Resource("pods"), "pod", errors.New("minimum cpu usage"))
	for _, write := range []string{"patch Pod", "patch resize Pod"} {
		t.Run(write, func(t *testing.T) {
			w := newWorld(t, func(pod *corev1.Pod) { reuse.SetImage(pod, "first") })
			s := w.s
			work := &step.Work{Sandbox: s, Clock: w.Now}
			s.Status.Use = &v1alpha1.SandboxUse{Image: "first", CPURequest: 50, Original: "files"}
			for _, outcome := range []error{refusal, refusal, nil, refusal, errors.New("timeout"), refusal, refusal} {
				require.True(t, reuse.TakesOtherImages(s))
				w.Fails[write] = outcome
				s.Spec.Class.Image += "1"
				_, err := w.r.changeImage(t.Context(), s, w.cachedPod())
				require.NoError(t, err)
				w.r.reportPauses(work)
			}
			require.False(t, reuse.TakesOtherImages(s))
			assert.Contains(t, reuse.ImageChangeUnavailability(s).Message, "minimum cpu usage")
			assert.Nil(t, reuse.Unavailability(s), "the pod is still reused for its own image")

			w.Now.Step(reusePause)
			w.r.reportPauses(work)
			assert.True(t, reuse.TakesOtherImages(s))
		})
	}
}
