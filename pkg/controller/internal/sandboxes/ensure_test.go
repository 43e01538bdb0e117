package sandboxes

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestObjectOfTheSandboxsName(t *testing.T) {
	earlier := setuptest.Sandbox(setuptest.Claim("a"))
	earlier.UID = "earlier"
	theirs := metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: earlier.Name}
	theirPod := theirs
	theirPod.Name += "-0"
	for name, tt := range map[string]struct{ foreign, predecessor client.Object }{
		"NetworkPolicy": {&networkingv1.NetworkPolicy{ObjectMeta: theirs}, policies.NetworkPolicy(earlier, "sandbox-system", nil)},
		"Service":       {&corev1.Service{ObjectMeta: theirs}, hostobjects.Service(earlier)},
		"Pod":           {&corev1.Pod{ObjectMeta: theirPod}, sandboxpod.Pod(earlier, theirPod.Name)},
	} {
		t.Run(name+" of somebody else: left alone, and checked again until it has gone", func(t *testing.T) {
			w := newWorld(t)
			w.Create(tt.foreign)
			_, after, err := w.look()
			require.NoError(t, err)
			assert.Equal(t, setup.Recheck, after)
			assert.Equal(t, v1alpha1.ReasonNameTaken, w.ready().Reason)
			assert.Equal(t, name != "NetworkPolicy", w.Read(w.name+"-0", &corev1.Pod{}), "without its policy no pod is started")
			found := tt.foreign.DeepCopyObject().(client.Object)
			require.True(t, w.Read(found.GetName(), found))
			assert.Equal(t, tt.foreign.GetResourceVersion(), found.GetResourceVersion())
		})
		t.Run(name+" of an earlier Sandbox: deleted, and created once it has gone", func(t *testing.T) {
			w := newWorld(t)
			w.Create(tt.predecessor)
			did, _, err := w.look()
			require.NoError(t, err)
			assert.Contains(t, did, "delete "+name)
			assert.Equal(t, v1alpha1.ReasonClearingPrevious, w.ready().Reason)
			if name == "Pod" {
				w.EndPod(theirPod.Name)
			}
			w.settle()
			w.answers("-0")
			w.settle()
			assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
		})
	}
}

func TestObjectsOfAnEarlierSandbox_ItsPolicyGoesAfterItsPod(t *testing.T) {
	w := newWorld(t)
	earlier := setuptest.Sandbox(setuptest.Claim("a"))
	earlier.UID = "earlier"
	w.Create(policies.NetworkPolicy(earlier, "sandbox-system", nil), sandboxpod.Pod(earlier, w.name+"-0"))
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"delete Pod", writeStatus}, did)
	w.EndPod(w.name + "-0")
	did, _, err = w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"delete NetworkPolicy"}, did)
	w.settle()
}

