package scheduling

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

// anyCapacity draws from few sessions, sandboxes and times, so that limits are reached and some claims are equally old.
func anyCapacity(r *rand.Rand) Capacity {
	p := capacityOf(ceilings(r.Int32N(9), r.Int32N(4)))
	for i := range r.IntN(13) {
		claim := fixture.Waiter(types.UID(rune('a'+i)), r.IntN(5),
			of(oneOf(r, "s", "t", "u")),
			instances(oneOf(r, "shell/1", "shell/2", "browser/1"), r.Int32N(3)),
			fixture.In(oneOf(r, "", v1alpha1.PhaseQueued, v1alpha1.PhasePending, v1alpha1.PhaseBound, v1alpha1.PhaseFailed)))
		isAdmitted := r.IntN(3) == 0
		if isAdmitted {
			fixture.Admitted(claim)
		}
		if r.IntN(6) == 0 {
			fixture.Terminating(claim)
		}
		// A crash leaves a Sandbox whose claim does not name it yet. Somebody may delete the Sandbox of any claim.
		if mostly := r.IntN(4) > 0; isAdmitted == mostly {
			p.Sandboxes = append(p.Sandboxes, fixture.SandboxFor(claim.UID))
			if r.IntN(4) == 0 {
				fixture.BeingDeleted(p.Sandboxes[len(p.Sandboxes)-1])
			}
		}
		p.Claims = append(p.Claims, claim)
	}
	if r.IntN(2) == 0 {
		p.Sandboxes = append(p.Sandboxes, fixture.SandboxFor("gone"))
	}
	return p
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// forAnyCapacity checks many random Capacity, which are the same in each run.
func forAnyCapacity(t *testing.T, check func(t *testing.T, r *rand.Rand, p Capacity)) {
	t.Helper()
	for seed := range uint64(5000) {
		r := rand.New(rand.NewPCG(seed, 0))
		if check(t, r, anyCapacity(r)); t.Failed() {
			t.Fatalf("with seed %d", seed)
		}
	}
}

func hasSandbox(p Capacity, claim *v1alpha1.SandboxClaim) bool {
	return slices.ContainsFunc(p.Sandboxes, func(s *v1alpha1.Sandbox) bool { return s.IsFor(claim) })
}

// inOrder gives the UIDs of the live claims without a sandbox in their status: first those that had one, then the oldest.
func inOrder(p Capacity) []string {
	keys := []string{}
	for _, claim := range p.Claims {
		if lifecycle.Live(claim.Status.Phase, claim.DeletionTimestamp != nil) && (!lifecycle.Admitted(claim) || !hasSandbox(p, claim)) {
			keys = append(keys, fmt.Sprintf("%t %d %s", !lifecycle.Admitted(claim), claim.Status.QueuedAt.UnixMicro(), claim.UID))
		}
	}
	slices.Sort(keys)
	for i, key := range keys {
		keys[i] = key[strings.LastIndexByte(key, ' ')+1:]
	}
	return keys
}

func heldBySession(d Placement) bool {
	limit := lifecycle.LimitOf(d.Verdict.Reason)
	return limit == lifecycle.LimitPerSession || limit == lifecycle.LimitInstances
}

// TestPlaces_AnyClaims checks for random claims and Sandboxes what the tables check for some.
func TestCapacity_AnyClaims(t *testing.T) {
	forAnyCapacity(t, func(t *testing.T, r *rand.Rand, p Capacity) {
		decided := p.Decide().Placements
		after := capacityOf(p.Runtime)
		after.Claims, after.Sandboxes = slices.Clone(p.Claims), slices.Clone(p.Sandboxes)
		uids, waits := []string{}, false
		for _, d := range decided {
			uids = append(uids, string(d.Claim.UID))
			assert.False(t, lifecycle.Admitted(d.Claim) && heldBySession(d), "%s was admitted, and is held by its session's limits", d.Claim.UID)
			waits = waits || d.Verdict.Reason == v1alpha1.ReasonCeilingReached
			if d.Create == nil {
				continue
			}
			assert.False(t, waits, "%s gets a place for which somebody before it waits", d.Claim.UID)
			assert.False(t, hasSandbox(p, d.Claim), "%s gets a second Sandbox", d.Claim.UID)
			given := d.Claim.DeepCopy()
			fixture.Admitted(given)
			after.Claims[slices.Index(after.Claims, d.Claim)] = given
			after.Sandboxes = append(after.Sandboxes, fixture.SandboxFor(given.UID))
		}
		assert.Equal(t, inOrder(p), uids, "who is decided on, and in which order")

		most := int(p.Runtime.MaxConcurrent())
		assert.LessOrEqual(t, len(after.Sandboxes), max(most, len(p.Sandboxes)), "no pass takes a runtime above its maxConcurrent")
		assert.False(t, waits && len(after.Sandboxes) < most, "nobody waits for a place while one is free")
		assert.NotContains(t, outcome(after.Decide().Placements), "created", "the next pass has nothing left to give")

		shuffled := p
		shuffled.Claims = slices.Clone(p.Claims)
		r.Shuffle(len(p.Claims), func(i, j int) { shuffled.Claims[i], shuffled.Claims[j] = shuffled.Claims[j], shuffled.Claims[i] })
		assert.Equal(t, outcome(decided), outcome(shuffled.Decide().Placements), "the order in which the claims were read does not matter")

		held := map[types.UID]bool{}
		for _, d := range decided {
			held[d.Claim.UID] = heldBySession(d)
		}
		without := p
		without.Claims = slices.DeleteFunc(slices.Clone(p.Claims), func(claim *v1alpha1.SandboxClaim) bool { return held[claim.UID] })
		others := slices.DeleteFunc(slices.Clone(decided), heldBySession)
		assert.Equal(t, outcome(others), outcome(without.Decide().Placements), "whoever is held by the limits of a session holds up nobody")
	})
}

func TestSetAsideSettled_ChangesNoDecision(t *testing.T) {
	settled := 0
	forAnyCapacity(t, func(t *testing.T, r *rand.Rand, p Capacity) {
		for _, s := range slices.Clone(p.Sandboxes) {
			switch r.IntN(8) {
			case 0:
				extra := s.DeepCopy()
				extra.Name += "-extra"
				p.Sandboxes = append(p.Sandboxes, extra)
			case 1:
				s.Spec.OperatingMode, s.Status.Phase = v1alpha1.OperatingSuspended, v1alpha1.SandboxSuspended
			}
		}
		split := p
		split.SetAsideSettled()
		settled += len(split.Settled)
		assert.Equal(t, p.Decide(), split.Decide())
		assert.Equal(t, p.Unbound(), split.Unbound())
	})
	assert.Greater(t, settled, 500)
}

// TestPlaces_AnyClaims_SessionLimitsHold counts the claims of each session after a pass.
func TestCapacity_AnyClaims_SessionLimitsHold(t *testing.T) {
	forAnyCapacity(t, func(t *testing.T, _ *rand.Rand, p Capacity) {
		created := map[types.UID]bool{}
		for _, d := range p.Decide().Placements {
			created[d.Claim.UID] = d.Create != nil
			if d.Create == nil || lifecycle.Admitted(d.Claim) {
				continue
			}
			var claims, ofSandbox int32
			for _, other := range p.Claims {
				holds := lifecycle.Admitted(other) || hasSandbox(p, other) || created[other.UID]
				if !holds || !lifecycle.Live(other.Status.Phase, other.DeletionTimestamp != nil) || other.Spec.SessionID != d.Claim.Spec.SessionID {
					continue
				}
				claims++
				if lifecycle.SandboxOf(other.Spec.Handle) == lifecycle.SandboxOf(d.Claim.Spec.Handle) {
					ofSandbox++
				}
			}
			assert.LessOrEqual(t, claims, p.Runtime.MaxPerSession(), "maxPerSession, with %s", d.Claim.UID)
			if most := d.Claim.Spec.MaxInstances; most != nil {
				assert.LessOrEqual(t, ofSandbox, *most, "maxInstances, with %s", d.Claim.UID)
			}
		}
	})
}
