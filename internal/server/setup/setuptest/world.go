// Package setuptest runs a controller on two clusters in memory. They behave like real ones: the caches hold trimmed objects and may lag behind, and
// the clients decode a response into the object that was sent.
package setuptest

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/server/cachetrim"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Began is the time at which the clock of a new World starts.
var Began = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// kubelet is the finalizer that keeps a deleted pod until its containers have ended.
const kubelet = "test/kubelet"

// World is the two clusters. Calls are named by verb and kind: "get Pod" reads from the cache, "read Pod" reads live, and "create Pod" writes.
type World struct {
	*testing.T
	setup.Clusters
	// Now is the controllers' clock.
	Now *clocktesting.FakeClock
	// Fails has the errors of calls that must fail.
	Fails map[string]error
	// Before has functions that are called before a call, with its object.
	Before map[string]func(client.Object)
	// Lags has objects of a cache that lags behind, by kind and name; nil is an object that the cache does not have yet.
	Lags map[string]client.Object

	host, own client.WithWatch // the test's own clients
	recorded  *events.FakeRecorder
	indexes   map[string]client.IndexerFunc // by kind and field
	deletedAt sync.Map                      // by UID, because the fake client dates a deletion by the machine's clock

	mu      sync.Mutex
	created int
	did     []string
	lent    [][2]runtime.Object // cached objects that were returned without a copy, each with a copy from that moment
}

// New returns a World with these objects, an AgentRuntime, its Namespace and a class.
func New(t *testing.T, objects ...client.Object) *World {
	t.Helper()
	hostScheme, ownScheme := runtime.NewScheme(), runtime.NewScheme()
	require.NoError(t, scheme.AddToScheme(hostScheme))
	require.NoError(t, omniav1alpha1.AddToScheme(hostScheme))
	require.NoError(t, v1alpha1.AddToScheme(ownScheme))
	w := &World{
		T: t, Now: clocktesting.NewFakeClock(Began), Fails: map[string]error{}, Before: map[string]func(client.Object){}, Lags: map[string]client.Object{},
		host: newStore(hostScheme).WithIndex(&corev1.Pod{}, "spec.hostNetwork", onHostNetwork).
			WithIndex(&corev1.Node{}, "metadata.name", func(n client.Object) []string { return []string{n.GetName()} }).
			WithIndex(&corev1.Event{}, "involvedObject.uid", func(e client.Object) []string { return []string{string(e.(*corev1.Event).InvolvedObject.UID)} }).
			WithIndex(&corev1.Event{}, "reason", func(e client.Object) []string { return []string{e.(*corev1.Event).Reason} }).
			WithIndex(&corev1.Event{}, "involvedObject.name", func(e client.Object) []string { return []string{e.(*corev1.Event).InvolvedObject.Name} }).Build(),
		own:      newStore(ownScheme).WithIndex(&v1alpha1.SandboxClaim{}, "spec.agentRuntimeRef.name", runtimeOfClaim).Build(),
		recorded: events.NewFakeRecorder(100), indexes: map[string]client.IndexerFunc{},
	}
	w.Clusters = setup.Clusters{Host: w.cluster(w.host), Own: w.cluster(w.own), Events: setup.Events{Recorder: w.recorded}, Clock: w.Now,
		Confirm: func(context.Context) error { return nil }, ServerNamespace: "sandbox-system",
		Network: setup.Network{ServiceName: ServerService().Name}, Keys: func() keys.Ring { return keys.Ring{{}} }}
	w.Create(Runtime(), Class(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: Namespace}})
	w.Create(objects...)
	return w
}

// newStore returns the builder of a fake client without managed fields. No controller uses server-side apply, and
// tracking those fields would take most of the tests' time.
func newStore(kinds *runtime.Scheme) *fake.ClientBuilder {
	tracker := clienttesting.NewObjectTracker(kinds, serializer.NewCodecFactory(kinds).UniversalDecoder())
	return fake.NewClientBuilder().WithScheme(kinds).WithObjectTracker(tracker)
}

// onHostNetwork implements a field selector that API servers support for pods.
func onHostNetwork(pod client.Object) []string {
	return []string{strconv.FormatBool(pod.(*corev1.Pod).Spec.HostNetwork)}
}

// runtimeOfClaim implements a field selector that our server supports for claims.
func runtimeOfClaim(claim client.Object) []string {
	return []string{claim.(*v1alpha1.SandboxClaim).RuntimeName()}
}