func TestRefusedObject(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{}, "x", errors.New("exceeded quota"))
	for name, tt := range map[string]struct {
		call   string
		err    error
		phase  v1alpha1.SandboxPhase
		reason string
	}{
		"the policy, for now: waits":  {createPolicy, forbidden, v1alpha1.SandboxPending, v1alpha1.ReasonPodRefused},
		"the pod, for now: waits":     {createPod, forbidden, v1alpha1.SandboxPending, v1alpha1.ReasonPodRefused},
		"the Service, for now: waits": {"create Service", forbidden, v1alpha1.SandboxPending, v1alpha1.ReasonPodRefused},
		"a webhook does not answer: waits": {createPod, apierrors.NewInternalError(errors.New("failed calling webhook")),
			v1alpha1.SandboxPending, v1alpha1.ReasonPodRefused},
		"by an admission policy, which may be changed: waits": {createPod, apierrors.NewInvalid(schema.GroupKind{Kind: "Pod"}, "x", nil),
			v1alpha1.SandboxPending, v1alpha1.ReasonPodRefused},
		"by the API server's own validation: failed": {createPod, apierrors.NewInvalid(schema.GroupKind{Kind: "Pod"}, "x",
			field.ErrorList{field.Required(field.NewPath("spec"), "")}), v1alpha1.SandboxFailed, v1alpha1.ReasonSandboxRejected},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.Fails[tt.call] = tt.err
			_, after, err := w.look()
			require.NoError(t, err)
			assert.Equal(t, tt.phase, w.status().Phase)
			assert.Equal(t, tt.reason, w.ready().Reason)
			assert.Contains(t, w.ready().Message, tt.err.Error())
			assert.Equal(t, tt.call != createPolicy && tt.call != createPod, w.Read(w.name+"-0", &corev1.Pod{}))
			if tt.phase == v1alpha1.SandboxPending {
				assert.Equal(t, setup.Recheck, after, "no event tells when it may be created")
				clear(w.Fails)
				w.settle()
				assert.True(t, w.Read(w.name+"-0", &corev1.Pod{}))
			}
		})
	}
	t.Run("a server that is busy: an error, after which it is tried again", func(t *testing.T) {
		w := newWorld(t)
		w.Fails["create Service"] = apierrors.NewTooManyRequests("busy", 1)
		_, after, err := w.look()
		require.ErrorContains(t, err, "busy")
		assert.Zero(t, after)
		clear(w.Fails)
		w.settle()
	})
}

func TestChangedObject_IsRestored_ExceptForWhatOthersMaySet(t *testing.T) {
	for kind, tt := range map[string]struct {
		object client.Object
		change func(client.Object)
		told   int
	}{
		"NetworkPolicy": {&networkingv1.NetworkPolicy{}, func(o client.Object) {
			o.(*networkingv1.NetworkPolicy).Spec.Egress = []networkingv1.NetworkPolicyEgressRule{{}}
		}, 1},
		"Service": {&corev1.Service{}, func(o client.Object) {
			o.(*corev1.Service).Spec.Selector = map[string]string{"app": "theirs"}
		}, 1},
		"EndpointSlice": {&discoveryv1.EndpointSlice{}, func(o client.Object) {
			o.(*discoveryv1.EndpointSlice).Endpoints[0].Addresses = []string{"192.0.2.1"}
		}, 0},
	} {
		t.Run(kind, func(t *testing.T) {
			w := readyWorld(t)
			name := w.name
			if kind == "EndpointSlice" {
				name += "-0"
			}
			require.True(t, w.Read(name, tt.object))
			built := tt.object.DeepCopyObject()
			setuptest.Update(w.World, name, tt.object, func(o client.Object) {
				tt.change(o)
				o.SetAnnotations(map[string]string{"team": "x"})
				o.SetFinalizers([]string{"example.test/theirs"})
			})
			w.Fails["patch "+kind] = apierrors.NewConflict(schema.GroupResource{}, name, nil)
			did, after, err := w.look()
			require.NoError(t, err)
			assert.Equal(t, []string{"patch " + kind}, did, "no status is written after a conflict")
			assert.Equal(t, setup.Soon, after)
			assert.Empty(t, w.Recorded())

			clear(w.Fails)
			did, _, err = w.look()
			require.NoError(t, err)
			assert.Equal(t, []string{"patch " + kind}, did)
			assert.Len(t, w.Recorded(), tt.told)
			setuptest.Update(w.World, name, tt.object, func(o client.Object) {
				assert.Equal(t, map[string]string{"team": "x"}, o.GetAnnotations())
				assert.Equal(t, []string{"example.test/theirs"}, o.GetFinalizers())
				o.SetAnnotations(nil)
				o.SetFinalizers(nil)
			})
			tt.object.SetResourceVersion(built.(client.Object).GetResourceVersion())
			assert.Equal(t, built, tt.object)
		})
	}
}

