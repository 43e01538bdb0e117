package claim

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// leases remembers when this process first saw the current wait lease of each claim. A lease lasts from then on, and not from its renewTime,
// because the replicas' clocks may differ. With a new leader it begins again, which can only make it longer. The zero value is ready.
type leases struct {
	mu   sync.Mutex
	seen map[types.NamespacedName]sighting
}

type sighting struct {
	uid   types.UID
	lease v1alpha1.WaitLease
	at    time.Time
}

// firstSeen returns when the claim's current lease was first seen, which may be now.
func (l *leases) firstSeen(claim *v1alpha1.SandboxClaim, now time.Time) time.Time {
	lease := claim.Status.Wait
	if lease == nil {
		return now
	}
	key := client.ObjectKeyFromObject(claim)
	l.mu.Lock()
	defer l.mu.Unlock()
	if s, ok := l.seen[key]; ok && s.uid == claim.UID && equality.Semantic.DeepEqual(s.lease, *lease) {
		return s.at
	}
	if l.seen == nil {
		l.seen = map[types.NamespacedName]sighting{}
	}
	l.seen[key] = sighting{uid: claim.UID, lease: *lease, at: now}
	return now
}

func (l *leases) forget(key types.NamespacedName) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.seen, key)
}
