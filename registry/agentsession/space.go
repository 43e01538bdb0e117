package agentsession

import (
	"context"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/budget"
)

const (
	// maxSessions and maxBytes are for the sessions of one namespace, ended ones too. Every replica holds them in memory, and Kubernetes enforces no quota on
	// an aggregated group.
	maxSessions, maxBytes = 10_000, 64 << 20
	// tallyTTL is for how long a namespace is not counted again. Meanwhile, what other replicas create may exceed the limits.
	tallyTTL          = time.Second
	talliedNamespaces = 256
)

// space limits what the sessions of each namespace take.
type space struct {
	sessions           rest.Lister
	clock              clock.PassiveClock
	maxCount, maxBytes int
	tallies            *lru.Cache // by namespace
}

type tally struct {
	mu           sync.Mutex
	at           time.Time
	count, bytes int
	// sizes has those of the parts that never change, because it takes long to measure them.
	sizes map[types.UID]int
}

// take counts a new session, or refuses it.
func (s *space) take(ctx context.Context, session *sandbox.AgentSession) error {
	known, ok := s.tallies.Get(session.Namespace)
	if !ok {
		known = &tally{}
		s.tallies.Add(session.Namespace, known)
	}
	t := known.(*tally)
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := s.clock.Now(); now.Sub(t.at) >= tallyTTL {
		list, err := s.sessions.List(ctx, &internalversion.ListOptions{ResourceVersion: "0"})
		if err != nil {
			return err
		}
		items, before := list.(*sandbox.AgentSessionList).Items, t.sizes
		t.at, t.count, t.bytes, t.sizes = now, 0, 0, make(map[types.UID]int, len(items))
		for i := range items {
			t.add(&items[i], before[items[i].UID])
		}
	}
	if t.count >= s.maxCount || t.bytes >= s.maxBytes {
		return apierrors.NewForbidden(resource, session.Name, fmt.Errorf("a namespace may have at most %d sessions, of %d MiB in total: "+
			"delete those that have ended with kubectl delete ags --field-selector=status.phase=Completed (and Failed)", s.maxCount, s.maxBytes>>20))
	}
	t.add(session, 0)
	return nil
}

// add measures the session if its size is not known.
func (t *tally) add(s *sandbox.AgentSession, size int) {
	if size == 0 {
		size = budget.Size([]any{&s.Spec, s.Status.Run, s.Status.Principal})
	}
	if t.count, t.bytes = t.count+1, t.bytes+size+s.ObjectMeta.Size(); s.Status.Run != nil || s.Status.Outcome != nil {
		t.sizes[s.UID] = size
	} else {
		t.bytes += validation.MaxAgentSpec // which it gets once its Agent exists
	}
}
