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
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/server/cachetrim"
)

const byProxy = "proxy"

// state has all Connections, and the Sandboxes that have any. They belong to its caches, and must not be changed.
type state struct {
	sandboxes, connections cache.SharedIndexInformer
	// sessions are those that a pod may wait for. They only tell when to look again.
	sessions cache.SharedIndexInformer
}

// newState calls changed with the namespace of each change, and with the Sandbox if a session has changed.
func newState(own versioned.Interface, changed func(namespace, sandbox string)) *state {
	s := &state{
		connections: informers.NewConnectionInformer(own, metav1.NamespaceAll, 0, cache.Indexers{}),
		sandboxes: informers.NewFilteredSandboxInformer(own, metav1.NamespaceAll, 0, cache.Indexers{byProxy: func(object any) ([]string, error) {
			box := object.(*v1alpha1.Sandbox)
			return []string{box.Namespace + "/" + box.ProxyName()}, nil
		}}, func(options *metav1.ListOptions) { options.FieldSelector = "spec.egress.proxy!=" }),
		sessions: informers.NewFilteredAgentSessionInformer(own, metav1.NamespaceAll, 0, cache.Indexers{}, func(options *metav1.ListOptions) {
			options.FieldSelector = "status.phase!=Pending,status.phase!=Running,status.phase!=Completed,status.phase!=Failed"
		}),
	}
	notify := func(object any) {
		if session, ok := object.(*v1alpha1.AgentSession); ok {
			if session.Status.SandboxName != "" {
				changed(session.Namespace, session.Status.SandboxName)
			}
		} else if name, err := cache.DeletionHandlingObjectToName(object); err == nil {
			changed(name.Namespace, "")
		}
	}
	for _, informer := range []cache.SharedIndexInformer{s.sandboxes, s.connections, s.sessions} {
		_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: notify, DeleteFunc: notify, UpdateFunc: func(_, object any) { notify(object) }})
		utilruntime.Must(errors.Join(err, informer.SetTransform(cachetrim.Trim))) // they fail only after the start
	}
	return s
}

// start follows the objects until ctx ends. It returns true once it has all of them.
func (s *state) start(ctx context.Context) bool {
	go s.sandboxes.RunWithContext(ctx)
	go s.connections.RunWithContext(ctx)
	go s.sessions.RunWithContext(ctx)
	return cache.WaitForCacheSync(ctx.Done(), s.sandboxes.HasSynced, s.connections.HasSynced)
}

// sandboxesOf gives the Sandboxes of a proxy, the oldest first.
func (s *state) sandboxesOf(pod caller) []*v1alpha1.Sandbox {
	objects, _ := s.sandboxes.GetIndexer().ByIndex(byProxy, pod.namespace+"/"+pod.proxy) // the index exists
	out := make([]*v1alpha1.Sandbox, len(objects))
	for i, object := range objects {
		out[i] = object.(*v1alpha1.Sandbox)
	}
	return oldestFirst(out)
}

func oldestFirst(boxes []*v1alpha1.Sandbox) []*v1alpha1.Sandbox {
	slices.SortFunc(boxes, func(a, b *v1alpha1.Sandbox) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return boxes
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

// join gives a channel that receives after each change that may concern the pod, until ctx ends. end is called if the pod begins another wait: the
// connection of this one may have broken unnoticed.
func (w *waits) join(ctx context.Context, pod caller, end context.CancelFunc) <-chan struct{} {
	own := &waiter{changed: make(chan struct{}, 1), end: end}
	if earlier, exists := w.byCaller.Swap(pod, own); exists {
		earlier.(*waiter).end()
	}
	context.AfterFunc(ctx, func() { w.byCaller.CompareAndDelete(pod, own) })
	return own.changed
}

// wake wakes the pod of a Sandbox, or the proxies of the namespace if none is named.
func (w *waits) wake(namespace, sandbox string) {
	w.wakeIf(func(pod caller) bool { return pod.namespace == namespace && pod.sandbox == sandbox })
}

func (w *waits) wakeProxies() { w.wakeIf(func(pod caller) bool { return pod.sandbox == "" }) }

func (w *waits) wakeIf(concerned func(caller) bool) {
	for pod, one := range w.byCaller.Range {
		if concerned(pod.(caller)) {
			select {
			case one.(*waiter).changed <- struct{}{}:
			default:
			}
		}
	}
}
