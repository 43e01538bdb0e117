package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/server/cachetrim"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// events are changes of an object, and whether a predicate passes them.
type events[T client.Object] map[string]struct {
	change func(T)
	passes bool
}

// check calls the predicate for each change of the object, trimmed as in the cache.
func (all events[T]) check(t *testing.T, by predicate.TypedPredicate[T], object T) {
	t.Helper()
	trimmed := func(object T) T {
		out, err := cachetrim.Trim(object.DeepCopyObject())
		require.NoError(t, err)
		return out.(T)
	}
	for name, tt := range all {
		t.Run(name, func(t *testing.T) {
			changed := object.DeepCopyObject().(T)
			changed.SetResourceVersion("2")
			tt.change(changed)
			assert.Equal(t, tt.passes, by.Update(event.TypedUpdateEvent[T]{ObjectOld: trimmed(object), ObjectNew: trimmed(changed)}))
		})
	}
}

func TestPodStateChanged(t *testing.T) {
	ready := func(ip string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Status.PodIPs = []corev1.PodIP{{IP: ip}}
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}
	}
	waits := func(reason string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
		}
	}
	unschedulable := func(p *corev1.Pod) {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable,
			Message: "0/1 nodes"}}
	}
	pod := sandboxpod.Pod(setuptest.Sandbox(setuptest.Claim("a")), "s-0")
	events[*corev1.Pod]{
		"scheduled":            {func(p *corev1.Pod) { p.Spec.NodeName = "n" }, false},
		"its container starts": {waits("ContainerCreating"), false},
		"it has an address":    {func(p *corev1.Pod) { p.Status.PodIPs = []corev1.PodIP{{IP: "10.1.0.1"}} }, false},
		"ready":                {ready("10.1.0.1"), true},
		"unschedulable":        {unschedulable, true},
		"its image is missing": {waits("ErrImagePull"), true},
		"evicted":              {evicted, true},
		"being deleted":        {func(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{Time: setuptest.Began} }, true},
		"a label is missing":   {func(p *corev1.Pod) { delete(p.Labels, v1alpha1.LabelAgentRuntime) }, true},
		"an owner is missing":  {func(p *corev1.Pod) { p.OwnerReferences = nil }, true},
		"another of its name":  {func(p *corev1.Pod) { p.UID = "other" }, true},
	}.check(t, podStateChanged(), pod)
	answering := pod.DeepCopy()
	ready("10.1.0.1")(answering)
	events[*corev1.Pod]{
		"its network was set up again": {ready("10.1.0.2"), true},
		"no longer ready":              {func(p *corev1.Pod) { p.Status.Conditions = nil }, true},
	}.check(t, podStateChanged(), answering)

	created := func(pod *corev1.Pod) bool {
		return podStateChanged().Create(event.TypedCreateEvent[*corev1.Pod]{Object: pod})
	}
	assert.False(t, created(pod), "the controller created it")
	assert.True(t, created(answering), "the watch was interrupted while it started")
}

func TestNotOwnStatus(t *testing.T) {
	events[*v1alpha1.Sandbox]{
		"its status was written":          {func(s *v1alpha1.Sandbox) { s.Status.Phase = v1alpha1.SandboxReady }, false},
		"being deleted":                   {func(s *v1alpha1.Sandbox) { s.DeletionTimestamp = &metav1.Time{Time: setuptest.Began} }, true},
		"its claim has left it":           {func(s *v1alpha1.Sandbox) { s.Annotations = map[string]string{v1alpha1.AnnotationKeep: "a"} }, true},
		"another of its name":             {func(s *v1alpha1.Sandbox) { s.UID = "other" }, true},
		"its spec was changed (claimRef)": {func(s *v1alpha1.Sandbox) { s.Generation++ }, true},
	}.check(t, notOwnStatus(), setuptest.Sandbox(setuptest.Claim("a")))
}

