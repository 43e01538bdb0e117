// Package setup has what all controllers share: clients and caches of the two clusters, watches, queues and Events. It does not know what a
// controller does.
package setup

import (
	"cmp"
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
)

const (
	// Recheck is the delay of a requeue for a change that no event reports, such as a quota that is raised.
	Recheck = 10 * time.Second
	// Soon is the delay of a requeue after a conflict.
	Soon = time.Second

	// minRetryDelay and maxRetryDelay bound the growing delay after an error.
	minRetryDelay = 50 * time.Millisecond
	maxRetryDelay = time.Minute
)

// Cluster has the controllers' clients of one of the two clusters.
type Cluster struct {
	// Client writes, and reads from a cache that already has its own writes.
	client.Client
	// Live reads from the API server.
	Live client.Reader
	// Cache is the cache that Client reads from.
	Cache cache.Cache
}

// Clusters is what each controller is built with.
type Clusters struct {
	Manager manager.Manager
	// Host is the cluster in which sandboxes run. Own is this server's own group.
	Host, Own Cluster
	// Uncached is the host cluster, for the kinds that the server may not watch, such as Secrets.
	Uncached kubernetes.Interface
	// API is this server's own group, for its actions.
	API    sandboxv1alpha1.SandboxV1alpha1Interface
	Events Events
	// Clock is the clock by which claims expire.
	Clock clock.WithTicker
	// NewQueue makes a controller's queue; nil makes controller-runtime's own.
	NewQueue func(string, workqueue.TypedRateLimiter[reconcile.Request]) workqueue.TypedRateLimitingInterface[reconcile.Request]
	// Spans makes the spans of the reconciles that an acquire waits for.
	Spans spans.Tracer
	// Confirm returns an error if the store of our own group may have been lost or replaced. Nothing may be deleted because an object of the group
	// is missing unless Confirm returns nil.
	Confirm func(context.Context) error
	// MigrateClaim converts a claim of format 1.
	MigrateClaim ClaimMigrator
	// StoreSince is when that store was accepted in place of another; the zero time if it was not.
	StoreSince time.Time
	// ServerNamespace is where this server runs, and ToolsImage is its --tools-image.
	ServerNamespace, ToolsImage string
	Workspaces                  Workspaces
	Network                     Network
	Platform                    hostobjects.Platform
	Sessions                    Sessions
	Snapshots                   Snapshots
	// Keys gives the server's own keys.
	Keys func() keys.Ring
}

// Workspaces has what the server's flags say about workspaces.
type Workspaces struct {
	Provision, ContentScoped        bool
	StorageClass                    string
	SessionRetention, CheckInterval time.Duration
	// SuspensionRetention is zero for the default. See RetentionOfSuspensions.
	SuspensionRetention   time.Duration
	VersionsKept, MaxPods int
	Limits                task.Limits
}

// Options returns the options of a controller.
func (c Clusters) Options(workers int) controller.Options {
	return controller.Options{
		MaxConcurrentReconciles: workers,
		RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](minRetryDelay, maxRetryDelay),
		NewQueue:                c.NewQueue,
	}
}

// Soonest returns the shortest delay. Zero means no delay, and is ignored.
func Soonest(delays ...time.Duration) time.Duration {
	var out time.Duration
	for _, d := range delays {
		if d > 0 && (out == 0 || d < out) {
			out = d
		}
	}
	return out
}

// ClaimMigrator converts a claim of format 1 unless it has another resourceVersion by now, and returns the claim that its handle has
// afterwards. It writes to the store directly, because no request of the API can rename an object.
type ClaimMigrator func(ctx context.Context, namespace, name, resourceVersion string) (metav1.Object, error)

// RetentionOfSuspensions returns how long a suspended sandbox is kept. An administrator who keeps sessions for longer
// than the default does not expect their sandboxes to end sooner.
func (w Workspaces) RetentionOfSuspensions() time.Duration {
	return cmp.Or(w.SuspensionRetention, max(30*24*time.Hour, w.SessionRetention))
}
