package storage

import (
	"context"
	"os"
	"path"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/storage/storagebackend/factory"
	"k8s.io/client-go/tools/cache"
	clocktesting "k8s.io/utils/clock/testing"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
	sandboxregistry "github.com/altairalabs/omnia-sandboxes/registry/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// shell is the class of the ToolRegistry's sandbox of that name.
var shell = sandbox.ClassReference{Name: "shell", Kind: sandbox.ClusterSandboxClassKind}

const (
	namespace = "agents"
	// patience is how long a test waits for something before it fails.
	patience = waittest.Patience
)

// began is the time at which each world's clock starts.
var began = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// server is one etcd for all tests of the package. Each test has its own prefix.
var server *etcd.Server

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

// world is a registry on a real etcd, with Omnia's objects and the permissions that a test sets.
type world struct {
	storeErr error // of looking for the snapshot store
	t        *testing.T
	*Storage
	config Config
	boxes  *sandboxregistry.Storage
	// storeSince is when the store was accepted in place of another.
	storeSince time.Time
	clock      *clocktesting.FakeClock
	etcd       *registrytest.Store

	mu       sync.Mutex
	runtimes map[string]*omniav1alpha1.AgentRuntime
	registry *omniav1alpha1.ToolRegistry
	// records are those of the claims that this replica has deleted.
	records []accounting.Record
	// workspace owns the namespace; nil if none does.
	workspace *omniav1alpha1.Workspace
	// reads are this replica's reads of claims, and recordReads those of WorkspaceDirectories.
	reads, recordReads reads
	// classes are the images of the classes that exist.
	classes map[sandbox.ClassReference]string
	// cachedImage is the image of all classes in a cache that lags behind; empty if it does not.
	cachedImage string
	// filesystem is that of all classes.
	filesystem *v1alpha1.Filesystem
	// broken is the error of reading the ToolRegistry; nil if there is none.
	broken error
	// allowed are the verbs and resources that RBAC allows everybody.
	allowed map[string]bool
	// verdict replaces that, if it is set.
	verdict atomic.Pointer[verdict]
}

type verdict struct {
	decision authorizer.Decision
	err      error
}

func newWorld(t *testing.T, maxWaiters int) *world {
	t.Helper()
	w := &world{
		t: t, etcd: registrytest.NewStore(server), clock: clocktesting.NewFakeClock(began), allowed: map[string]bool{}, classes: map[sandbox.ClassReference]string{},
		runtimes: map[string]*omniav1alpha1.AgentRuntime{"my-agent": {
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "my-agent", UID: "runtime-uid"},
			Spec:       omniav1alpha1.AgentRuntimeSpec{Sandbox: &omniav1alpha1.AgentRuntimeSandbox{Enabled: true}},
		}},
		registry: &omniav1alpha1.ToolRegistry{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "tools"},
			Spec: omniav1alpha1.ToolRegistrySpec{Sandboxes: []omniav1alpha1.RegistrySandbox{
				{Name: "shell", ClassRef: omniav1alpha1.ClassReference{Name: "shell", Kind: "ClusterSandboxClass"}},
				{Name: "project", ClassRef: omniav1alpha1.ClassReference{Name: "files"}, TargetPath: "projects/x"},
				{Name: "notes", ClassRef: omniav1alpha1.ClassReference{Name: "files"}, Workspace: "session"},
			}},
		},
		workspace: &omniav1alpha1.Workspace{ObjectMeta: metav1.ObjectMeta{Name: "team"}},
	}
	w.registry.Spec.Sandboxes[0].MaxInstances = new(int32)
	*w.registry.Spec.Sandboxes[0].MaxInstances = 2
	w.serve(maxWaiters)
	return w
}

