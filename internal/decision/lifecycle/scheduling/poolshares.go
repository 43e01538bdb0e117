package scheduling

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// poolLimits shares the capacity that claims leave evenly among the pools, if it is too small for all of them. held has the free Sandboxes of
// each pool, and unused is the capacity beside those. There are no limits while capacity is left over.
func (p Capacity) poolLimits(pools []Pool, held [][]*v1alpha1.Sandbox, unused int) []int {
	capacity := unused
	demands, order := make([]int, len(pools)), make([]int, len(pools))
	for i, pool := range pools {
		capacity += len(held[i])
		demands[i], order[i] = p.demand(pool, len(held[i])), i
	}
	// What cannot be divided goes to the pools that hold most, so that no Sandbox is replaced for it.
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(len(held[b]), len(held[a])) })
	limits := make([]int, len(pools))
	for wanting := order; len(wanting) > 0; {
		wanting = slices.DeleteFunc(wanting, func(i int) bool { return limits[i] == demands[i] })
		wanting = wanting[:min(len(wanting), capacity)]
		for _, i := range wanting {
			limits[i]++
		}
		capacity -= len(wanting)
	}
	for i := range limits {
		if capacity > 0 || limits[i] == pools[i].target() {
			limits[i] = math.MaxInt
		}
	}
	return limits
}

// demand is how many Sandboxes a pool can use now. One that is not known to work tries a single Sandbox at a time.
func (p Capacity) demand(pool Pool, held int) int {
	if pool.Wanted != nil && (pool.Object.Status.Failures > 0 || !p.hasWorked(pool.Wanted, time.Time{})) {
		return min(pool.target(), max(held, 1))
	}
	return pool.target()
}
