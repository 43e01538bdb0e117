// Package step has what the steps of the Sandbox controller share: their signature, and the state of one reconcile.
package step

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Func is a step. It changes the Sandbox's status in memory. The first obstacle becomes the reason why the Sandbox is
// not Ready, and blocks the steps that depend on this one. An error ends the reconcile, and discards the changes since
// the last checkpoint.
type Func func(context.Context, *Work) (lifecycle.Obstacle, error)

// Work is the state of one reconcile.
type Work struct {
	// Sandbox has the new status, and Stored the status that was last read or written.
	Sandbox, Stored *v1alpha1.Sandbox
	Claim           Claim
	// Resumes means that the Sandbox was suspended, so that it lacks its NetworkPolicy.
	Resumes bool
	Clock   clock.PassiveClock
	// Checkpoint writes the status now. A step calls it before an action that a new leader must know about.
	Checkpoint func(context.Context) error

	// The steps set the remaining fields.

	Egress *Egress
	// Policy is the NetworkPolicy that the Sandbox should have, and HasPolicy means that it has it.
	Policy    *networkingv1.NetworkPolicy
	HasPolicy bool
	// Pod is nil while the Sandbox has none.
	Pod *corev1.Pod
	// ClusterIP is the address of the Sandbox's Service, or of an enrolment's pod; empty until there is one.
	ClusterIP string
	Seen      lifecycle.Observed
	// RequeueAfter is the delay of a requeue for a change that no event reports; zero if there is none.
	RequeueAfter time.Duration
}

// Egress is what a sandbox may reach. It follows from the class, and from the selectors and ports of the Services that
// the class allows.
type Egress struct {
	Rules  []networkingv1.NetworkPolicyEgressRule
	Faults []lifecycle.EgressFault
	// Services are those that the class allows, as far as they exist.
	Services map[types.NamespacedName]*corev1.Service
	// ServiceIPs are the addresses of these Services.
	ServiceIPs []string
	// RequeueAfter is when to check a fault again, because no event reports its end; zero if there is none.
	RequeueAfter time.Duration
}

// Key returns the Sandbox's namespace and name.
func (w *Work) Key() client.ObjectKey { return client.ObjectKeyFromObject(w.Sandbox) }

// RequeueIn requeues the Sandbox after the shortest positive delay, unless an earlier requeue is due.
func (w *Work) RequeueIn(delays ...time.Duration) {
	w.RequeueAfter = setup.Soonest(w.RequeueAfter, setup.Soonest(delays...))
}

// Observe sets the pod as the later steps and the status see it. Its readiness may differ from the kubelet's report.
func (w *Work) Observe(pod *corev1.Pod) {
	w.Pod = pod
	w.Seen.Pod = podstate.Observe(pod)
}

// AwaitsFirstRestore reports whether the Sandbox's pod has never had its claim's snapshot, so that nobody has used it.
func (w *Work) AwaitsFirstRestore() bool {
	return w.Claim.Snapshot != nil && w.Sandbox.Status.Restored == nil
}

// SetPhase sets the Sandbox's phase and its Ready condition.
func (w *Work) SetPhase(assessed lifecycle.Assessment) {
	s := w.Sandbox
	lifecycle.SetAssessment(s, assessed, w.Clock.Now())
	if assessed.Phase == v1alpha1.SandboxReady {
		host := w.ClusterIP
		if s.Spec.Class.GatewayOnly && !s.RunsOnce() {
			host = v1alpha1.GatewayOnlyHost
		}
		s.Status.Addresses = hostobjects.Addresses(s, host)
	}
}

// SetCondition sets another condition of the Sandbox.
func (w *Work) SetCondition(condition metav1.Condition) {
	condition.ObservedGeneration = w.Sandbox.Generation
	condition.LastTransitionTime = metav1.Time{Time: w.Clock.Now()}
	apimeta.SetStatusCondition(&w.Sandbox.Status.Conditions, condition)
}

// ErrChanged means that an object has changed since it was read, so the Sandbox must be reconciled again.
var ErrChanged = errors.New("changed since it was read")

// AsChanged returns ErrChanged for a write that has met another version of its object, and any other error as it is.
func AsChanged(err error) error {
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return ErrChanged
	}
	return err
}

// LockedPatch returns a patch of the changes since before, which fails if somebody else has changed the object.
func LockedPatch(before client.Object) client.Patch {
	return client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
}

// PodKey returns the key of the pod that a Sandbox's status names.
func PodKey(s *v1alpha1.Sandbox) client.ObjectKey {
	return client.ObjectKey{Namespace: s.Namespace, Name: s.Status.PodName}
}

// ControlSecret returns the secret by which the tool server in that pod recognises the controller.
func ControlSecret(ring keys.Ring, s *v1alpha1.Sandbox) string {
	return ring.Newest().ControlSecret(string(s.UID), s.Status.PodName)
}

// ToolServerAt returns the address of the tool server in a pod that runs.
func ToolServerAt(s *v1alpha1.Sandbox, pod *corev1.Pod) string {
	port, _ := s.Spec.Class.ToolPort()
	return hostobjects.Addresses(s, pod.Status.PodIPs[0].IP)[port.Name]
}
