package sandboxes

import (
	"context"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/proxies"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

const (
	// workers is how many Sandboxes are reconciled at once. With more, new Sandboxes would keep the host's API server so busy that one whose pod is
	// ready would have to wait.
	workers = 8
	// minBackoff and maxBackoff bound the growing delay before the next pod of a Sandbox that loses one pod after another.
	minBackoff = time.Second
	maxBackoff = 5 * time.Minute

	// bySandbox indexes pods and EndpointSlices by the bucket of their Sandbox's name.
	bySandbox = "sandbox"
	// byAllowedService indexes Sandboxes by the Services that their class allows.
	byAllowedService = "allowed-service"
	// bySelected indexes a NetworkPolicy by the bucket of the Sandbox's UID if it selects only one, else by allSandboxes. Without it, each Sandbox would be
	// compared with the policies of all others in its namespace.
	bySelected   = "selected"
	allSandboxes = "all"
)

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters, egress *proxies.Reconciler, found Findings) error {
	r := &Reconciler{Clusters: to, proxies: egress, found: found, replacements: flowcontrol.NewBackOff(minBackoff, maxBackoff),
		hostNetworked: expiring.NewExpiringWithClock(to.Clock), lastStates: expiring.NewExpiringWithClock(to.Clock),
		userFiles: expiring.NewLRUExpireCacheWithClock(maxUserFiles, to.Clock), toolServers: newToolServers(to.Network.Control.Await, to.Clock)}
	r.fallbacks = expiring.NewExpiringWithClock(to.Clock)
	r.failedMounts = expiring.NewExpiringWithClock(to.Clock)
	r.reuseFailures = expiring.NewExpiringWithClock(to.Clock)
	r.nodeSpecs = expiring.NewExpiringWithClock(to.Clock)
	r.replacements.Clock = to.Clock
	r.askProxy = egress.ConfirmHosts
	if err := addIndexes(ctx, to); err != nil {
		return err
	}
	if err := setup.Fill(ctx, to.Host.Cache, setup.Namespace()); err != nil {
		return err
	}
	host, own := to.Host.Cache, to.Own.Cache
	err := builder.ControllerManagedBy(to.Manager).Named("sandbox").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(own, &v1alpha1.Sandbox{}, setup.Itself, notReadyFirst, notOwnStatus(), predicate.Not(setup.Taken()))).
		WatchesRawSource(setup.WatchBatched(own, &v1alpha1.Sandbox{}, setup.Itself, setup.TakenDelay, setup.Taken())).
		WatchesRawSource(setup.Watch(own, &v1alpha1.Sandbox{}, ifAwaited, nil, setup.Taken())).
		WatchesRawSource(setup.Watch(own, &v1alpha1.SandboxClaim{}, sandboxOfClaim, nil,
			predicate.Or(claimEnds(), hostsReplaced()))).
		WatchesRawSource(setup.Watch(own, &v1alpha1.AgentSession{}, sandboxOfSession, nil, sessionGoes())).
		WatchesRawSource(setup.Watch(host, &corev1.Pod{}, r.withGroup, podPriority, r.rememberLastState(), podStateChanged())).
		WatchesRawSource(setup.Watch(host, &discoveryv1.EndpointSlice{}, sandboxOf, nil, changed[*discoveryv1.EndpointSlice]())).
		WatchesRawSource(setup.Watch(host, &corev1.Service{}, sandboxOf, nil, changed[*corev1.Service]())).
		WatchesRawSource(setup.Watch(host, &corev1.Service{}, r.allowing, nil, targetsChanged())).
		WatchesRawSource(setup.Watch(host, &networkingv1.NetworkPolicy{}, sandboxOf, nil, changed[*networkingv1.NetworkPolicy]())).
		WatchesRawSource(setup.Watch(host, &networkingv1.NetworkPolicy{}, r.inNamespace, nil, foreignPolicyChanged())).
		WatchesRawSource(setup.Watch(host, &networkingv1.NetworkPolicy{}, r.ofNoSandbox, nil, created[*networkingv1.NetworkPolicy]())).
		WatchesRawSource(setup.Watch[client.Object](host, &appsv1.Deployment{}, r.usingProxy, nil)).
		WatchesRawSource(setup.Watch[client.Object](host, &corev1.Service{}, r.usingProxy, nil)).
		WatchesRawSource(source.Func(r.toolServers.start)).
		WatchesRawSource(&r.restores).
		WatchesRawSource(&r.orders).
		WatchesRawSource(&r.rosters).
		WatchesRawSource(&r.confirmations).
		Complete(r)
	if err != nil {
		return fmt.Errorf("building the controller of Sandboxes: %w", err)
	}
	if err := to.Manager.Add(logDeployments(to.Host)); err != nil {
		return fmt.Errorf("adding the search for sandboxes of an earlier version: %w", err)
	}
	return nil
}