// serve builds the registry, and runs its waiters until the test ends.
func (w *world) serve(maxWaiters int) {
	w.t.Helper()
	client, err := txn.Connect(w.t.Context(), w.etcd.Config)
	require.NoError(w.t, err)
	w.t.Cleanup(func() { assert.NoError(w.t, client.Close()) })
	w.boxes, err = sandboxregistry.NewStorage(w.etcd.Scheme, w.etcd, client, w.clock, w.storeSince)
	require.NoError(w.t, err)
	w.t.Cleanup(w.boxes.Sandboxes.Destroy)
	w.config = Config{
		Scheme: w.etcd.Scheme, RESTOptions: options{w.etcd, &w.reads}, Clock: w.clock, Neighbours: w, Authorizer: authorizer.AuthorizerFunc(w.authorize),
		Classes: w.class, Free: w.boxes.Free, Pools: func(context.Context, string, string) bool { return true }, Etcd: client, MaxWaiters: maxWaiters,
		Workspaces: w.newWorkspaces(client), Keys: func() keys.Ring { return keys.Ring{{}} }, MaxKeep: 24 * time.Hour,
		Snapshots: w.newSnapshots(), Builds: w.newBuilds(maxSnapshots), Publish: w.publish,
	}
	w.config.Uploads.Store = func(context.Context) (snapshotapi.Client, error) { return snapshotapi.Client{}, w.storeErr }
	storage, err := NewStorage(w.config)
	require.NoError(w.t, err)
	w.Storage, w.boxes.Status.BindClaim = storage, storage.BindClaim
	w.t.Cleanup(storage.Claims.Destroy)
	// If the store were not ready at its first list, the waiters' reflector would wait for a second.
	require.Eventually(w.t, func() bool {
		return storage.Claims.ReadinessCheck() == nil && w.boxes.Sandboxes.ReadinessCheck() == nil
	}, patience, time.Millisecond)
	ctx, cancel := context.WithCancel(context.Background())
	w.t.Cleanup(cancel)
	go storage.Waiters.Run(request.WithNamespace(ctx, metav1.NamespaceAll))
	go w.boxes.Free.Run(request.WithNamespace(ctx, metav1.NamespaceAll))
	require.Eventually(w.t, storage.Waiters.Synced, patience, time.Millisecond)
}

// reconfigure builds the subresources again, after a test has changed the config. The store stays as it is.
func (w *world) reconfigure() { w.Storage = withSubresources(w.writes, w.config) }

// replica is another server with the same etcd, clock and Omnia objects.
func (w *world) replica() *world {
	w.t.Helper()
	other := &world{t: w.t, clock: w.clock, etcd: w.etcd, runtimes: w.runtimes, registry: w.registry, allowed: w.allowed, classes: w.classes, workspace: w.workspace}
	other.serve(10)
	return other
}

// reads observes and disturbs a replica's reads of one resource.
type reads struct {
	afterGet, afterList atomic.Pointer[func()] // are called once, just after the next read of an object, or of a list
	ofEtcd              atomic.Int64           // counts the reads that the cache alone may not answer
	lagging             atomic.Bool            // the cache has no object yet
}

func happens(what *atomic.Pointer[func()]) {
	if happen := what.Swap(nil); happen != nil {
		(*happen)()
	}
}

// store is a replica's store, which calls the functions of reads.
type store struct {
	storage.Interface
	reads *reads
}

func (s *store) Get(ctx context.Context, key string, opts storage.GetOptions, out runtime.Object) error {
	defer happens(&s.reads.afterGet)
	if opts.ResourceVersion == txn.FromStore {
		s.reads.ofEtcd.Add(1)
	} else if s.reads.lagging.Load() {
		return storage.NewKeyNotFoundError(key, 0)
	}
	return s.Interface.Get(ctx, key, opts, out)
}

func (s *store) GetList(ctx context.Context, key string, opts storage.ListOptions, out runtime.Object) error {
	defer happens(&s.reads.afterList)
	if opts.ResourceVersion == txn.FromStore {
		s.reads.ofEtcd.Add(1)
	} else if s.reads.lagging.Load() {
		out.(metav1.ListInterface).SetResourceVersion("1")
		return nil
	}
	return s.Interface.GetList(ctx, key, opts, out)
}

// options gives a registry the store above.
type options struct {
	*registrytest.Store
	reads *reads
}