func TestClaimEnds(t *testing.T) {
	claim := setuptest.Claim("a")
	deleted := func(finalizers ...string) func(*v1alpha1.SandboxClaim) {
		return func(c *v1alpha1.SandboxClaim) {
			c.DeletionTimestamp, c.Finalizers = &metav1.Time{Time: setuptest.Began}, finalizers
		}
	}
	events[*v1alpha1.SandboxClaim]{
		"it is used":                          {func(c *v1alpha1.SandboxClaim) { c.Status.LastUsedAt = &metav1.MicroTime{Time: setuptest.Began} }, false},
		"it failed":                           {func(c *v1alpha1.SandboxClaim) { c.Status.Phase = v1alpha1.PhaseFailed }, true},
		"being deleted":                       {deleted(v1alpha1.FinalizerForeground), true},
		"being deleted, and to leave it":      {deleted(v1alpha1.FinalizerOrphan), false},
		"deleted, and another of its name is": {func(c *v1alpha1.SandboxClaim) { c.UID = "other" }, true},
	}.check(t, claimEnds(), claim)
	assert.True(t, claimEnds().Delete(event.TypedDeleteEvent[*v1alpha1.SandboxClaim]{Object: claim}))
	s := setuptest.Sandbox(claim)
	assert.Equal(t, setup.Itself(t.Context(), s), sandboxOfClaim(t.Context(), claim), "even if the claim's status does not name it yet")
}

func TestTargetsChanged(t *testing.T) {
	events[*corev1.Service]{
		"its status":   {func(*corev1.Service) {}, false},
		"its address":  {func(s *corev1.Service) { s.Spec.ClusterIP = "10.0.0.9" }, true},
		"its selector": {func(s *corev1.Service) { s.Spec.Selector = map[string]string{"app": "other"} }, true},
		"its ports":    {func(s *corev1.Service) { s.Spec.Ports[0].TargetPort = intstr.FromString("tls") }, true},
		"its type":     {func(s *corev1.Service) { s.Spec.Type = corev1.ServiceTypeExternalName }, true},
	}.check(t, targetsChanged(), mirror())
	assert.True(t, targetsChanged().Create(event.TypedCreateEvent[*corev1.Service]{Object: mirror()}))
	assert.True(t, targetsChanged().Delete(event.TypedDeleteEvent[*corev1.Service]{Object: mirror()}))
}

func TestForeignPolicyChanged(t *testing.T) {
	s := setuptest.Sandbox(setuptest.Claim("a"))
	s.UID = "s"
	own, open := policies.NetworkPolicy(s, "sandbox-system", nil), &networkingv1.NetworkPolicy{}
	open.Spec.Egress = []networkingv1.NetworkPolicyEgressRule{{}}
	events[*networkingv1.NetworkPolicy]{
		"a Sandbox's own allows more":            {func(p *networkingv1.NetworkPolicy) { p.Spec.Egress = open.Spec.Egress }, false},
		"a Sandbox's own selects others as well": {func(p *networkingv1.NetworkPolicy) { p.Spec.PodSelector.MatchLabels = nil }, true},
	}.check(t, foreignPolicyChanged(), own)
	events[*networkingv1.NetworkPolicy]{
		"another's has a label": {func(p *networkingv1.NetworkPolicy) { p.Labels = map[string]string{"team": "x"} }, false},
		"another's allows less": {func(p *networkingv1.NetworkPolicy) { p.Spec.Egress = nil }, true},
	}.check(t, foreignPolicyChanged(), open)
	for policy, passes := range map[*networkingv1.NetworkPolicy]bool{own: false, open: true} {
		assert.Equal(t, passes, foreignPolicyChanged().Create(event.TypedCreateEvent[*networkingv1.NetworkPolicy]{Object: policy}))
		assert.Equal(t, passes, foreignPolicyChanged().Delete(event.TypedDeleteEvent[*networkingv1.NetworkPolicy]{Object: policy}))
	}
}

// Whoever copies the labels of a sandbox's own policy could otherwise open the sandbox without being noticed.
func TestPolicyThatClaimsToBeASandboxs_IsDeleted(t *testing.T) {
	w := readyWorld(t)
	own := policies.NetworkPolicy(w.sandbox(), "sandbox-system", nil)
	assert.Empty(t, w.r.ofNoSandbox(t.Context(), own))
	assert.Empty(t, w.r.ofNoSandbox(t.Context(), &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "theirs"}}))

	forged := own.DeepCopy()
	forged.Name, forged.Spec.Egress = "open-aaaaaaaaaaaaa", []networkingv1.NetworkPolicyEgressRule{{}}
	w.Create(forged)
	requests := w.r.ofNoSandbox(t.Context(), forged)
	require.Equal(t, setup.Named(setuptest.Namespace, forged.Name), requests)
	w.Settle(w.r, forged.Name)
	assert.False(t, w.Read(forged.Name, &networkingv1.NetworkPolicy{}))
	assert.True(t, w.Read(own.Name, &networkingv1.NetworkPolicy{}))
}
