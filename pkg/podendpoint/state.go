package podendpoint

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/tools/cache"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	informers "github.com/altairalabs/omnia-sandboxes/generated/informers/externalversions/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/connections"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/cachetrim"
)

const byProxy = "proxy"

// state has all Connections, and the Sandboxes that have any. They belong to its caches, and must not be changed.
type state struct {
	sandboxes, connections cache.SharedIndexInformer
}

// newState calls changed with the namespace of each change.
func newState(own versioned.Interface, changed func(namespace string)) *state {
	s := &state{
		connections: informers.NewConnectionInformer(own, metav1.NamespaceAll, 0, cache.Indexers{}),
		sandboxes: informers.NewFilteredSandboxInformer(own, metav1.NamespaceAll, 0, cache.Indexers{byProxy: func(object any) ([]string, error) {
			box := object.(*v1alpha1.Sandbox)
			return []string{box.Namespace + "/" + box.ProxyName()}, nil
		}}, func(options *metav1.ListOptions) { options.FieldSelector = "spec.egress.proxy!=" }),
	}
	tell := func(object any) {
		if name, err := cache.DeletionHandlingObjectToName(object); err == nil {
			changed(name.Namespace)
		}
	}
	for _, informer := range []cache.SharedIndexInformer{s.sandboxes, s.connections} {
		_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: tell, DeleteFunc: tell, UpdateFunc: func(_, object any) { tell(object) }})
		utilruntime.Must(errors.Join(err, informer.SetTransform(cachetrim.Trim))) // they fail only after the start
	}
	return s
}

// start follows the objects until ctx ends. It returns true once it has all of them.
func (s *state) start(ctx context.Context) bool {
	go s.sandboxes.RunWithContext(ctx)
	go s.connections.RunWithContext(ctx)
	return cache.WaitForCacheSync(ctx.Done(), s.sandboxes.HasSynced, s.connections.HasSynced)
}

// sandboxesOf gives the Sandboxes of a proxy, the oldest first.
func (s *state) sandboxesOf(pod caller) []*v1alpha1.Sandbox {
	objects, _ := s.sandboxes.GetIndexer().ByIndex(byProxy, pod.namespace+"/"+pod.proxy) // the index exists
	out := make([]*v1alpha1.Sandbox, len(objects))
	for i, object := range objects {
		out[i] = object.(*v1alpha1.Sandbox)
	}
	slices.SortFunc(out, func(a, b *v1alpha1.Sandbox) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return out
}

func (s *state) connectionsIn(namespace string) connections.Finder {
	return func(name string) *v1alpha1.Connection {
		object, _, _ := s.connections.GetStore().GetByKey(namespace + "/" + name)
		found, _ := object.(*v1alpha1.Connection)
		return found
	}
}

// waits has the calls that wait for a change, one for each pod. The zero value is empty.
type waits struct{ byCaller sync.Map }

type waiter struct {
	changed chan struct{}
	end     context.CancelFunc
}

// join gives a channel that receives after each change in the pod's namespace, until ctx ends. end is called if the pod begins another wait: the
// connection of this one may have broken unnoticed.
func (w *waits) join(ctx context.Context, pod caller, end context.CancelFunc) <-chan struct{} {
	own := &waiter{changed: make(chan struct{}, 1), end: end}
	if earlier, exists := w.byCaller.Swap(pod, own); exists {
		earlier.(*waiter).end()
	}
	context.AfterFunc(ctx, func() { w.byCaller.CompareAndDelete(pod, own) })
	return own.changed
}

func (w *waits) wake(namespace string) {
	for pod, one := range w.byCaller.Range {
		if pod.(caller).namespace == namespace {
			select {
			case one.(*waiter).changed <- struct{}{}:
			default:
			}
		}
	}
}
