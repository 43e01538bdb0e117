package scenario

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	externalversions "github.com/altairalabs/omnia-sandboxes/generated/informers/externalversions"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// step is something that happens once on a sandbox's way.
type step string

// The steps of a new claim, by the names under which they are told.
const (
	stepStored    step = "claim stored"
	stepPlaced    step = "Sandbox stored"
	stepPolicy    step = "NetworkPolicy created"
	stepService   step = "Service created"
	stepPod       step = "Pod created"
	stepScheduled step = "Pod scheduled"
	stepRunning   step = "container started"
	stepPodReady  step = "Pod ready"
	stepRouted    step = "EndpointSlice ready"
	stepReady     step = "Sandbox ready" // or the Deployment of a bare one
	stepBound     step = "claim Bound"
	stepAnswered  step = "acquire answered"
)

// timelines show what becomes of each sandbox, whether it was created for a claim or bare, by watches. The time of a step is when its event
// came in.
type timelines struct {
	cancel context.CancelFunc

	mu      sync.Mutex
	of      map[string]*timeline // by keyOf
	changed chan struct{}        // closed at the next change of any
}

// timeline is what was seen of one sandbox.
type timeline struct {
	steps    map[step]time.Time
	objects  map[string]struct{} // that exist, by kind and name
	deployed bool                // the Deployment of a bare one has a ready pod
	podReady bool                // its pod is ready
	readyPod string              // the pod that was ready last
	routed   bool                // its Service has a ready endpoint
	freed    time.Time           // when its Sandbox was seen to be gone, and so its place to be free
	claim    *v1alpha1.SandboxClaim
	session  *v1alpha1.AgentSession
	peer     map[string]any // the peer's claim or Sandbox
	changed  chan struct{}  // closed at the next change
}

// watch begins the timelines of the sandboxes of one namespace, and of the bare ones of another.
func watch(ctx context.Context, c *framework.Cluster, namespace, bareNamespace string) (*timelines, error) {
	ctx, cancel := context.WithCancel(ctx)
	t := &timelines{cancel: cancel, of: map[string]*timeline{}, changed: make(chan struct{})}
	own := externalversions.NewSharedInformerFactoryWithOptions(c.Sandbox, 0, externalversions.WithNamespace(namespace))
	host := informers.NewSharedInformerFactoryWithOptions(c.Kube, 0, informers.WithNamespace(namespace))
	bare := informers.NewSharedInformerFactoryWithOptions(c.Kube, 0, informers.WithNamespace(bareNamespace))
	watched := []cache.SharedIndexInformer{
		own.Sandbox().V1alpha1().SandboxClaims().Informer(), own.Sandbox().V1alpha1().Sandboxes().Informer(),
		bare.Apps().V1().Deployments().Informer(), bare.Apps().V1().ReplicaSets().Informer(),
	}
	for _, factory := range []informers.SharedInformerFactory{host, bare} {
		watched = append(watched, factory.Networking().V1().NetworkPolicies().Informer(), factory.Core().V1().Services().Informer(),
			factory.Core().V1().Pods().Informer(), factory.Discovery().V1().EndpointSlices().Informer())
	}
	if err := t.follow(watched...); err != nil {
		cancel()
		return nil, fmt.Errorf("watching namespaces %s and %s: %w", namespace, bareNamespace, err)
	}
	own.Start(ctx.Done())
	own.WaitForCacheSync(ctx.Done())
	for _, factory := range []informers.SharedInformerFactory{host, bare} {
		factory.StartWithContext(ctx)
		factory.WaitForCacheSync(ctx.Done())
	}
	return t, ctx.Err()
}

// follow takes in the events of informers.
func (t *timelines) follow(watched ...cache.SharedIndexInformer) error {
	for _, informer := range watched {
		if _, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
			AddFunc:    func(object any) { t.see(object, false) },
			UpdateFunc: func(_, object any) { t.see(object, false) },
			DeleteFunc: func(object any) { t.see(object, true) },
		}); err != nil {
			return err
		}
	}
	return nil
}

func (t *timelines) close() { t.cancel() }

