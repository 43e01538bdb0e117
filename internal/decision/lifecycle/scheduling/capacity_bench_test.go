package scheduling

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

// BenchmarkPlaces decides on the claims of a runtime that has reached its maxConcurrent: half of them are Bound, and half are Queued.
func BenchmarkCapacity(b *testing.B) {
	for _, count := range []int{1000, 5000} {
		var claims []*v1alpha1.SandboxClaim
		for n := range count {
			uid := types.UID(fmt.Sprintf("6f6ad0a5-2d5a-4ce8-9f6f-%012d", n))
			if n < count/2 {
				claims = append(claims, fixture.Holder(uid))
			} else {
				claims = append(claims, fixture.Waiter(uid, n, fixture.In(v1alpha1.PhaseQueued)))
			}
		}
		p := capacityOf(ceilings(int32(count/2), 3), claims...)
		b.Run(fmt.Sprintf("%d claims", count), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				p.Decide()
			}
		})
	}
}