func addIndexes(ctx context.Context, to setup.Clusters) error {
	nameOf := func(o client.Object) []string { return []string{bucket(hostobjects.SandboxName(o))} }
	for _, index := range []struct {
		in     setup.Cluster
		object client.Object
		by     string
		values client.IndexerFunc
	}{
		{to.Host, &corev1.Pod{}, bySandbox, nameOf},
		{to.Host, &discoveryv1.EndpointSlice{}, bySandbox, nameOf},
		{to.Host, &networkingv1.NetworkPolicy{}, bySelected, selectedBy},
		{to.Own, &v1alpha1.Sandbox{}, byAllowedService, allowedServices},
		{to.Own, &v1alpha1.Sandbox{}, byGroup, groupUID},
		{to.Own, &v1alpha1.SandboxClaim{}, byAwaitedPod, awaitedPod},
	} {
		if err := index.in.Cache.IndexField(ctx, index.object, index.by, index.values); err != nil {
			return fmt.Errorf("indexing %T by %s: %w", index.object, index.by, err)
		}
	}
	return nil
}

// bucket returns the last two characters of a name or a UID. An index with an entry for each Sandbox would take a kilobyte and a half for each. The
// few objects of a bucket are filtered after they are listed.
func bucket(id string) string { return id[max(0, len(id)-2):] }

func selectedBy(o client.Object) []string {
	if one := hostobjects.OneSandbox(o.(*networkingv1.NetworkPolicy)); one != "" {
		return []string{bucket(string(one))}
	}
	return []string{allSandboxes}
}

func allowedServices(o client.Object) []string {
	var out []string
	for _, key := range hostobjects.AllowedServices(o.(*v1alpha1.Sandbox)) {
		out = append(out, key.String())
	}
	return out
}

// sandboxOf returns the request for the Sandbox that an object in the host cluster belongs to.
func sandboxOf[T client.Object](_ context.Context, object T) []reconcile.Request {
	return setup.Named(object.GetNamespace(), hostobjects.SandboxName(object))
}

func sandboxOfClaim(_ context.Context, claim *v1alpha1.SandboxClaim) []reconcile.Request {
	if claim.Status.SandboxName != "" {
		return setup.Named(claim.Namespace, claim.Status.SandboxName)
	}
	return setup.Named(claim.Namespace, hostobjects.Name(claim.RuntimeName(), claim.UID)) // its status may not have the name yet
}

// ifAwaited returns the request for a Sandbox whose new claim may be waiting for a restore or for its list of hosts,
// which must not be put off.
func ifAwaited(ctx context.Context, s *v1alpha1.Sandbox) []reconcile.Request {
	if ref := s.Spec.ClaimRef; !s.Spec.Class.Snapshots && (ref == nil || !ref.HasHosts) {
		return nil
	}
	return setup.Itself(ctx, s)
}

func sandboxOfSession(_ context.Context, s *v1alpha1.AgentSession) []reconcile.Request {
	return setup.Named(s.Namespace, s.Status.SandboxName)
}

// sessionGoes passes sessions that no longer exist.
func sessionGoes() predicate.TypedPredicate[*v1alpha1.AgentSession] {
	return predicate.TypedFuncs[*v1alpha1.AgentSession]{
		CreateFunc: func(event.TypedCreateEvent[*v1alpha1.AgentSession]) bool { return false },
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.AgentSession]) bool { return e.ObjectOld.UID != e.ObjectNew.UID },
	}
}

// notReadyFirst makes a new leader begin with the Sandboxes that an acquire may wait for. Nobody waits for a free one, so a pool that fills delays no claim.
func notReadyFirst(s *v1alpha1.Sandbox, listed bool) int {
	if s.Spec.TerminationGracePeriodSeconds != nil && !s.AtRest() { // its agent was revoked
		return setup.HighPriority
	}
	if lifecycle.IsFree(s) || listed && s.Status.Phase == v1alpha1.SandboxReady && s.DeletionTimestamp == nil {
		return setup.LowPriority
	}
	return setup.NormalPriority
}

func podPriority(_ *corev1.Pod, listed bool) int {
	if listed {
		return setup.LowPriority
	}
	return setup.HighPriority
}

// allowing returns the requests for the Sandboxes whose class allows a Service.
func (r *Reconciler) allowing(ctx context.Context, service *corev1.Service) []reconcile.Request {
	return r.requests(ctx, client.MatchingFields{byAllowedService: client.ObjectKeyFromObject(service).String()})
}

// inNamespace returns the requests for all Sandboxes that a NetworkPolicy may select.
func (r *Reconciler) inNamespace(ctx context.Context, policy *networkingv1.NetworkPolicy) []reconcile.Request {
	return r.requests(ctx, client.InNamespace(policy.Namespace))
}