// see takes in an event.
func (t *timelines) see(event any, gone bool) {
	now := time.Now()
	if last, ok := event.(cache.DeletedFinalStateUnknown); ok {
		event = last.Obj
	}
	object, ok := event.(client.Object)
	if !ok {
		return
	}
	key := keyOf(object)
	if key == "" {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.get(key)
	name := fmt.Sprintf("%T/%s", object, object.GetName())
	if gone {
		delete(s.objects, name)
	} else {
		s.objects[name] = struct{}{}
	}
	for _, at := range s.take(object, gone) {
		if _, before := s.steps[at]; !before {
			s.steps[at] = now
		}
	}
	close(s.changed)
	close(t.changed)
	s.changed, t.changed = make(chan struct{}), make(chan struct{})
}

// keyOf is the name of an object's sandbox: of its Sandbox, or the name that a bare one was given. An AgentSession has a timeline of its own.
func keyOf(object client.Object) string {
	switch o := object.(type) {
	case *v1alpha1.SandboxClaim:
		return hostobjects.Name(o.RuntimeName(), o.UID) // it gets a Sandbox of this name
	case *v1alpha1.Sandbox, *v1alpha1.AgentSession:
		return o.GetName()
	case *unstructured.Unstructured:
		return peerKey(o.GroupVersionKind(), o.GetName())
	}
	if bare := object.GetLabels()[bareLabel]; bare != "" {
		return bare
	}
	return hostobjects.SandboxName(object)
}

func (t *timelines) get(key string) *timeline {
	s := t.of[key]
	if s == nil {
		s = &timeline{steps: map[step]time.Time{}, objects: map[string]struct{}{}, changed: make(chan struct{})}
		t.of[key] = s
	}
	return s
}

// take notes what an object says of its sandbox, and gives the steps that it shows.
func (s *timeline) take(object client.Object, gone bool) []step {
	switch o := object.(type) {
	case *v1alpha1.SandboxClaim:
		s.claim = o
		if gone {
			s.claim = nil
		}
		return having([]step{stepStored}, o.Status.Phase == v1alpha1.PhaseBound, stepBound)
	case *v1alpha1.Sandbox:
		if gone {
			s.freed = time.Now()
		}
		return having([]step{stepPlaced}, o.Status.Phase == v1alpha1.SandboxReady, stepReady)
	case *v1alpha1.AgentSession:
		s.session = o
	case *unstructured.Unstructured:
		s.peer = o.Object
	case *networkingv1.NetworkPolicy:
		return []step{stepPolicy}
	case *corev1.Service:
		return []step{stepService}
	case *appsv1.Deployment:
		s.deployed = !gone && o.Status.ReadyReplicas > 0 && o.Status.UpdatedReplicas > 0
		return having(nil, s.deployed, stepReady)
	case *corev1.Pod:
		s.podReady = !gone && podReady(o)
		if s.podReady && o.DeletionTimestamp == nil {
			s.readyPod = o.Name
		}
		return podSteps(o)
	case *discoveryv1.EndpointSlice:
		s.routed = !gone && len(o.Endpoints) > 0 && ptr.Deref(o.Endpoints[0].Conditions.Ready, false)
		return having(nil, s.routed, stepRouted)
	}
	return nil
}

func podSteps(pod *corev1.Pod) []step {
	out := having([]step{stepPod}, pod.Spec.NodeName != "", stepScheduled)
	for _, container := range pod.Status.ContainerStatuses {
		out = having(out, container.State.Running != nil, stepRunning)
	}
	return having(out, podReady(pod), stepPodReady)
}

func podReady(pod *corev1.Pod) bool {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReady {
			return condition.Status == corev1.ConditionTrue
		}
	}
	return false
}

func having(steps []step, is bool, also step) []step {
	if is {
		return append(steps, also)
	}
	return steps
}

// await waits until a sandbox is seen as wanted.
func (t *timelines) await(ctx context.Context, key string, wanted func(*timeline) bool) error {
	for {
		t.mu.Lock()
		s := t.get(key)
		done, changed := wanted(s), s.changed
		t.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("waiting for what becomes of %s: %w", key, context.Cause(ctx))
		}
	}
}

// awaitAll waits until at least so many sandboxes are seen as wanted.
func (t *timelines) awaitAll(ctx context.Context, many int, wanted func(*timeline) bool) error {
	for {
		t.mu.Lock()
		count, changed := 0, t.changed
		for _, s := range t.of {
			if wanted(s) {
				count++
			}
		}
		t.mu.Unlock()
		if count >= many {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("waiting for %d sandboxes, %d are as wanted: %w", many, count, context.Cause(ctx))
		}
	}
}

// now gives a sandbox's timeline as it is now.
func (t *timelines) now(key string) timeline {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := *t.get(key)
	out.steps, out.objects = maps.Clone(out.steps), maps.Clone(out.objects)
	return out
}

// steps gives when each step was seen, and forgets the sandbox.
func (t *timelines) steps(key string) map[step]time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	steps := t.get(key).steps
	delete(t.of, key)
	return steps
}

// answers says that a bare sandbox can be dialled, as far as its objects tell.
func answers(s *timeline) bool { return s.deployed && s.routed }

// podAnswers says so of one that is a bare pod.
func podAnswers(s *timeline) bool { return s.podReady && s.routed }

// allGone says that nothing of a sandbox is left.
func allGone(s *timeline) bool { return len(s.objects) == 0 }
