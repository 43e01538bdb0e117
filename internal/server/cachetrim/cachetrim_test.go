package cachetrim

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
)

func trim[T client.Object](t *testing.T, object T) T {
	t.Helper()
	out, err := Trim(object)
	require.NoError(t, err)
	return out.(T)
}

// An informer gives what it has trimmed already once more where it fills its cache by a watch.
func TestTrimmedObject_TrimmedAgain_StaysAsItIs(t *testing.T) {
	for _, h := range held {
		t.Run(h.kind, func(t *testing.T) {
			once := trim(t, h.of(standingClaim(t, 1)))
			before := once.DeepCopyObject()
			assert.Equal(t, before, trim(t, once))
			assert.NotEqual(t, h.of(standingClaim(t, 1)), once)
		})
	}
}

// The tests of the controllers read trimmed objects as well.
func TestWhatTheControllersRead_SurvivesTheTrim(t *testing.T) {
	whole, s := standingClaim(t, 1), standingClaim(t, 1)
	for _, h := range held {
		before, after := h.of(whole), trim(t, h.of(s))
		assert.Equal(t, before.GetUID(), after.GetUID())
		assert.Equal(t, before.GetResourceVersion(), after.GetResourceVersion())
		assert.Equal(t, before.GetLabels(), after.GetLabels())
		assert.Equal(t, before.GetOwnerReferences(), after.GetOwnerReferences())
		assert.Equal(t, before.GetFinalizers(), after.GetFinalizers())
	}
	whole.claim.Spec.RequestedBy = nil // read by nobody
	assert.Equal(t, whole.claim.Spec, s.claim.Spec)
	assert.Equal(t, whole.claim.Status, s.claim.Status)
	assert.Equal(t, whole.sandbox.Spec, s.sandbox.Spec)
	assert.Equal(t, whole.sandbox.Status, s.sandbox.Status)
	assert.True(t, policies.SameNetworkPolicy(policies.NetworkPolicy(whole.sandbox, "sandbox-system", nil), s.policy))
	assert.True(t, hostobjects.SameService(hostobjects.Service(whole.sandbox), s.service))
	assert.True(t, hostobjects.SameEndpointSlice(hostobjects.EndpointSlice(whole.sandbox, s.service.Spec.ClusterIP, s.pod), s.slice))
}

func TestWhatSandboxesHaveInCommon_IsHeldOnce(t *testing.T) {
	a, b, other := standingClaim(t, 1), standingClaim(t, 2), standingClaim(t, 3)
	other.sandbox.Spec.Class.Image = "theirs"
	for _, s := range []standing{a, b, other} {
		for _, h := range held {
			trim(t, h.of(s))
		}
	}
	assert.Same(t, unsafe.SliceData(a.sandbox.Spec.Class.Ports), unsafe.SliceData(b.sandbox.Spec.Class.Ports))
	assert.Same(t, unsafe.SliceData(a.policy.Spec.Ingress), unsafe.SliceData(b.policy.Spec.Ingress))
	assert.Equal(t, reflect.ValueOf(a.pod.Labels).Pointer(), reflect.ValueOf(a.policy.Labels).Pointer(), "the labels of one sandbox's objects")
	assert.Same(t, unsafe.SliceData(a.service.Spec.Ports), unsafe.SliceData(b.service.Spec.Ports))
	assert.Equal(t, "theirs", other.sandbox.Spec.Class.Image)
	assert.NotEqual(t, a.policy.Spec.PodSelector, b.policy.Spec.PodSelector)
}

func TestOtherKinds_LoseManagedFieldsAlone(t *testing.T) {
	whole := &omniav1alpha1.AgentRuntime{
		ObjectMeta: metav1.ObjectMeta{Name: "my-agent", Labels: map[string]string{"team": "x"}, Annotations: map[string]string{"a": "b"}},
		Spec:       omniav1alpha1.AgentRuntimeSpec{Sandbox: &omniav1alpha1.AgentRuntimeSandbox{Enabled: true, MaxConcurrent: ptr.To[int32](7)}},
	}
	given := whole.DeepCopy()
	given.ManagedFields = []metav1.ManagedFieldsEntry{writtenBy("m", "", statusFields)}
	assert.Equal(t, whole, trim(t, given))
}