func TestChangedPolicy_ThatMayNotBeRestored_TheSandboxIsNotReady(t *testing.T) {
	w := readyWorld(t)
	setuptest.Update(w.World, w.name, &networkingv1.NetworkPolicy{}, func(p *networkingv1.NetworkPolicy) { p.Spec.PolicyTypes = p.Spec.PolicyTypes[:1] })
	w.Fails["patch NetworkPolicy"] = apierrors.NewForbidden(schema.GroupResource{}, "x", assert.AnError)
	_, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
	assert.Equal(t, setup.Recheck, after)
}

func mirror() *corev1.Service {
	return &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "mirror"},
		Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "mirror"}, Ports: []corev1.ServicePort{{Port: 443, TargetPort: intstr.FromInt32(8443)}}}}
}

func allowsMirror(s *v1alpha1.Sandbox) {
	s.Spec.Class.Egress = &v1alpha1.Egress{AllowedServices: []v1alpha1.AllowedService{{Name: "mirror"}}}
}

func (w *world) condition(kind string) *metav1.Condition {
	w.Helper()
	return apimeta.FindStatusCondition(w.status().Conditions, kind)
}

func TestAllowedService_Changes_ThePolicyIsUpdatedInOneWrite(t *testing.T) {
	w := readyWorld(t, allowsMirror)
	assert.Equal(t, v1alpha1.ReasonServiceNotFound, w.condition(v1alpha1.ConditionEgressResolved).Reason)
	w.Create(mirror())
	assert.Equal(t, setup.Named(setuptest.Namespace, w.name), w.r.allowing(t.Context(), mirror()))
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"read Service", "patch NetworkPolicy", writeStatus}, did)
	assert.Equal(t, metav1.ConditionTrue, w.condition(v1alpha1.ConditionEgressResolved).Status)
	told := w.Recorded()
	require.Len(t, told, 1)
	assert.Contains(t, told[0], "Normal EgressUpdated", "nobody modified the policy")
}

func TestAllowedService_TheCacheLagsBehind_ThePolicyIsNotChangedBack(t *testing.T) {
	w := newWorld(t, allowsMirror)
	w.Create(mirror())
	w.settle()
	w.Lags["Service mirror"] = nil
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"read Service"}, did)
	assert.Equal(t, metav1.ConditionTrue, w.condition(v1alpha1.ConditionEgressResolved).Status)
}

// Another policy selects the pod by a label that a webhook has added, while the sandbox's Service is refused.
func TestIsolationWeakened_IsSetAndCleared_AlsoBeforeTheSandboxIsReady(t *testing.T) {
	w := newWorld(t)
	w.Fails["create Service"] = apierrors.NewForbidden(schema.GroupResource{}, "x", assert.AnError)
	w.settleRefused()
	w.pod("-0", func(pod *corev1.Pod) { pod.Labels["mesh"] = "on" })
	open := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "open"}, Spec: networkingv1.NetworkPolicySpec{
		PodSelector: metav1.LabelSelector{MatchLabels: map[string]string{"mesh": "on"}}, Egress: []networkingv1.NetworkPolicyEgressRule{{}}}}
	w.Create(open)
	assert.Equal(t, setup.Named(setuptest.Namespace, w.name), w.r.inNamespace(t.Context(), open))
	w.settleRefused()
	require.NotNil(t, w.condition(v1alpha1.ConditionIsolationWeakened))
	assert.Contains(t, w.condition(v1alpha1.ConditionIsolationWeakened).Message, "open (egress)")
	w.Delete("open", &networkingv1.NetworkPolicy{})
	w.settleRefused()
	assert.Nil(t, w.condition(v1alpha1.ConditionIsolationWeakened))
}

