package sandboxclaim

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// Backlog has the names of the claims that wait for a sandbox, and of those that are suspended. It follows this replica's
// watch, so it may miss the claims of the last moment. The zero value is empty.
type Backlog struct {
	mu                 sync.Mutex
	waiting, suspended byRuntime
}

// byRuntime has the names of claims by their AgentRuntime.
type byRuntime map[types.NamespacedName]sets.Set[string]

func (r *byRuntime) set(claim *sandbox.SandboxClaim, belongs bool) {
	if *r == nil {
		*r = byRuntime{}
	}
	runtime := types.NamespacedName{Namespace: claim.Namespace, Name: callers.RuntimeOf(claim)}
	names := (*r)[runtime]
	switch {
	case belongs && names == nil:
		(*r)[runtime] = sets.New(claim.Name)
	case belongs:
		names.Insert(claim.Name)
	default:
		names.Delete(claim.Name)
		if names.Len() == 0 {
			delete(*r, runtime)
		}
	}
}

func (b *Backlog) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.waiting)
	clear(b.suspended)
}

// Set records the state of a claim.
func (b *Backlog) Set(claim *sandbox.SandboxClaim, exists bool) {
	versioned := Versioned(claim)
	live := exists && lifecycle.Live(versioned.Status.Phase, claim.DeletionTimestamp != nil)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting.set(claim, live && (claim.Status.SandboxName == "" || lifecycle.WaitsToWake(versioned)))
	b.suspended.set(claim, live && lifecycle.IsSuspended(versioned))
}

// Len returns how many claims of an AgentRuntime wait.
func (b *Backlog) Len(namespace, name string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting[types.NamespacedName{Namespace: namespace, Name: name}].Len()
}

// AdmitSuspension refuses a request that would lead to another suspended claim, if the AgentRuntime has too many.
func (b *Backlog) AdmitSuspension(namespace, name string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	count := b.suspended[types.NamespacedName{Namespace: namespace, Name: name}].Len()
	if count < lifecycle.MaxSuspended {
		return nil
	}
	return refusal.New(v1alpha1.StatusReasonMaxSuspended, "", "AgentRuntime %s/%s has %d suspended sandboxes, and its "+
		"limit is %d, so it neither suspends another on request nor creates one that would be suspended: release those "+
		"that you no longer need, or use another runtime", namespace, name, count, lifecycle.MaxSuspended)
}

// Admit refuses another claim of an AgentRuntime if too many of its claims wait. The runtime may be nil.
func (b *Backlog) Admit(namespace, name string, runtime *omniav1alpha1.AgentRuntime) error {
	limit := scheduling.MaxWaiting(runtime)
	if b.Len(namespace, name) < limit {
		return nil
	}
	err := refusal.New(v1alpha1.StatusReasonMaxWaiting, "", "%d claims of AgentRuntime %s/%s are already waiting for a sandbox, which is the limit: "+
		"try again later, release sandboxes, or raise its spec.sandbox.maxConcurrent", limit, namespace, name)
	err.ErrStatus.Details.RetryAfterSeconds = RetryUnfixedAfterSeconds
	return err
}
