package sandboxclaim

import (
	"hash/maphash"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// maxEndings is how many ended claims a replica remembers.
const maxEndings = 10_000

// Endings remembers the claims that have ended most recently, so that the next claim of the same name can say that it
// replaces one, and why. Each replica learns of them from its watch. Storing them would cost a write for every claim,
// most of which have no successor.
type Endings struct {
	clock  clock.PassiveClock
	seed   maphash.Seed
	byName *lru.Cache
}

func newEndings(clock clock.PassiveClock) *Endings {
	return &Endings{clock: clock, seed: maphash.MakeSeed(), byName: lru.New(maxEndings)}
}

func (e *Endings) key(claim *sandbox.SandboxClaim) uint64 {
	return maphash.Comparable(e.seed, types.NamespacedName{Namespace: claim.Namespace, Name: claim.Name})
}

// Add remembers a claim that is gone, if it ever had a sandbox.
func (e *Endings) Add(claim *sandbox.SandboxClaim) {
	if claim.Status.BoundAt != nil {
		e.byName.Add(e.key(claim), lifecycle.EndingOf(Versioned(claim), e.clock.Now()))
	}
}

// Before returns how the last claim with the name of a new one ended; false if none is known.
func (e *Endings) Before(fresh *sandbox.SandboxClaim) (lifecycle.Ending, bool) {
	found, _ := e.byName.Get(e.key(fresh))
	ending, known := found.(lifecycle.Ending)
	return ending, known
}