func (w *World) cluster(api client.WithWatch) setup.Cluster {
	return setup.Cluster{Client: w.cached(api), Live: w.live(api), Cache: &indexer{w: w, api: api}}
}

// indexer is a cache that only remembers its indexes.
type indexer struct {
	informertest.FakeInformers
	w   *World
	api client.WithWatch
}

// IndexField adds an index for lists of the kind.
func (i *indexer) IndexField(_ context.Context, object client.Object, field string, values client.IndexerFunc) error {
	i.w.indexes[kindOf(i.api, object)+" by "+field] = values
	return nil
}

// GetInformer returns an informer that does not run. Its index by runtime has what the cache shows now.
func (i *indexer) GetInformer(ctx context.Context, object client.Object,
	opts ...cache.InformerGetOption) (cache.Informer, error) {
	kind := kindOf(i.api, object)
	byRuntime := i.w.indexes[kind+" by "+setup.ByRuntime]
	if byRuntime == nil {
		return i.FakeInformers.GetInformer(ctx, object, opts...)
	}
	informer := toolscache.NewSharedIndexInformer(nil, object, 0, toolscache.Indexers{
		"field:" + setup.ByRuntime: func(one any) (keys []string, _ error) {
			for _, name := range byRuntime(one.(client.Object)) {
				keys = append(keys, one.(client.Object).GetNamespace()+"/"+name)
			}
			return keys, nil
		},
	})
	list, err := i.api.Scheme().New(v1alpha1.SchemeGroupVersion.WithKind(kind + "List"))
	if err != nil {
		return nil, err
	}
	if err := i.w.cached(i.api).List(ctx, list.(client.ObjectList)); err != nil {
		return nil, err
	}
	return informer, apimeta.EachListItem(list, func(one runtime.Object) error { return informer.GetIndexer().Add(one) })
}

func kindOf(c client.Client, object runtime.Object) string {
	gvk, err := c.GroupVersionKindFor(object)
	if err != nil {
		panic(err)
	}
	return gvk.Kind
}

// call calls Before, and returns the error from Fails.
func (w *World) call(what string, object client.Object) error {
	w.mu.Lock()
	before := w.Before[what]
	w.mu.Unlock()
	if before != nil {
		before(object)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Fails[what]
}

// record adds the call to those that Reconcile returns.
func (w *World) record(what string, object client.Object) error {
	w.mu.Lock()
	w.did = append(w.did, what)
	w.mu.Unlock()
	return w.call(what, object)
}

// live returns a reader without a cache. The host cluster has our own group too, through the aggregator.
func (w *World) live(api client.WithWatch) client.Reader {
	return interceptor.NewClient(api, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
			if into.GetObjectKind().GroupVersionKind().Group == v1alpha1.GroupName {
				c = w.own
			}
			if err := w.record("read "+kindOf(c, into), into); err != nil {
				return err
			}
			answer := into.DeepCopyObject().(client.Object)
			if err := c.Get(ctx, key, answer, opts...); err != nil {
				return err
			}
			return decode(answer, into)
		},
		List: func(ctx context.Context, c client.WithWatch, into client.ObjectList, opts ...client.ListOption) error {
			if err := w.call("read "+kindOf(c, into), nil); err != nil {
				return err
			}
			return c.List(ctx, into, opts...)
		},
	})
}

// decode decodes a response as client-go does: into the object's existing maps and slices, even if other objects share them.
func decode(answer, into client.Object) error {
	text, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// cached returns a client that reads from a cache.
func (w *World) cached(api client.WithWatch) client.Client {
	write := func(verb string, c client.Client, object client.Object, send func(client.Object) error) error {
		if err := w.record(verb+" "+kindOf(c, object), object); err != nil {
			return err
		}
		sent := object.DeepCopyObject().(client.Object)
		if err := send(sent); err != nil {
			return err
		}
		return decode(sent, object)
	}
	return interceptor.NewClient(api, interceptor.Funcs{
		Get: w.get, List: w.list, Delete: w.delete,
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, opts ...client.CreateOption) error {
			return write("create", c, object, func(sent client.Object) error {
				w.complete(sent)
				return c.Create(ctx, sent, opts...)
			})
		},
		Patch: func(ctx context.Context, c client.WithWatch, object client.Object, patch client.Patch, opts ...client.PatchOption) error {
			return write("patch", c, object, func(sent client.Object) error { return c.Patch(ctx, sent, patch, opts...) })
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, sub string, object client.Object, patch client.Patch, _ ...client.SubResourcePatchOption) error {
			return write("patch "+sub, c, object, func(sent client.Object) error { return c.Patch(ctx, sent, patch) })
		},
	})
}