// ofNoSandbox returns the request for the Sandbox that a NetworkPolicy claims to belong to, if there is none. Somebody has copied the labels of a
// sandbox's own policy, to open a sandbox without being noticed. The policy is deleted.
func (r *Reconciler) ofNoSandbox(ctx context.Context, policy *networkingv1.NetworkPolicy) []reconcile.Request {
	request := sandboxOf(ctx, policy)
	if len(request) == 0 {
		return nil
	}
	err := r.Own.Get(ctx, request[0].NamespacedName, &v1alpha1.Sandbox{}, client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency)
	if !apierrors.IsNotFound(err) {
		return nil
	}
	return request
}

// requests lists Sandboxes without waiting for the controller's own writes. It is called by the informer, which delivers those writes to the cache.
func (r *Reconciler) requests(ctx context.Context, which client.ListOption) []reconcile.Request {
	var found v1alpha1.SandboxList
	if err := r.Own.List(ctx, &found, which, client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
		klog.FromContext(ctx).Error(err, "Listing the Sandboxes that an event may affect")
		return nil
	}
	return setup.Each(found.Items)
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

// changed drops the creation of objects, because this controller creates them itself. It passes those that exist when the controller starts,
// because their Sandbox may no longer exist.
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

// podStateChanged passes the changes of a pod that may affect its Sandbox. Most of the about seven updates in a pod's life do not.
func podStateChanged() predicate.TypedPredicate[*corev1.Pod] {
	return predicate.TypedFuncs[*corev1.Pod]{
		CreateFunc: func(e event.TypedCreateEvent[*corev1.Pod]) bool {
			return e.IsInInitialList || stateOf(e.Object) != stateOf(&corev1.Pod{ObjectMeta: e.Object.ObjectMeta})
		},
		UpdateFunc: func(e event.TypedUpdateEvent[*corev1.Pod]) bool {
			before, after := e.ObjectOld, e.ObjectNew
			return before.UID != after.UID || stateOf(before) != stateOf(after) || !equality.Semantic.DeepEqual(before.Labels, after.Labels) ||
				!equality.Semantic.DeepEqual(before.OwnerReferences, after.OwnerReferences)
		},
	}
}

// podState is the part of a pod that this controller uses.
type podState struct {
	ips                   string // while it runs, or if its egress proxy must know them. They change if its network is set up again
	node                  string // while it needs an image volume there
	ready, ended, deleted bool
	runs                  bool // the main container of a sandbox that is not ready runs
	browses               bool // the container of an enrolment runs
	restarts              int32
	observed              lifecycle.PodObserved
	reusable              reuse.Container
}

func stateOf(pod *corev1.Pod) podState {
	state := podState{ended: hostobjects.PodEnded(pod), deleted: pod.DeletionTimestamp != nil, observed: hostobjects.ObservePod(pod)}
	state.restarts = hostobjects.Restarts(pod)
	state.reusable = reuse.ContainerOf(pod)
	state.browses = pod.Labels[v1alpha1.LabelEnrolment] != "" && hostobjects.BrowserStart(pod) != nil
	state.ready, state.runs = hostobjects.PodReady(pod), hostobjects.SandboxRuns(pod)
	if state.ready || state.runs || pod.Labels[v1alpha1.LabelEgress] != "" {
		state.ips = fmt.Sprint(pod.Status.PodIPs)
	}
	if hostobjects.HasImageVolume(pod) {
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
				!equality.Semantic.DeepEqual(before.Spec.Selector, after.Spec.Selector) || !equality.Semantic.DeepEqual(before.Spec.Ports, after.Spec.Ports)
		},
	}
}

// foreignPolicyChanged passes changes of the NetworkPolicies that may select the pods of other Sandboxes. A Sandbox's own policy selects only its
// own pod.
func foreignPolicyChanged() predicate.TypedPredicate[*networkingv1.NetworkPolicy] {
	foreign := func(policy *networkingv1.NetworkPolicy) bool {
		one := hostobjects.OneSandbox(policy)
		return one == "" || hostobjects.SandboxUID(policy) != one && hostobjects.ProxyOf(policy) != string(one)
	}
	return predicate.TypedFuncs[*networkingv1.NetworkPolicy]{
		CreateFunc: func(e event.TypedCreateEvent[*networkingv1.NetworkPolicy]) bool {
			return !e.IsInInitialList && foreign(e.Object)
		},
		DeleteFunc: func(e event.TypedDeleteEvent[*networkingv1.NetworkPolicy]) bool { return foreign(e.Object) },
		UpdateFunc: func(e event.TypedUpdateEvent[*networkingv1.NetworkPolicy]) bool {
			return (foreign(e.ObjectOld) || foreign(e.ObjectNew)) && !equality.Semantic.DeepEqual(e.ObjectOld.Spec, e.ObjectNew.Spec)
		},
	}
}
