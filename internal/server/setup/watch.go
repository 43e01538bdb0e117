package setup

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
)

// Priorities of a request in a controller's queue. They are strict only within a namespace. A Sandbox that is nearly
// ready goes first: otherwise, when many Sandboxes are created at once, it would wait until each of the others has been
// reconciled.
const (
	HighPriority   = 100
	NormalPriority = 0
	// LowPriority is for the thousands of objects that a new leader lists, and most of which need nothing.
	LowPriority = handler.LowPriority
)

// Watch watches a kind. Each event that passes the predicates queues the requests for its object. listed says that the object existed when the
// controller started. Without a priority function, such objects have LowPriority.
func Watch[T client.Object](in cache.Cache, object T, requests func(context.Context, T) []reconcile.Request,
	priority func(object T, listed bool) int, predicates ...predicate.TypedPredicate[T]) source.SyncingSource {
	return source.Kind(in, object, enqueue(requests, priority), predicates...)
}

// WatchBatched queues the requests for new and changed objects after a delay, so that one reconcile serves all events of that time.
func WatchBatched[T client.Object](in cache.Cache, object T, requests func(context.Context, T) []reconcile.Request, delay time.Duration,
	passes predicate.TypedPredicate[T]) source.SyncingSource {
	add := func(ctx context.Context, q queue, object T) {
		for _, request := range requests(ctx, object) {
			q.AddAfter(request, delay)
		}
	}
	return source.Kind(in, object, handler.TypedFuncs[T, reconcile.Request]{
		CreateFunc: func(ctx context.Context, e event.TypedCreateEvent[T], q queue) { add(ctx, q, e.Object) },
		UpdateFunc: func(ctx context.Context, e event.TypedUpdateEvent[T], q queue) { add(ctx, q, e.ObjectNew) },
	}, passes)
}

// TakenDelay is how long a reconcile is put off after a free Sandbox was bound. Nobody waits for it, and it would take processor time while the
// caller is still being answered.
const TakenDelay = 250 * time.Millisecond

// Taken passes only free Sandboxes that get a claim or a session, and need no new container for it.
func Taken() predicate.TypedPredicate[*v1alpha1.Sandbox] {
	only := predicate.NewTypedPredicateFuncs(func(*v1alpha1.Sandbox) bool { return false })
	only.UpdateFunc = func(e event.TypedUpdateEvent[*v1alpha1.Sandbox]) bool {
		return scheduling.IsFree(e.ObjectOld) && e.ObjectNew.Spec.ClaimRef != nil && !e.ObjectNew.Unclean()
	}
	return only
}

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// Enqueue adds requests to a controller's queue, with a priority if the queue has them.
func Enqueue(q queue, priority int, requests ...reconcile.Request) {
	if q, ok := q.(priorityqueue.PriorityQueue[reconcile.Request]); ok {
		q.AddWithOpts(priorityqueue.AddOpts{Priority: &priority}, requests...)
		return
	}
	for _, request := range requests {
		q.Add(request)
	}
}

func enqueue[T client.Object](requests func(context.Context, T) []reconcile.Request,
	priority func(object T, listed bool) int) handler.TypedEventHandler[T, reconcile.Request] {
	add := func(ctx context.Context, q queue, object T, listed bool) {
		of := NormalPriority
		switch {
		case priority != nil:
			of = priority(object, listed)
		case listed:
			of = LowPriority
		}
		Enqueue(q, of, requests(ctx, object)...)
	}
	return handler.TypedFuncs[T, reconcile.Request]{
		CreateFunc: func(ctx context.Context, e event.TypedCreateEvent[T], q queue) {
			add(ctx, q, e.Object, e.IsInInitialList)
		},
		UpdateFunc: func(ctx context.Context, e event.TypedUpdateEvent[T], q queue) {
			add(ctx, q, e.ObjectOld, false) // it may have belonged to another object
			add(ctx, q, e.ObjectNew, false)
		},
		DeleteFunc: func(ctx context.Context, e event.TypedDeleteEvent[T], q queue) { add(ctx, q, e.Object, false) },
	}
}

// Named returns the request for an object; none if the name is empty.
func Named(namespace, name string) []reconcile.Request {
	if name == "" {
		return nil
	}
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}}}
}

// Itself returns the request for the object itself.
func Itself[T client.Object](_ context.Context, object T) []reconcile.Request {
	return Named(object.GetNamespace(), object.GetName())
}

// Each returns the requests for the objects of a list.
func Each[T any, P interface {
	*T
	client.Object
}](items []T) []reconcile.Request {
	var out []reconcile.Request
	for i := range items {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(P(&items[i]))})
	}
	return out
}

// sandboxSpecChanged passes AgentRuntimes that are new, have another spec.sandbox or ToolRegistry, or were deleted.
func sandboxSpecChanged() predicate.TypedPredicate[*omniav1alpha1.AgentRuntime] {
	return predicate.TypedFuncs[*omniav1alpha1.AgentRuntime]{
		CreateFunc: func(e event.TypedCreateEvent[*omniav1alpha1.AgentRuntime]) bool { return !e.IsInInitialList },
		UpdateFunc: func(e event.TypedUpdateEvent[*omniav1alpha1.AgentRuntime]) bool {
			before, after := &e.ObjectOld.Spec, &e.ObjectNew.Spec
			return e.ObjectOld.Invalid != e.ObjectNew.Invalid ||
				!equality.Semantic.DeepEqual(before.Sandbox, after.Sandbox) || !equality.Semantic.DeepEqual(before.ToolRegistryRef, after.ToolRegistryRef)
		},
	}
}

// WatchCRD watches a kind whose CRD the cluster may not have yet. source.Kind retries until it has, but the controllers fail if they wait for that
// for more than two minutes. They do not wait for a source.Func.
func WatchCRD[T client.Object](host cache.Cache, object T, requests func(context.Context, T) []reconcile.Request,
	predicates ...predicate.TypedPredicate[T]) source.Source {
	return source.Func(Watch(host, object, requests, nil, predicates...).Start)
}

// WatchRuntimes watches the spec.sandbox and the ToolRegistry of AgentRuntimes.
func WatchRuntimes(host cache.Cache, requests func(context.Context, *omniav1alpha1.AgentRuntime) []reconcile.Request) source.Source {
	return WatchCRD(host, &omniav1alpha1.AgentRuntime{}, requests, sandboxSpecChanged())
}

// Fill starts to cache these kinds before this replica holds the Lease, so that it can take over quickly.
func Fill(ctx context.Context, in cache.Cache, objects ...client.Object) error {
	for _, object := range objects {
		if _, err := in.GetInformer(ctx, object, cache.BlockUntilSynced(false)); err != nil && !apimeta.IsNoMatchError(err) {
			return fmt.Errorf("filling the cache of %T: %w", object, err)
		}
	}
	return nil
}
