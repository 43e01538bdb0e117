package sandboxes

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/proxies"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/cleaning"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/network"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/rosters"
)

const (
	// workers is how many Sandboxes are reconciled at once. With more, new Sandboxes would keep the host's API server
	// so busy that one whose pod is ready would have to wait.
	workers = 8
	// byAllowedService indexes Sandboxes by the Services that their class allows.
	byAllowedService = "allowed-service"
)

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters, egress *proxies.Reconciler, found Findings) error {
	r := newReconciler(to, egress, &found)
	if err := addIndexes(ctx, to); err != nil {
		return err
	}
	if err := setup.Fill(ctx, to.Host.Cache, setup.Namespace()); err != nil {
		return err
	}
	host, own := to.Host.Cache, to.Own.Cache
	err := builder.ControllerManagedBy(to.Manager).Named("sandbox").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(own, &v1alpha1.Sandbox{}, setup.Itself, notReadyFirst,
			notOwnStatus(), predicate.Not(setup.Taken()))).
		WatchesRawSource(setup.WatchBatched(own, &v1alpha1.Sandbox{}, setup.Itself, setup.TakenDelay, setup.Taken())).
		WatchesRawSource(setup.Watch(own, &v1alpha1.Sandbox{}, ifAwaited, nil, setup.Taken())).
		WatchesRawSource(setup.Watch(own, &v1alpha1.SandboxClaim{}, sandboxOfClaim, nil,
			r.rememberDeletions(), predicate.Or(claimEnds(), hostsReplaced()))).
		WatchesRawSource(setup.Watch(own, &v1alpha1.AgentSession{}, sandboxOfSession, nil, sessionGoes())).
		WatchesRawSource(setup.Watch(host, &corev1.Pod{}, r.withGroup, podPriority,
			r.pods.RememberLastState(), podStateChanged())).
		WatchesRawSource(setup.Watch(host, &discoveryv1.EndpointSlice{}, sandboxOf, nil,
			changed[*discoveryv1.EndpointSlice]())).
		WatchesRawSource(setup.Watch(host, &corev1.Service{}, sandboxOf, nil, changed[*corev1.Service]())).
		WatchesRawSource(setup.Watch(host, &corev1.Service{}, r.allowing, nil, targetsChanged())).
		WatchesRawSource(setup.Watch(host, &networkingv1.NetworkPolicy{}, sandboxOf, nil,
			changed[*networkingv1.NetworkPolicy]())).
		WatchesRawSource(setup.Watch(host, &networkingv1.NetworkPolicy{}, r.inNamespace, nil, foreignPolicyChanged())).
		WatchesRawSource(setup.Watch(host, &networkingv1.NetworkPolicy{}, r.ofNoSandbox, nil,
			created[*networkingv1.NetworkPolicy]())).
		WatchesRawSource(setup.Watch[client.Object](host, &appsv1.Deployment{}, r.usingProxy, nil)).
		WatchesRawSource(setup.Watch[client.Object](host, &corev1.Service{}, r.usingProxy, nil)).
		WatchesRawSource(r.readiness).
		WatchesRawSource(&r.restore.Restores).
		WatchesRawSource(&r.cleaning.Orders).
		WatchesRawSource(&r.rosters.Deliveries).
		WatchesRawSource(&r.hosts.Confirmations).
		Complete(r)
	if err != nil {
		return fmt.Errorf("building the controller of Sandboxes: %w", err)
	}
	return nil
}

func addIndexes(ctx context.Context, to setup.Clusters) error {
	for _, index := range []struct {
		in     setup.Cluster
		object client.Object
		by     string
		values client.IndexerFunc
	}{
		{to.Host, &corev1.Pod{}, objects.BySandbox, objects.SandboxBucket},
		{to.Host, &discoveryv1.EndpointSlice{}, objects.BySandbox, objects.SandboxBucket},
		{to.Host, &networkingv1.NetworkPolicy{}, network.BySelected, network.Selected},
		{to.Own, &v1alpha1.Sandbox{}, byAllowedService, allowedServices},
		{to.Own, &v1alpha1.Sandbox{}, rosters.ByGroup, rosters.GroupUID},
		{to.Own, &v1alpha1.SandboxClaim{}, cleaning.ByAwaitedPod, cleaning.AwaitedPod},
	} {
		if err := index.in.Cache.IndexField(ctx, index.object, index.by, index.values); err != nil {
			return fmt.Errorf("indexing %T by %s: %w", index.object, index.by, err)
		}
	}
	return nil
}

