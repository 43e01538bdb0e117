package setup

import (
	"context"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// CachePoll is how often the cache is read until it is up to date, which takes milliseconds.
const CachePoll = 10 * time.Millisecond

// CacheSync delays the first reconcile until the cache has all that etcd has. Otherwise a new leader would miss the last writes of the
// previous leader, and give capacity away twice. The zero value is ready.
type CacheSync struct {
	mu   sync.Mutex
	done bool
}

// Reset makes the next reconcile wait again.
func (s *CacheSync) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done = false
}

// Wait waits for the objects of these kinds, which are the same in each call.
func (s *CacheSync) Wait(ctx context.Context, own Cluster, kinds ...client.Object) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done {
		return nil
	}
	for _, kind := range kinds {
		listed, name := &metav1.PartialObjectMetadataList{}, Ref(kind).Kind
		listed.SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind(name + "List"))
		if err := own.Live.List(ctx, listed); err != nil {
			return fmt.Errorf("listing each %s that exists: %w", name, err)
		}
		for _, item := range Pointers(listed.Items) {
			err := wait.PollUntilContextCancel(ctx, CachePoll, true, func(ctx context.Context) (bool, error) { return cached(ctx, own, kind, item) })
			if err != nil {
				return fmt.Errorf("waiting for the cache to hold %s %s/%s: %w", name, item.Namespace, item.Name, err)
			}
		}
	}
	s.done = true
	return nil
}

// cached says whether the cache has the object in this version or a later one. An object that was deleted meanwhile counts as cached.
func cached(ctx context.Context, own Cluster, kind client.Object, listed *metav1.PartialObjectMetadata) (bool, error) {
	key, s := client.ObjectKeyFromObject(listed), kind.DeepCopyObject().(client.Object)
	err := own.Get(ctx, key, s, client.UnsafeDisableDeepCopy)
	if apierrors.IsNotFound(err) {
		err = own.Live.Get(ctx, key, s)
		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	}
	if err != nil {
		return false, err
	}
	order, err := resourceversion.CompareResourceVersion(s.GetResourceVersion(), listed.ResourceVersion)
	return order >= 0, err
}
