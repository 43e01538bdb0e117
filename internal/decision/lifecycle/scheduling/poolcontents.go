package scheduling

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// freeStartTimeout is after how long a free Sandbox that was never Ready counts as failed.
const freeStartTimeout = 10 * time.Minute

// cannotStart are the reasons of a Pending Sandbox that will not start until somebody fixes something.
var cannotStart = sets.New(v1alpha1.ReasonImagePullBackOff, v1alpha1.ReasonCrashLoopBackOff, v1alpha1.ReasonPodRefused, v1alpha1.ReasonNameTaken,
	v1alpha1.ReasonEgressNotIsolated)

// usefulness says how useful a free Sandbox is.
type usefulness int

const (
	usable  usefulness = iota // it is Ready
	starts                    // it is about to be
	stuck                     // it does not start, and may do so once somebody has fixed something
	useless                   // it failed, or no longer answers
)

func usefulnessOf(s *v1alpha1.Sandbox, now time.Time) usefulness {
	switch {
	case s.Status.Phase == v1alpha1.SandboxReady:
		return usable
	case s.Status.Phase == v1alpha1.SandboxFailed, s.Status.ReadyAt != nil, now.Sub(reuse.FreedAt(s)) >= freeStartTimeout:
		return useless
	case cannotStart.Has(v1alpha1.ReadyCondition(s.Status.Conditions).Reason):
		return stuck
	}
	return starts
}

// freeList is the free Sandboxes of an AgentRuntime, the most useful first, and then the oldest.
type freeList struct {
	free   []*v1alpha1.Sandbox
	now    time.Time
	images NodeImages
}

func newFreeList(all []*v1alpha1.Sandbox, now time.Time) *freeList {
	s := &freeList{now: now}
	for _, one := range all {
		if IsFree(one) {
			s.free = append(s.free, one)
		}
	}
	slices.SortFunc(s.free, func(a, b *v1alpha1.Sandbox) int {
		return cmp.Or(cmp.Compare(usefulnessOf(a, now), usefulnessOf(b, now)),
			a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return s
}

// take removes and gives a Sandbox for a claim that would get one with this spec; nil if there is none that is Ready or starts.
func (s *freeList) take(want *v1alpha1.SandboxSpec) *v1alpha1.Sandbox {
	for i, one := range s.free {
		if usefulnessOf(one, s.now) > starts {
			break
		}
		if Fits(one, want) {
			return s.takeAt(i)
		}
	}
	if i := s.findForImage(want); i >= 0 {
		return s.takeAt(i)
	}
	return nil
}

func (s *freeList) takeAt(i int) *v1alpha1.Sandbox {
	one := s.free[i]
	s.free = slices.Delete(s.free, i, i+1)
	return one
}

// dropUsed removes and returns the least useful Sandbox that a claim has used, if there is one.
func (s *freeList) dropUsed() []*v1alpha1.Sandbox {
	for i, one := range slices.Backward(s.free) {
		if wasUsed(one) {
			return []*v1alpha1.Sandbox{s.takeAt(i)}
		}
	}
	return nil
}

// drop removes and gives this many of the least useful Sandboxes, or all if there are fewer.
func (s *freeList) drop(count int) []*v1alpha1.Sandbox {
	left := len(s.free) - min(max(count, 0), len(s.free))
	dropped := s.free[left:]
	s.free = s.free[:left]
	return dropped
}

// remove removes and gives all Sandboxes of which this is true.
func (s *freeList) remove(isSuch func(*v1alpha1.Sandbox) bool) []*v1alpha1.Sandbox {
	var such, others []*v1alpha1.Sandbox
	for _, one := range s.free {
		if isSuch(one) {
			such = append(such, one)
		} else {
			others = append(others, one)
		}
	}
	s.free = others
	return such
}