func allowedServices(o client.Object) []string {
	var out []string
	for _, key := range policies.AllowedServices(o.(*v1alpha1.Sandbox)) {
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
	// Its status may not have the name yet.
	return setup.Named(claim.Namespace, hostobjects.Name(claim.RuntimeName(), claim.UID))
}

// ifAwaited returns the request for a Sandbox whose new claim may be waiting for a restore or for its list of hosts,
// which must not be put off.
func ifAwaited(ctx context.Context, s *v1alpha1.Sandbox) []reconcile.Request {
	if ref := s.Spec.ClaimRef; !s.Spec.Class.HasSnapshots() && (ref == nil || !ref.HasHosts) {
		return nil
	}
	return setup.Itself(ctx, s)
}

func sandboxOfSession(_ context.Context, s *v1alpha1.AgentSession) []reconcile.Request {
	return setup.Named(s.Namespace, s.Status.SandboxName)
}

// notReadyFirst makes a new leader begin with the Sandboxes that an acquire may wait for. Nobody waits for a free one,
// so a pool that fills delays no claim.
func notReadyFirst(s *v1alpha1.Sandbox, listed bool) int {
	if s.Spec.TerminationGracePeriodSeconds != nil && !s.AtRest() { // its agent was revoked
		return setup.HighPriority
	}
	if scheduling.IsFree(s) || listed && s.Status.Phase == v1alpha1.SandboxReady && s.DeletionTimestamp == nil {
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

// withGroup returns the requests for a pod's Sandbox, and for the members that need its address.
func (r *Reconciler) withGroup(ctx context.Context, pod *corev1.Pod) []reconcile.Request {
	requests := sandboxOf(ctx, pod)
	if uid := pod.Labels[v1alpha1.LabelGroup]; uid != "" {
		requests = append(requests, r.requests(ctx, client.MatchingFields{rosters.ByGroup: uid})...)
	}
	return requests
}

// usingProxy returns the requests for the Sandboxes of the egress proxy that an object belongs to.
func (r *Reconciler) usingProxy(ctx context.Context, object client.Object) []reconcile.Request {
	proxy := hostobjects.ProxyOf(object)
	if proxy == "" {
		return nil
	}
	return r.requests(ctx, client.MatchingFields{setup.ByProxy: proxy})
}

// allowing returns the requests for the Sandboxes whose class allows a Service.
func (r *Reconciler) allowing(ctx context.Context, service *corev1.Service) []reconcile.Request {
	return r.requests(ctx, client.MatchingFields{byAllowedService: client.ObjectKeyFromObject(service).String()})
}

// inNamespace returns the requests for all Sandboxes that a NetworkPolicy may select.
func (r *Reconciler) inNamespace(ctx context.Context, policy *networkingv1.NetworkPolicy) []reconcile.Request {
	return r.requests(ctx, client.InNamespace(policy.Namespace))
}

// ofNoSandbox returns the request for the Sandbox that a NetworkPolicy claims to belong to, if there is none. Somebody
// has copied the labels of a sandbox's own policy, to open a sandbox without being noticed. The policy is deleted.
func (r *Reconciler) ofNoSandbox(ctx context.Context, policy *networkingv1.NetworkPolicy) []reconcile.Request {
	request := sandboxOf(ctx, policy)
	if len(request) == 0 {
		return nil
	}
	err := r.Own.Get(ctx, request[0].NamespacedName, &v1alpha1.Sandbox{},
		client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency)
	if !apierrors.IsNotFound(err) {
		return nil
	}
	return request
}

// requests lists Sandboxes without waiting for the controller's own writes. It is called by the informer, which
// delivers those writes to the cache.
func (r *Reconciler) requests(ctx context.Context, which client.ListOption) []reconcile.Request {
	var found v1alpha1.SandboxList
	err := r.Own.List(ctx, &found, which, client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency)
	if err != nil {
		klog.FromContext(ctx).Error(err, "Listing the Sandboxes that an event may affect")
		return nil
	}
	return setup.Each(found.Items)
}