func (o options) GetRESTOptions(resource schema.GroupResource, example runtime.Object) (generic.RESTOptions, error) {
	out, err := o.Store.GetRESTOptions(resource, example)
	out.Decorator = o.decorate
	return out, err
}

func (o options) decorate(config *storagebackend.ConfigForResource, prefix string, key func(runtime.Object) (string, error), newFunc, newListFunc func() runtime.Object,
	attrs storage.AttrFunc, triggers storage.IndexerFuncs, indexers *cache.Indexers) (storage.Interface, factory.DestroyFunc, error) {
	cached, destroy, err := genericregistry.StorageWithCacher()(config, prefix, key, newFunc, newListFunc, attrs, triggers, indexers)
	return &store{cached, o.reads}, destroy, err
}

func (w *world) AgentRuntime(_ context.Context, _, name string) (*omniav1alpha1.AgentRuntime, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if r, ok := w.runtimes[name]; ok {
		return r, nil
	}
	return nil, apierrors.NewNotFound(omniav1alpha1.Resource("agentruntimes"), name)
}

func (w *world) ToolRegistry(context.Context, *omniav1alpha1.AgentRuntime) (*omniav1alpha1.ToolRegistry, error) {
	if w.broken != nil {
		return nil, w.broken
	}
	if w.registry == nil {
		return nil, apierrors.NewNotFound(omniav1alpha1.Resource("toolregistries"), "")
	}
	return w.registry, nil
}

func (w *world) Workspace(context.Context, string) (*omniav1alpha1.Workspace, error) {
	return w.workspace, nil
}

func (w *world) ServiceAccount(_ context.Context, r *omniav1alpha1.AgentRuntime) (string, error) {
	if over := r.Spec.PodOverrides; over != nil {
		return over.ServiceAccountName, nil
	}
	return r.Name + "-facade", nil
}

// class is a sandboxclaim.ClassFinder.
func (w *world) class(_ context.Context, _ string, ref v1alpha1.ClassReference, version string) (*v1alpha1.SandboxClassSpec, []txn.Condition, error) {
	image, unchanged := w.classes[sandbox.ClassReference{Name: ref.Name, Kind: sandbox.ClassKind(ref.Kind)}], []txn.Condition(nil)
	if version == txn.FromCache && w.cachedImage != "" {
		image, unchanged = w.cachedImage, []txn.Condition{clientv3.Compare(clientv3.ModRevision("a class that has changed"), "=", 1)}
	}
	if image == "" {
		return nil, nil, nil
	}
	class := &v1alpha1.SandboxClassSpec{Image: image, Filesystem: w.filesystem}
	v1alpha1.SetDefaults_SandboxClassSpec(class) // as a stored class has them
	return class, unchanged, nil
}

// authorize answers as RBAC would.
func (w *world) authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	if fixed := w.verdict.Load(); fixed != nil {
		return fixed.decision, "", fixed.err
	}
	if w.allowed[a.GetVerb()+" "+path.Join(a.GetResource(), a.GetSubresource())] {
		return authorizer.DecisionAllow, "", nil
	}
	return authorizer.DecisionNoOpinion, "", nil
}

// as is the context of a request by a ServiceAccount of the namespace.
func (w *world) as(account string) context.Context {
	ctx := request.WithNamespace(w.t.Context(), namespace)
	ctx = request.WithRequestInfo(ctx, &request.RequestInfo{IsResourceRequest: true, APIGroup: sandbox.GroupName, APIVersion: "v1alpha1", Resource: "sandboxclaims", Subresource: "acquire", Namespace: namespace})
	return request.WithUser(ctx, &user.DefaultInfo{Name: "system:serviceaccount:" + namespace + ":" + account})
}

func (w *world) agent() context.Context { return w.as("my-agent-facade") }

func acquireOf(session, handle string, wait int32) *sandbox.SandboxAcquire {
	return &sandbox.SandboxAcquire{Spec: sandbox.SandboxAcquireSpec{AgentRuntime: "my-agent", SessionID: session, Handle: handle, WaitSeconds: &wait}}
}