func (w *World) get(ctx context.Context, c client.WithWatch, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	kind := kindOf(c, into)
	if err := w.call("get "+kind, into); err != nil {
		return err
	}
	object := into.DeepCopyObject().(client.Object)
	err := c.Get(ctx, key, object)
	lagging, lags := w.Lags[kind+" "+key.Name]
	if err != nil && !lags {
		return err
	}
	if lags {
		object = lagging
	}
	if object = w.held(kind, object); object == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: kind}, key.Name)
	}
	options := (&client.GetOptions{}).ApplyOptions(opts)
	w.lend(options.UnsafeDisableDeepCopy, object)
	if unsafe := options.UnsafeDisableDeepCopy; unsafe == nil || !*unsafe {
		object = object.DeepCopyObject().(client.Object) // trimmed objects share maps, also with those of other tests
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(object).Elem())
	return nil
}

func (w *World) list(ctx context.Context, c client.WithWatch, into client.ObjectList, opts ...client.ListOption) error {
	options := (&client.ListOptions{}).ApplyOptions(opts)
	selector := options.FieldSelector
	options.FieldSelector = nil
	if err := c.List(ctx, into, options); err != nil {
		return err
	}
	items, err := apimeta.ExtractList(into)
	if err != nil {
		return err
	}
	var held []runtime.Object
	for _, item := range items {
		object, kind := item.(client.Object), kindOf(c, item)
		if lagging, lags := w.Lags[kind+" "+object.GetName()]; lags {
			object = lagging
		}
		if object = w.held(kind, object); object == nil || selector != nil && !w.selects(selector, kind, object) {
			continue
		}
		w.lend(options.UnsafeDisableDeepCopy, object)
		held = append(held, object)
	}
	return apimeta.SetList(into, held)
}

// held returns the object as it is in the cache; nil if the cache does not select it.
func (w *World) held(kind string, object client.Object) client.Object {
	if object == nil || !selected(kind, object) {
		return nil
	}
	trimmed, err := cachetrim.Trim(object.DeepCopyObject())
	if err != nil {
		panic(err)
	}
	if at, deleted := w.deletedAt.Load(object.GetUID()); deleted && object.GetDeletionTimestamp() != nil {
		trimmed.(client.Object).SetDeletionTimestamp(&metav1.Time{Time: at.(time.Time)})
	}
	return trimmed.(client.Object)
}

// selected says whether a cache selects an object: of pods and EndpointSlices, it selects only those of sandboxes.
func selected(kind string, object client.Object) bool {
	return kind != "Pod" && kind != "EndpointSlice" || object.GetLabels()[v1alpha1.LabelSandboxUID] != ""
}

// lend remembers a cached object that is returned without a copy, so that Reconcile finds out whether it was changed.
func (w *World) lend(unsafe *bool, object client.Object) {
	if unsafe != nil && *unsafe {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.lent = append(w.lent, [2]runtime.Object{object, object.DeepCopyObject()})
	}
}

func (w *World) delete(ctx context.Context, c client.WithWatch, object client.Object, opts ...client.DeleteOption) error {
	kind := kindOf(c, object)
	if err := w.record("delete "+kind, object); err != nil {
		return err
	}
	existing, options := object.DeepCopyObject().(client.Object), (&client.DeleteOptions{}).ApplyOptions(opts)
	if err := c.Get(ctx, client.ObjectKeyFromObject(object), existing); err != nil {
		return err
	}
	if !selected(kind, existing) && !options.DisableReadYourWritesConsistency {
		w.Errorf("the next read of a %s would wait for the deletion's event, which the cache never gets", kind)
	}
	if only := options.Preconditions; only != nil && only.UID != nil && *only.UID != existing.GetUID() {
		return apierrors.NewConflict(schema.GroupResource{Resource: kind}, object.GetName(), fmt.Errorf("it has the UID %s", existing.GetUID()))
	}
	w.deletedAt.LoadOrStore(existing.GetUID(), w.Now.Now())
	return c.Delete(ctx, object, opts...)
}
