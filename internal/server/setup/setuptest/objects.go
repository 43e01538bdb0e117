package setuptest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// Names of the objects in each World.
const (
	Namespace   = "agents"
	RuntimeName = "my-agent"
	ClassName   = "shell"
)

// Runtime is an AgentRuntime that may have sandboxes.
func Runtime() *omniav1alpha1.AgentRuntime {
	return &omniav1alpha1.AgentRuntime{
		ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: RuntimeName},
		Spec:       omniav1alpha1.AgentRuntimeSpec{Sandbox: &omniav1alpha1.AgentRuntimeSandbox{Enabled: true}},
	}
}

// Class is the class that claims name.
func Class() *v1alpha1.ClusterSandboxClass {
	limits := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: resource.MustParse("1Gi")}
	return &v1alpha1.ClusterSandboxClass{
		ObjectMeta: metav1.ObjectMeta{Name: ClassName},
		Spec: v1alpha1.ClusterSandboxClassSpec{SandboxClassSpec: v1alpha1.SandboxClassSpec{
			Image: "shell:1", Ports: []v1alpha1.ClassPort{{Name: "mcp", Port: 8080}}, Resources: corev1.ResourceRequirements{Limits: limits},
		}},
	}
}

// Claim is a new claim with its own session.
func Claim(name string) *v1alpha1.SandboxClaim {
	return &v1alpha1.SandboxClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: name, UID: types.UID("uid-of-" + name), Generation: 1},
		Spec: v1alpha1.SandboxClaimSpec{
			AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: RuntimeName},
			ClassRef:        v1alpha1.ClassReference{Name: ClassName, Kind: v1alpha1.ClusterSandboxClassKind}, SessionID: "session-of-" + name,
		},
		Status: v1alpha1.SandboxClaimStatus{QueuedAt: &metav1.MicroTime{Time: Began}},
	}
}

// Sandbox is a new Sandbox that is bound to a claim.
func Sandbox(claim *v1alpha1.SandboxClaim) *v1alpha1.Sandbox {
	return &v1alpha1.Sandbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: claim.Namespace, Name: hostobjects.Name(claim.RuntimeName(), claim.UID)},
		Spec: v1alpha1.SandboxSpec{
			AgentRuntimeRef: claim.Spec.AgentRuntimeRef, ClassRef: claim.Spec.ClassRef, Class: Class().Spec.SandboxClassSpec,
			ClaimRef: &v1alpha1.ClaimReference{Kind: v1alpha1.SandboxClaimKind, Name: claim.Name, UID: claim.UID},
		},
	}
}

// complete sets what the API server sets in a new object, and a finalizer on pods that EndPod removes.
func (w *World) complete(object client.Object) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.created++; object.GetUID() == "" {
		object.SetUID(types.UID(fmt.Sprintf("uid-%d", w.created)))
	}
	switch o := object.(type) {
	case *corev1.Pod:
		o.CreationTimestamp, o.Finalizers = metav1.Time{Time: w.Now.Now()}, append(o.Finalizers, kubelet)
	case *corev1.Service:
		if o.Spec.ClusterIP == "" {
			o.Spec.ClusterIP = fmt.Sprintf("10.0.0.%d", w.created)
		}
	case *v1alpha1.Sandbox:
		if o.Status.Phase == "" {
			o.Generation, o.Finalizers = 1, append(o.Finalizers, v1alpha1.FinalizerHost)
			o.Status.Phase, o.Status.PodName = v1alpha1.SandboxPending, sandboxpod.PodName(o.Name, 0)
			o.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: 1,
				LastTransitionTime: metav1.Time{Time: w.Now.Now()}, Reason: v1alpha1.ReasonCreating, Message: lifecycle.CreatingMessage}}
		}
	}
}

// api returns the client of the object's cluster.
func (w *World) api(object client.Object) client.WithWatch {
	if _, err := w.own.GroupVersionKindFor(object); err == nil {
		return w.own
	}
	return w.host
}

// Create creates objects, as another client would.
func (w *World) Create(objects ...client.Object) {
	w.Helper()
	for _, object := range objects {
		w.complete(object)
		require.NoError(w, w.api(object).Create(w.Context(), object))
	}
}

// Read reads an object by its name, and says whether it exists.
func (w *World) Read(name string, into client.Object) bool {
	w.Helper()
	err := w.api(into).Get(w.Context(), client.ObjectKey{Namespace: Namespace, Name: name}, into)
	require.NoError(w, client.IgnoreNotFound(err))
	return err == nil
}

// Update changes an object and its status, as another client would.
func Update[T client.Object](w *World, name string, into T, change func(T)) T {
	w.Helper()
	require.True(w, w.Read(name, into), "%T %s", into, name)
	change(into)
	changed := into.DeepCopyObject().(client.Object)
	require.NoError(w, w.api(into).Update(w.Context(), into))
	changed.SetResourceVersion(into.GetResourceVersion())
	// For Kubernetes' own kinds, the first update ignores the status.
	require.NoError(w, client.IgnoreNotFound(w.api(into).Status().Update(w.Context(), changed)))
	return into
}

// Delete deletes an object by its name, as another client would.
func (w *World) Delete(name string, object client.Object) {
	w.Helper()
	require.True(w, w.Read(name, object), "%T %s", object, name)
	w.deletedAt.LoadOrStore(object.GetUID(), w.Now.Now())
	require.NoError(w, w.api(object).Delete(w.Context(), object))
}

// EndPod ends the containers of a pod. If the pod is being deleted, it is removed.
func (w *World) EndPod(name string) {
	w.Helper()
	Update(w, name, &corev1.Pod{}, func(pod *corev1.Pod) { pod.Finalizers = nil })
}

// Reconcile calls the reconciler once for an object. It returns the writes and the live reads, in order.
func (w *World) Reconcile(by reconcile.Reconciler, name string) ([]string, reconcile.Result, error) {
	w.Helper()
	w.did, w.lent = nil, nil
	result, err := by.Reconcile(w.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: Namespace, Name: name}})
	for _, lent := range w.lent {
		assert.Equal(w, lent[1], lent[0], "a cached object was written to")
	}
	return w.did, result, err
}

// Settle calls the reconciler until it writes nothing more, and returns its last result.
func (w *World) Settle(by reconcile.Reconciler, name string) reconcile.Result {
	w.Helper()
	for range 6 {
		did, result, err := w.Reconcile(by, name)
		require.NoError(w, err)
		if !slices.ContainsFunc(did, func(call string) bool { return !strings.HasPrefix(call, "read ") }) {
			return result
		}
	}
	require.Fail(w, "the reconciler does not stop writing", "last: %v", w.did)
	return reconcile.Result{}
}

// Told returns the Events since the last call, as type, reason and note.
func (w *World) Recorded() []string {
	var out []string
	for len(w.recorded.Events) > 0 {
		out = append(out, <-w.recorded.Events)
	}
	return out
}

// selects says whether an object matches a list's field selector.
func (w *World) selects(selector fields.Selector, kind string, object client.Object) bool {
	return !slices.ContainsFunc(selector.Requirements(), func(asked fields.Requirement) bool {
		return !slices.Contains(w.indexes[kind+" by "+asked.Field](object), asked.Value)
	})
}

// Rest makes a Sandbox one that is suspended, and whose pod has gone.
func Rest(s *v1alpha1.Sandbox) {
	s.Spec.OperatingMode = v1alpha1.OperatingSuspended
	lifecycle.SetAssessment(s, lifecycle.Assessment{Phase: v1alpha1.SandboxSuspended, Reason: v1alpha1.ReasonSuspended}, Began)
}
