package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// feed holds the objects of one kind, and keeps them up to date. They must not be modified.
type feed[T client.Object] struct {
	resource, namespace string
	store               cache.Store
	synced              <-chan struct{}
	changes             *signal

	mu  sync.Mutex
	err error
	// failed is closed at the first error, so that nobody waits for objects that will not come.
	failed   chan struct{}
	failOnce sync.Once
}

// listFirst makes an informer list before it watches. That is faster than a stream of initial events, and works without the right to watch.
type listFirst struct{}

func (listFirst) IsWatchListSemanticsUnSupported() bool { return true }

// follow starts a feed.
func follow[T client.Object](ctx context.Context, c *Console, resource string, example T, emptyList client.ObjectList) *feed[T] {
	f := &feed[T]{resource: resource, namespace: c.Namespace, changes: c.changes, failed: make(chan struct{})}
	options := func(o metav1.ListOptions) *client.ListOptions {
		return &client.ListOptions{Namespace: c.Namespace, Limit: o.Limit, Continue: o.Continue, Raw: &o}
	}
	source := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			list := emptyList.DeepCopyObject().(client.ObjectList)
			err := c.Objects.List(ctx, list, options(o))
			f.setError(err)
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			events, err := c.Objects.Watch(ctx, emptyList.DeepCopyObject().(client.ObjectList), options(o))
			if !apierrors.IsForbidden(err) { // The informer then lists again and again, which is good enough.
				f.setError(err)
			}
			return events, err
		},
	}
	changed := func(any) { c.changes.raise() }
	informer := cache.NewSharedIndexInformer(cache.ToListWatcherWithWatchListSemantics(source, listFirst{}), example, 0, nil)
	_, _ = informer.AddEventHandler(cache.ResourceEventHandlerFuncs{ // It fails only after the informer has stopped.
		AddFunc: changed, DeleteFunc: changed, UpdateFunc: func(_, object any) { changed(object) },
	})
	f.store, f.synced = informer.GetStore(), informer.HasSyncedChecker().Done()
	go informer.RunWithContext(klog.NewContext(ctx, klog.Logger{})) // The page shows its errors.
	return f
}

func (f *feed[T]) setError(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if (err == nil) != (f.err == nil) {
		f.changes.raise()
	}
	f.err = err
	if err != nil {
		f.failOnce.Do(func() { close(f.failed) })
	}
}

// all returns the objects, the newest first. If they are missing or out of date, it also returns a sentence that says why.
func (f *feed[T]) all(ctx context.Context) (objects []T, problem string) {
	select {
	case <-f.synced:
	case <-f.failed:
	case <-ctx.Done():
	}
	for _, object := range f.store.List() {
		objects = append(objects, object.(T))
	}
	slices.SortFunc(objects, func(a, b T) int {
		return cmp.Or(b.GetCreationTimestamp().Compare(a.GetCreationTimestamp().Time), cmp.Compare(a.GetName(), b.GetName()))
	})
	return objects, f.problem()
}

func (f *feed[T]) lastError() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

func (f *feed[T]) problem() string {
	switch err := f.lastError(); {
	case err == nil:
		return ""
	case !apierrors.IsForbidden(err):
		return fmt.Sprintf("The list of %s may be out of date. %s", f.resource, describe(err))
	case f.namespace == "":
		return fmt.Sprintf("You lack the right to list %s in all namespaces. Start the page with -n NAMESPACE instead of -A.", f.resource)
	default:
		return fmt.Sprintf("You lack the right to list %s in namespace %s.", f.resource, f.namespace)
	}
}

// versionOf returns the resourceVersion of the object with the key namespace/name, or "".
func (f *feed[T]) versionOf(key string) string {
	if object, found, _ := f.store.GetByKey(key); found {
		return object.(T).GetResourceVersion()
	}
	return ""
}
