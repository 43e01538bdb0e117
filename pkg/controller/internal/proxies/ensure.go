package proxies

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// kinds are those of a proxy's objects, in the order in which they are deleted.
func kinds() []client.Object {
	return []client.Object{&appsv1.Deployment{}, &policyv1.PodDisruptionBudget{}, &corev1.Service{}, &networkingv1.NetworkPolicy{}}
}

// ensure creates or repairs the objects of the proxy that these Sandboxes have, the NetworkPolicy first.
func (r *Reconciler) ensure(ctx context.Context, users []*v1alpha1.Sandbox) (err error) {
	s := users[0]
	p := &egressproxy.Proxy{ProxySettings: r.Network.ProxySettings, Egress: s.Spec.Egress, Platform: r.Platform}
	p.ServerPeers = policies.ToPodEndpoint(r.ServerNamespace, r.Network.PodPort, r.Network.PodEndpointCIDRs).To
	if p.Namespace, err = r.ReadNamespace(ctx, s.Namespace); err != nil || p.Namespace.GetDeletionTimestamp() != nil {
		return err
	}
	if p.Server, err = r.PodEndpoint(ctx); err != nil {
		return err
	}
	var names []string
	for _, bound := range p.Egress.Connections {
		names = append(names, bound.Name)
	}
	find, err := r.Connections(ctx, s.Namespace, names...)
	if err != nil {
		return err
	}
	p.Secrets = rules.Secrets(connections.Rules(p.Egress, find))
	if err := apply(ctx, r.Host, p.NetworkPolicy(), func(built, live *networkingv1.NetworkPolicy) { live.Spec = built.Spec }); err != nil {
		return err
	}
	if err := r.ensureService(ctx, p, users); err != nil {
		return err
	}
	p.HostAddresses, err = r.ensureHostServices(ctx, p)
	if err != nil {
		return err
	}
	if err := apply(ctx, r.Host, p.Deployment(), restoreDeployment); err != nil {
		return err
	}
	return apply(ctx, r.Host, p.Budget(), func(built, live *policyv1.PodDisruptionBudget) { live.Spec = built.Spec })
}

// ensureService gives a Service that was deleted the address that running sandboxes know, unless another has taken that.
func (r *Reconciler) ensureService(ctx context.Context, p *egressproxy.Proxy, users []*v1alpha1.Sandbox) error {
	slices.SortFunc(users, func(a, b *v1alpha1.Sandbox) int { return b.CreationTimestamp.Compare(a.CreationTimestamp.Time) })
	key, known := keyOf(users[0]), ""
	for _, s := range users {
		known = cmp.Or(known, s.Status.EgressAddress)
	}
	err := apply(ctx, r.Host, p.Service(known), hostobjects.RestoreService)
	if known == "" || !apierrors.IsInvalid(err) {
		r.takenSince.Delete(key)
		return err
	}
	// The API server frees an address only a moment after its Service has gone.
	if since, _ := r.takenSince.LoadOrStore(key, r.Clock.Now()); r.Clock.Since(since.(time.Time)) < setup.Recheck {
		return err
	}
	return apply(ctx, r.Host, p.Service(""), hostobjects.RestoreService)
}

// ensureHostServices returns the address of each host with plain TCP. Sandboxes get these addresses from the proxy with
// each lookup, so a Service that was deleted may come back with another.
func (r *Reconciler) ensureHostServices(ctx context.Context, p *egressproxy.Proxy) (map[string]netip.Addr, error) {
	addresses := map[string]netip.Addr{}
	services := p.HostServices()
	for _, host := range slices.Sorted(maps.Keys(services)) {
		service := services[host]
		err := apply(ctx, r.Host, service, func(built, live *corev1.Service) {
			hostobjects.RestoreService(built, live)
			service = live
		})
		if err != nil {
			return nil, err
		}
		addresses[host], err = netip.ParseAddr(service.Spec.ClusterIP)
		if err != nil {
			return nil, fmt.Errorf("the Service %s has no cluster IP: delete it", client.ObjectKeyFromObject(service))
		}
	}
	return addresses, nil
}

// restoreDeployment leaves what the API server and webhooks have added, and more replicas.
func restoreDeployment(built, live *appsv1.Deployment) {
	live.Spec.Replicas, live.Spec.Paused = ptr.To(max(ptr.Deref(live.Spec.Replicas, 0), *built.Spec.Replicas)), false
	if !equality.Semantic.DeepDerivative(built.Spec.Template, live.Spec.Template) {
		live.Spec.Template = built.Spec.Template
	}
}

// apply creates an object, or writes what restore changes in the existing one.
func apply[T any, P interface {
	*T
	client.Object
}](ctx context.Context, host setup.Cluster, built P, restore func(built, live P)) error {
	key, live := client.ObjectKeyFromObject(built), P(new(T))
	err := host.Get(ctx, key, live)
	if apierrors.IsNotFound(err) {
		if err = host.Create(ctx, built); !apierrors.IsAlreadyExists(err) {
			return err
		}
		err = host.Live.Get(ctx, key, live) // it has lost the label that the cache selects
	}
	if err != nil {
		return err
	}
	proxy := hostobjects.ProxyOf(built)
	if hostobjects.ProxyOf(live) != proxy && live.GetLabels()[v1alpha1.LabelEgressProxy] != proxy {
		return fmt.Errorf("%s %s exists and does not belong to the proxy: delete it", reflect.TypeFor[T]().Name(), key)
	}
	before := live.DeepCopyObject().(client.Object)
	live.SetLabels(labels.Merge(live.GetLabels(), built.GetLabels()))
	if restore(built, live); equality.Semantic.DeepEqual(before, live) {
		return nil
	}
	return host.Patch(ctx, live, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}
