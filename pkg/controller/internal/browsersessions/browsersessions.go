// Package browsersessions tells each Connection with browserSession whether somebody has signed in, and deletes the ConnectionSessions that have expired or
// lost their Connection. It never opens one. It also converts the status of other Connections from earlier releases.
package browsersessions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/kstatus"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const (
	// byConnection indexes ConnectionSessions by the name of their Connection.
	byConnection = "connection"
	// resync is the delay of a requeue for the server's keys, whose changes no event reports.
	resync = time.Minute
)

// Reconciler reconciles Connections.
type Reconciler struct{ setup.Clusters }

var _ reconcile.Reconciler = &Reconciler{}

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters) error {
	if err := addIndex(ctx, to); err != nil {
		return fmt.Errorf("indexing ConnectionSessions by Connection: %w", err)
	}
	connectionOf := func(_ context.Context, s *v1alpha1.ConnectionSession) []reconcile.Request {
		return setup.Named(s.Namespace, s.Spec.Connection)
	}
	err := builder.ControllerManagedBy(to.Manager).Named("browsersessions").WithOptions(to.Options(2)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.Connection{}, setup.Itself, nil)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.ConnectionSession{}, connectionOf, nil)).
		Complete(&Reconciler{to})
	if err != nil {
		return fmt.Errorf("building the controller of browser sessions: %w", err)
	}
	return nil
}

func addIndex(ctx context.Context, to setup.Clusters) error {
	return to.Own.Cache.IndexField(ctx, &v1alpha1.ConnectionSession{}, byConnection, func(o client.Object) []string {
		return []string{o.(*v1alpha1.ConnectionSession).Spec.Connection}
	})
}

// Reconcile reconciles the sessions of one Connection, which may have gone.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (result reconcile.Result, err error) {
	var stored v1alpha1.ConnectionSessionList
	err = r.Own.List(ctx, &stored, client.InNamespace(request.Namespace), client.MatchingFields{byConnection: request.Name})
	if err != nil {
		return result, fmt.Errorf("listing the sessions of Connection %s: %w", request.NamespacedName, err)
	}
	find, err := r.Connections(ctx, request.Namespace, request.Name)
	if err != nil {
		return result, err
	}
	c := find(request.Name)
	sessions := connections.Sessions{Keys: r.Keys(), Now: r.Clock.Now()}
	for i := range stored.Items {
		s := &stored.Items[i]
		if expiry := s.Spec.ExpiresAt; c == nil || expiry != nil && !sessions.Now.Before(expiry.Time) {
			err = errors.Join(err, r.Own.Delete(ctx, s, setup.AsRead(s)))
		} else {
			result.RequeueAfter = resync
		}
	}
	if c != nil {
		next := c.DeepCopy()
		if c.Spec.BrowserSession != nil {
			kstatus.ReportConnection(next, sessions.Ready(c, stored.Items))
		} else {
			kstatus.MigrateConnection(next, sessions.Now)
		}
		if !equality.Semantic.DeepEqual(next.Status, c.Status) {
			err = errors.Join(err, r.Own.Status().Patch(ctx, next, client.MergeFromWithOptions(c, client.MergeFromWithOptimisticLock{})))
		}
	}
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return reconcile.Result{RequeueAfter: setup.Soon}, nil
	}
	return result, err
}