func (w *world) acquire(ctx context.Context, name string, body *sandbox.SandboxAcquire) (*sandbox.SandboxAcquireStatus, error) {
	obj, err := w.Acquire.Create(ctx, name, body, nil, &metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	return &obj.(*sandbox.SandboxAcquire).Status, nil
}

type outcome struct {
	status *sandbox.SandboxAcquireStatus
	err    error
}

// waiting acquires in the background, and returns once the call waits.
func (w *world) waiting(ctx context.Context, body *sandbox.SandboxAcquire) <-chan outcome {
	w.t.Helper()
	out := make(chan outcome, 1)
	before := w.waiters()
	go func() {
		status, err := w.acquire(ctx, v1alpha1.AnyClaim, body)
		out <- outcome{status, err}
	}()
	require.Eventually(w.t, func() bool { return w.waiters() > before && w.exists(body) }, patience, time.Millisecond)
	return out
}

func (w *world) exists(body *sandbox.SandboxAcquire) bool {
	claim, err := w.writes.Get(w.agent(), sandboxclaim.Name(body.Spec.AgentRuntime, body.Spec.SessionID, body.Spec.Handle))
	return err == nil && claim.Status.Wait != nil
}

func (w *world) waiters() int {
	return w.writes.Waiters.Len()
}

func (w *world) result(out <-chan outcome) (*sandbox.SandboxAcquireStatus, error) {
	w.t.Helper()
	select {
	case o := <-out:
		return o.status, o.err
	case <-time.After(patience):
		require.Fail(w.t, "the acquire did not return")
		return nil, nil
	}
}

func (w *world) get(name string) *sandbox.SandboxClaim {
	w.t.Helper()
	claim, err := w.writes.Get(w.agent(), name)
	require.NoError(w.t, err)
	return claim
}

// becomes writes a phase, and the reason and message of the Ready condition, as the controller does.
func (w *world) becomes(name string, phase sandbox.Phase, reason, message string) *sandbox.SandboxClaim {
	w.t.Helper()
	claim, err := w.writes.UpdateStatus(w.agent(), w.get(name), func(c *sandbox.SandboxClaim) (bool, error) {
		c.Status.Phase = phase
		status := metav1.ConditionFalse
		if phase == sandbox.PhaseBound {
			status = metav1.ConditionTrue
			c.Status.Addresses = map[string]string{"mcp": "10.0.0.1:8080"}
			c.Status.BoundAt = &metav1.MicroTime{Time: w.clock.Now()}
			c.Status.LastUsedAt = &metav1.MicroTime{Time: w.clock.Now()}
		}
		apimeta.SetStatusCondition(&c.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionReady, Status: status, Reason: reason, Message: message})
		return true, nil
	})
	require.NoError(w.t, err)
	return claim
}

// set changes a claim's status as the controller does.
func (w *world) set(name string, change func(*sandbox.SandboxClaimStatus)) *sandbox.SandboxClaim {
	w.t.Helper()
	claim, err := w.writes.UpdateStatus(w.agent(), w.get(name), func(c *sandbox.SandboxClaim) (bool, error) {
		change(&c.Status)
		return true, nil
	})
	require.NoError(w.t, err)
	return claim
}

// byHand creates a claim as a person with RBAC would, who may also act for its AgentRuntime.
func (w *world) byHand(claim *sandbox.SandboxClaim) (*sandbox.SandboxClaim, error) {
	claim.Namespace = namespace
	obj, err := w.Claims.Create(sandboxclaim.WithoutSubresource(w.agent()), claim, rest.ValidateAllObjectFunc,
		&metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	return obj.(*sandbox.SandboxClaim), nil
}

// deleteClaim deletes a claim, unless it has changed.
func (w *world) deleteClaim(claim *sandbox.SandboxClaim) error {
	return w.writes.Delete(w.agent(), claim, accounting.Because(accounting.Deleted, "a test says so"))
}