func TestAnotherPolicyOpensEgress_NoPodIsCreated_UntilItGoes(t *testing.T) {
	w := newWorld(t)
	w.Create(&networkingv1.NetworkPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "open"},
		Spec:       networkingv1.NetworkPolicySpec{Egress: []networkingv1.NetworkPolicyEgressRule{{}}},
	})
	w.settle()
	assert.Equal(t, v1alpha1.ReasonEgressNotIsolated, w.ready().Reason)
	assert.Contains(t, w.ready().Message, "restrict NetworkPolicy open")
	assert.False(t, w.Read(w.name+"-0", &corev1.Pod{}))
	w.Delete("open", &networkingv1.NetworkPolicy{})
	w.settle()
	assert.True(t, w.Read(w.name+"-0", &corev1.Pod{}))
}

// settleRefused reconciles a Sandbox whose Service is refused each time.
func (w *world) settleRefused() {
	w.Helper()
	_, after, err := w.look()
	require.NoError(w, err)
	require.Equal(w, 10*time.Second, after)
}

func TestAllowedService_SelectsPodsWithHostNetwork_TheConditionSaysSo(t *testing.T) {
	w := newWorld(t, allowsMirror)
	w.Create(mirror())
	behind := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "mirror-0", Labels: mirror().Spec.Selector},
		Spec: corev1.PodSpec{HostNetwork: true}}
	w.Create(behind)
	w.settle()
	told := w.condition(v1alpha1.ConditionEgressResolved)
	assert.Equal(t, v1alpha1.ReasonServiceOnHostNetwork, told.Reason)
	assert.Contains(t, told.Message, "Service agents/mirror selects pods with hostNetwork")

	w.Delete(behind.Name, &corev1.Pod{})
	w.EndPod(behind.Name)
	_, again, err := w.look()
	require.NoError(t, err)
	assert.LessOrEqual(t, again, hostNetworkTTL)
	w.Now.Step(hostNetworkTTL)
	w.settle()
	assert.Equal(t, metav1.ConditionTrue, w.condition(v1alpha1.ConditionEgressResolved).Status)
}

func TestAllowedService_ItsPodsCannotBeListed_TheSandboxIsCreated(t *testing.T) {
	w := newWorld(t, allowsMirror)
	w.Create(mirror())
	w.Fails["read PodList"] = apierrors.NewTimeoutError("the host is busy", 1)
	w.settle()
	w.assertExist(true, false, true, true)
	_, again, err := w.look()
	require.NoError(t, err)
	assert.LessOrEqual(t, again, hostNetworkTTL)
	assert.Positive(t, again)
}

func TestAllowedService_OnHostNetwork_IsCheckedAgainAlsoWhileTheNextPodIsInBackoff(t *testing.T) {
	w := readyWorld(t, allowsMirror)
	w.Create(mirror(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "mirror-0", Labels: mirror().Spec.Selector},
		Spec: corev1.PodSpec{HostNetwork: true}})
	for i := range 9 { // until the delay is longer than hostNetworkTTL
		w.Now.Step(minBackoff << max(0, min(i-1, 6)))
		w.pod(fmt.Sprint("-", i), evicted)
		w.settle()
	}
	require.Equal(t, w.name+"-8", w.status().PodName)
	_, again, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, hostNetworkTTL, again)
}

func TestGatewayOnly_HasOnlyAPodAndAPolicy_WhichKeepsTheRuntimesPodsOut(t *testing.T) {
	w := readyWorld(t, func(s *v1alpha1.Sandbox) { s.Spec.Class.GatewayOnly = true })
	w.assertExist(true, false, false, true)
	assert.Equal(t, map[string]string{"mcp": "gateway-only.invalid:8080"}, w.status().Addresses)
	policy := &networkingv1.NetworkPolicy{}
	require.True(t, w.Read(w.name, policy))
	var admitted []string
	for _, peer := range policy.Spec.Ingress[0].From {
		admitted = append(admitted, peer.PodSelector.MatchLabels["app.kubernetes.io/name"])
	}
	assert.Equal(t, []string{"sandbox-apiserver", "sandbox-gateway"}, admitted)

	w.pod("-0", evicted)
	w.settle()
	assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
	w.answers("-1")
	w.settle()
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
}