// Of a Service that is no sandbox's, only its address and where it leads are read.
func TestServiceOfOthers_IsHeldForWhereItLeads(t *testing.T) {
	spec := corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer, Selector: map[string]string{"app": "mirror"}, Ports: []corev1.ServicePort{{Port: 443}}}
	whole := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "mirror", Annotations: map[string]string{"long": "text"}}, Spec: spec}
	whole.Spec.ClusterIP, whole.Spec.LoadBalancerSourceRanges = "10.0.0.1", []string{"192.0.2.0/24"}
	spec.ClusterIP = "10.0.0.1"
	assert.Equal(t, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "mirror"}, Spec: spec}, trim(t, whole))
}

func TestAnnotations_OnlyWhatTheControllersRead(t *testing.T) {
	const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	meta := func(text string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Annotations: map[string]string{v1alpha1.AnnotationTraceparent: text, v1alpha1.AnnotationKeep: "a", "team": "x"}}
	}
	once := &metav1.MicroTime{}
	waits, keep := map[string]string{v1alpha1.AnnotationTraceparent: traceparent}, map[string]string{v1alpha1.AnnotationKeep: "a"}
	assert.Equal(t, waits, trim(t, &v1alpha1.SandboxClaim{ObjectMeta: meta(traceparent)}).Annotations)
	assert.Nil(t, trim(t, &v1alpha1.SandboxClaim{ObjectMeta: meta("by hand, and at any length")}).Annotations)
	assert.Nil(t, trim(t, &v1alpha1.SandboxClaim{ObjectMeta: meta(traceparent), Status: v1alpha1.SandboxClaimStatus{BoundAt: once}}).Annotations)
	assert.Len(t, trim(t, &v1alpha1.Sandbox{ObjectMeta: meta(traceparent)}).Annotations, 2)
	assert.Equal(t, keep, trim(t, &v1alpha1.Sandbox{ObjectMeta: meta(traceparent), Status: v1alpha1.SandboxStatus{ReadyAt: once}}).Annotations)
}

// Whoever may write in one namespace could otherwise fill the controllers' memory.
func TestObjectsOfOthers_AreSmall_HoweverLargeTheyAre(t *testing.T) {
	labels, owners := map[string]string{}, []metav1.OwnerReference{}
	endpoints := make([]discoveryv1.Endpoint, 1000)
	var ports []discoveryv1.EndpointPort
	for i := range 10000 {
		labels[fmt.Sprint("l", i)] = "x"
		owners = append(owners, metav1.OwnerReference{Name: fmt.Sprint("o", i)})
		ports = append(ports, discoveryv1.EndpointPort{Port: ptr.To(int32(i))})
	}
	meta := metav1.ObjectMeta{Name: "theirs", Labels: labels, OwnerReferences: owners, Finalizers: slices.Sorted(maps.Keys(labels))}
	rule := networkingv1.NetworkPolicyIngressRule{From: make([]networkingv1.NetworkPolicyPeer, 10000)}
	for _, object := range []interface {
		client.Object
		Size() int
	}{
		&corev1.Pod{ObjectMeta: meta},
		&corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Selector: labels, Ports: make([]corev1.ServicePort, 10000)}},
		&discoveryv1.EndpointSlice{ObjectMeta: meta, Endpoints: endpoints, Ports: ports},
		&networkingv1.NetworkPolicy{ObjectMeta: meta, Spec: networkingv1.NetworkPolicySpec{Ingress: []networkingv1.NetworkPolicyIngressRule{rule}}},
	} {
		assert.Greater(t, object.Size(), 100<<10)
		assert.Less(t, trim(t, object).Size(), 1<<10, "%T", object)
	}
}
