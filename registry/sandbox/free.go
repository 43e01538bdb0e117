package sandbox

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// ErrTaken says that a Sandbox is not free any more.
var ErrTaken = errors.New("the Sandbox is not free any more")

// bySandbox indexes free Sandboxes by their namespace, AgentRuntime and name in the ToolRegistry.
const bySandbox = "sandbox"

// Free has the free Sandboxes that this replica knows of, and binds them to claims. It follows the watch cache, so that it may lag behind. That does
// no harm, because Bind finds out. A Sandbox that one acquire has taken is not given to another of this replica.
type Free struct {
	since     time.Time              // Sandboxes that were created before are not known to be free (storeguard.Guard.AcceptedAt)
	joined    *genericregistry.Store // for writes in the transaction of another registry
	reflector *cache.Reflector
	mu        sync.Mutex // makes Take find and remove a Sandbox at once
	known     cache.Indexer
}

func newFree(store, joined *genericregistry.Store, since time.Time) *Free {
	f := &Free{since: since, joined: joined, known: cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{bySandbox: func(obj any) ([]string, error) {
		box, ok := obj.(*sandbox.Sandbox)
		if !ok {
			return nil, fmt.Errorf("indexing free Sandboxes: got a %T", obj)
		}
		return []string{indexKey(box.Namespace, runtimeName(box), box.Spec.Sandbox)}, nil
	}})}
	selector := fields.Set{"spec.claimRef.name": "", "status.phase": string(sandbox.SandboxReady)}.AsSelector()
	f.reflector = cache.NewReflectorWithOptions(restutil.ListWatch(store, selector), &sandbox.Sandbox{}, f.known, cache.ReflectorOptions{
		Name: "free-sandboxes", TypeDescription: "Sandbox",
	})
	return f
}

func indexKey(namespace, runtimeName, name string) string {
	return namespace + "/" + runtimeName + "/" + name
}

// Run follows the free Sandboxes until ctx ends.
func (f *Free) Run(ctx context.Context) { f.reflector.RunWithContext(ctx) }

// Any says whether a sandbox of an AgentRuntime has a free Sandbox, whether it fits or not.
func (f *Free) Any(namespace, runtimeName, name string) bool {
	keys, err := f.known.IndexKeys(bySandbox, indexKey(namespace, runtimeName, name))
	return err == nil && len(keys) > 0
}

// Take gives a free Sandbox with this spec; nil if there is none. The caller must Bind or Return it.
func (f *Free) Take(namespace string, want *v1alpha1.SandboxSpec) *v1alpha1.Sandbox {
	f.mu.Lock()
	defer f.mu.Unlock()
	free, err := f.known.ByIndex(bySandbox, indexKey(namespace, want.AgentRuntimeRef.Name, want.Sandbox)) // in random order, so that replicas seldom take the same
	if err != nil {
		return nil
	}
	for _, obj := range free {
		if box := versioned(obj.(*sandbox.Sandbox)); scheduling.IsFree(box) && !box.CreationTimestamp.Time.Before(f.since) && scheduling.Fits(box, want) {
			_ = f.known.Delete(obj) // it cannot fail: the object has a name
			return box
		}
	}
	return nil
}

// Return makes a Sandbox available again that was taken and not bound.
func (f *Free) Return(box *v1alpha1.Sandbox) {
	hub := &sandbox.Sandbox{}
	if err := v1alpha1.Convert_v1alpha1_Sandbox_To_sandbox_Sandbox(box, hub, nil); err == nil {
		_ = f.known.Add(hub)
	}
}

// Bind binds a free Sandbox to a claim, in the transaction that creates the claim: ctx is the context that txn.Join gives. It gives ErrTaken if the
// Sandbox is no longer free and Ready. The write has no managed fields, because nobody else may write a Sandbox's spec.
func (f *Free) Bind(ctx context.Context, box *v1alpha1.Sandbox, to sandbox.ClaimReference) error {
	info := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next := old.DeepCopyObject().(*sandbox.Sandbox)
		isSame := next.UID == box.UID && next.Spec.Reuses == box.Spec.Reuses
		if !isSame || next.Status.Phase != sandbox.SandboxReady || !scheduling.IsFree(versioned(next)) {
			return nil, ErrTaken
		}
		next.Spec.ClaimRef = &to
		return next, nil
	})
	hub := &sandbox.Sandbox{}
	if err := v1alpha1.Convert_v1alpha1_Sandbox_To_sandbox_Sandbox(box, hub, nil); err != nil {
		return fmt.Errorf("converting a Sandbox: %w", err)
	}
	_, _, err := f.joined.Update(txn.WithStored(access.ByServer(ctx), hub), box.Name, info, nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	if apierrors.IsNotFound(err) {
		return ErrTaken
	}
	return err
}

// versioned converts a Sandbox for internal/decision/lifecycle. The two share their memory.
func versioned(box *sandbox.Sandbox) *v1alpha1.Sandbox {
	return restutil.Convert(box, v1alpha1.Convert_sandbox_Sandbox_To_v1alpha1_Sandbox)
}
