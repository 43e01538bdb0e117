package proxies

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// workers is how many proxies are reconciled at once.
const workers = 4

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters) (*Reconciler, error) {
	err := errors.Join(setup.IndexByProxy(ctx, to.Own.Cache), setup.Fill(ctx, to.Own.Cache, &v1alpha1.Connection{}), setup.Fill(ctx, to.Host.Cache, kinds()...))
	if err != nil {
		return nil, err
	}
	r := &Reconciler{Clusters: to}
	watches := builder.ControllerManagedBy(to.Manager).Named("proxies").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.Sandbox{}, proxyOfSandbox, nil, beginsOrEnds())).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.Connection{}, r.inNamespace, nil, predicate.TypedGenerationChangedPredicate[*v1alpha1.Connection]{}))
	for _, kind := range kinds() {
		watches = watches.WatchesRawSource(setup.Watch(to.Host.Cache, kind, proxyOf, nil))
	}
	if err := watches.Complete(r); err != nil {
		return nil, fmt.Errorf("building the controller of egress proxies: %w", err)
	}
	return r, nil
}

func proxyOf(_ context.Context, object client.Object) []reconcile.Request {
	return setup.Named(object.GetNamespace(), hostobjects.ProxyOf(object))
}

func proxyOfSandbox(_ context.Context, s *v1alpha1.Sandbox) []reconcile.Request {
	return setup.Named(s.Namespace, s.ProxyName())
}

func beginsOrEnds() predicate.TypedPredicate[*v1alpha1.Sandbox] {
	return predicate.TypedFuncs[*v1alpha1.Sandbox]{UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.Sandbox]) bool {
		return e.ObjectOld.UID != e.ObjectNew.UID || e.ObjectNew.DeletionTimestamp != nil || e.ObjectOld.AtRest() != e.ObjectNew.AtRest()
	}}
}

// inNamespace returns the requests for all proxies that may have a Connection.
func (r *Reconciler) inNamespace(ctx context.Context, c *v1alpha1.Connection) []reconcile.Request {
	var found appsv1.DeploymentList
	if err := r.Host.List(ctx, &found, client.InNamespace(c.Namespace), client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
		klog.FromContext(ctx).Error(err, "Listing the egress proxies that a Connection may affect", "connection", klog.KObj(c))
	}
	return setup.Each(found.Items)
}
