package sandboxes

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// sessionGoes passes sessions that no longer exist.
func sessionGoes() predicate.TypedPredicate[*v1alpha1.AgentSession] {
	return predicate.TypedFuncs[*v1alpha1.AgentSession]{
		CreateFunc: func(event.TypedCreateEvent[*v1alpha1.AgentSession]) bool { return false },
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.AgentSession]) bool { return e.ObjectOld.UID != e.ObjectNew.UID },
	}
}

// notOwnStatus drops the events of this controller's own writes to the status.
func notOwnStatus() predicate.TypedPredicate[*v1alpha1.Sandbox] {
	return predicate.TypedFuncs[*v1alpha1.Sandbox]{
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.Sandbox]) bool {
			before, after := e.ObjectOld, e.ObjectNew
			return before.UID != after.UID || before.Generation != after.Generation || after.DeletionTimestamp != nil ||
				!equality.Semantic.DeepEqual(before.Annotations, after.Annotations)
		},
	}
}

// claimEnds passes claims that no longer need their Sandbox, or have moved to another.
func claimEnds() predicate.TypedPredicate[*v1alpha1.SandboxClaim] {
	return predicate.TypedFuncs[*v1alpha1.SandboxClaim]{
		CreateFunc: func(event.TypedCreateEvent[*v1alpha1.SandboxClaim]) bool { return false },
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.SandboxClaim]) bool {
			before, after := e.ObjectOld, e.ObjectNew
			moved := lifecycle.Admitted(before) && before.Status.SandboxName != after.Status.SandboxName
			return moved || needsSandbox(before) && !needsSandbox(after) || before.UID != after.UID ||
				after.Spec.Enrolment != nil && after.DeletionTimestamp != nil
		},
	}
}

// hostsReplaced passes claims that have a new list of hosts.
func hostsReplaced() predicate.TypedPredicate[*v1alpha1.SandboxClaim] {
	return predicate.TypedFuncs[*v1alpha1.SandboxClaim]{
		CreateFunc: func(e event.TypedCreateEvent[*v1alpha1.SandboxClaim]) bool { // the watch may have been interrupted
			return e.Object.Status.Hosts != nil && e.Object.Status.SandboxName != "" && !e.IsInInitialList
		},
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.SandboxClaim]) bool {
			return e.ObjectOld.Status.Hosts.GetGeneration() != e.ObjectNew.Status.Hosts.GetGeneration()
		},
	}
}

// changed drops the creation of objects, because this controller creates them itself. It passes those that exist when
// the controller starts, because their Sandbox may no longer exist.
func changed[T client.Object]() predicate.TypedPredicate[T] {
	return predicate.TypedFuncs[T]{
		CreateFunc: func(e event.TypedCreateEvent[T]) bool { return e.IsInInitialList },
		UpdateFunc: predicate.TypedResourceVersionChangedPredicate[T]{}.Update,
	}
}

// created passes objects that were created since the controller started.
func created[T client.Object]() predicate.TypedPredicate[T] {
	return predicate.TypedFuncs[T]{
		CreateFunc: func(e event.TypedCreateEvent[T]) bool { return !e.IsInInitialList },
		UpdateFunc: func(event.TypedUpdateEvent[T]) bool { return false },
		DeleteFunc: func(event.TypedDeleteEvent[T]) bool { return false },
	}
}

// podStateChanged passes the changes of a pod that may affect its Sandbox. Most of the about seven updates in a pod's
// life do not.
func podStateChanged() predicate.TypedPredicate[*corev1.Pod] {
	return predicate.TypedFuncs[*corev1.Pod]{
		CreateFunc: func(e event.TypedCreateEvent[*corev1.Pod]) bool {
			return e.IsInInitialList || stateOf(e.Object) != stateOf(&corev1.Pod{ObjectMeta: e.Object.ObjectMeta})
		},
		UpdateFunc: func(e event.TypedUpdateEvent[*corev1.Pod]) bool {
			before, after := e.ObjectOld, e.ObjectNew
			return before.UID != after.UID || stateOf(before) != stateOf(after) ||
				!equality.Semantic.DeepEqual(before.Labels, after.Labels) ||
				!equality.Semantic.DeepEqual(before.OwnerReferences, after.OwnerReferences)
		},
	}
}

// podState is the part of a pod that this controller uses.
type podState struct {
	// ips change if the pod's network is set up again.
	ips                   string // while it runs, or if its egress proxy must know them
	node                  string // while it needs an image volume there
	ready, ended, deleted bool
	runs                  bool // the main container of a sandbox that is not ready runs
	browses               bool // the container of an enrolment runs
	restarts              int32
	observed              lifecycle.PodObserved
	reusable              reuse.Container
}

func stateOf(pod *corev1.Pod) podState {
	state := podState{
		ready:    hostobjects.PodReady(pod),
		ended:    podstate.Ended(pod),
		deleted:  pod.DeletionTimestamp != nil,
		runs:     sandboxpod.SandboxRuns(pod),
		browses:  pod.Labels[v1alpha1.LabelEnrolment] != "" && sandboxpod.BrowserStart(pod) != nil,
		restarts: podstate.Restarts(pod),
		observed: podstate.Observe(pod),
		reusable: reuse.ContainerOf(pod),
	}
	if state.ready || state.runs || pod.Labels[v1alpha1.LabelEgress] != "" {
		state.ips = fmt.Sprint(pod.Status.PodIPs)
	}
	if sandboxpod.HasImageVolume(pod) {
		state.node = pod.Spec.NodeName
	}
	return state
}

// targetsChanged passes changes of the pods and ports that a Service selects.
func targetsChanged() predicate.TypedPredicate[*corev1.Service] {
	return predicate.TypedFuncs[*corev1.Service]{
		CreateFunc: func(e event.TypedCreateEvent[*corev1.Service]) bool { return !e.IsInInitialList },
		UpdateFunc: func(e event.TypedUpdateEvent[*corev1.Service]) bool {
			before, after := e.ObjectOld, e.ObjectNew
			return before.Spec.Type != after.Spec.Type || before.Spec.ClusterIP != after.Spec.ClusterIP ||
				!equality.Semantic.DeepEqual(before.Spec.Selector, after.Spec.Selector) ||
				!equality.Semantic.DeepEqual(before.Spec.Ports, after.Spec.Ports)
		},
	}
}

// foreignPolicyChanged passes changes of the NetworkPolicies that may select the pods of other Sandboxes. A Sandbox's
// own policy selects only its own pod.
func foreignPolicyChanged() predicate.TypedPredicate[*networkingv1.NetworkPolicy] {
	foreign := func(policy *networkingv1.NetworkPolicy) bool {
		one := policies.OneSandbox(policy)
		return one == "" || hostobjects.SandboxUID(policy) != one && hostobjects.ProxyOf(policy) != string(one)
	}
	return predicate.TypedFuncs[*networkingv1.NetworkPolicy]{
		CreateFunc: func(e event.TypedCreateEvent[*networkingv1.NetworkPolicy]) bool {
			return !e.IsInInitialList && foreign(e.Object)
		},
		DeleteFunc: func(e event.TypedDeleteEvent[*networkingv1.NetworkPolicy]) bool { return foreign(e.Object) },
		UpdateFunc: func(e event.TypedUpdateEvent[*networkingv1.NetworkPolicy]) bool {
			return (foreign(e.ObjectOld) || foreign(e.ObjectNew)) &&
				!equality.Semantic.DeepEqual(e.ObjectOld.Spec, e.ObjectNew.Spec)
		},
	}
}
