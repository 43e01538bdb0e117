package claims

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
)

// Backlog has the names of the claims that wait for a sandbox, by AgentRuntime. It follows this replica's watch, so it
// may miss the claims of the last moment. The zero value is empty.
type Backlog struct {
	mu      sync.Mutex
	waiting map[types.NamespacedName]sets.Set[string]
}

func (b *Backlog) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = nil
}

// Set records the state of a claim.
func (b *Backlog) Set(claim *sandbox.SandboxClaim, exists bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	runtime := types.NamespacedName{Namespace: claim.Namespace, Name: callers.RuntimeOf(claim)}
	waits := claim.Status.SandboxName == "" || lifecycle.WaitsToWake(Versioned(claim))
	if exists && waits && lifecycle.Live(v1alpha1.Phase(claim.Status.Phase), claim.DeletionTimestamp != nil) {
		if b.waiting == nil {
			b.waiting = map[types.NamespacedName]sets.Set[string]{}
		}
		if b.waiting[runtime] == nil {
			b.waiting[runtime] = sets.Set[string]{}
		}
		b.waiting[runtime].Insert(claim.Name)
		return
	}
	if b.waiting[runtime].Delete(claim.Name); b.waiting[runtime].Len() == 0 {
		delete(b.waiting, runtime)
	}
}

// Len returns how many claims of an AgentRuntime wait.
func (b *Backlog) Len(namespace, name string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting[types.NamespacedName{Namespace: namespace, Name: name}].Len()
}

// Admit refuses another claim of an AgentRuntime if too many of its claims wait. The runtime may be nil.
func (b *Backlog) Admit(namespace, name string, runtime *omniav1alpha1.AgentRuntime) error {
	limit := lifecycle.MaxWaiting(runtime)
	if b.Len(namespace, name) < limit {
		return nil
	}
	err := refusal.New(v1alpha1.StatusReasonMaxWaiting, "", "%d claims of AgentRuntime %s/%s are already waiting for a sandbox, which is the limit: "+
		"try again later, release sandboxes, or raise its spec.sandbox.maxConcurrent", limit, namespace, name)
	err.ErrStatus.Details.RetryAfterSeconds = RetryUnfixedAfterSeconds
	return err
}
