package capacity

import (
	"context"
	"maps"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// targets has how many Sandboxes of each pool should be free, as it was last decided. The zero value is empty.
type targets struct {
	mu     sync.Mutex
	ofPool map[types.UID]int
}

func (t *targets) set(pool types.UID, target int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ofPool == nil {
		t.ofPool = map[types.UID]int{}
	}
	t.ofPool[pool] = target
}

// of returns the targets of these pools, and forgets all others, which no longer exist.
func (t *targets) of(pools []v1alpha1.SandboxPool) map[types.UID]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	exist := make(map[types.UID]int, len(pools))
	for i := range pools {
		if target, known := t.ofPool[pools[i].UID]; known {
			exist[pools[i].UID] = target
		}
	}
	t.ofPool = exist
	return maps.Clone(exist)
}

// No gauge has a label with a pool's name, because whoever may create pools could make any number of series.
var (
	poolsDesc  = metrics.Desc("pools", "SandboxPools by the reason of their Ready condition.", "reason")
	emptyDesc  = metrics.Desc("pools_empty", "SandboxPools of which no Sandbox stands free and Ready, although some should.")
	freeDesc   = metrics.Desc("free_sandboxes", "Sandboxes that stand free and Ready.")
	targetDesc = metrics.Desc("free_sandboxes_target", "How many Sandboxes should stand free.")

	gauges = setup.NewGauges(poolsDesc, emptyDesc, freeDesc, targetDesc)
)

// collect counts the pools.
func (r *Reconciler) collect(set setup.SetGauge) {
	var pools v1alpha1.SandboxPoolList
	if err := r.Own.List(context.Background(), &pools, client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
		klog.Background().Error(err, "Listing SandboxPools for the metrics")
		return
	}
	reasons, targets := map[string]int{}, r.targets.of(pools.Items)
	empty, free, target := 0, 0, 0
	for i := range pools.Items {
		pool := &pools.Items[i]
		reasons[v1alpha1.ReadyCondition(pool.Status.Conditions).Reason]++
		free += int(pool.Status.ReadyReplicas)
		should := max(targets[pool.UID], int(ptr.Deref(pool.Spec.Replicas, 0))) // a pool for a class that does not exist has the target 0
		target += should
		if pool.Status.ReadyReplicas == 0 && should > 0 {
			empty++
		}
	}
	for reason, count := range reasons {
		set(poolsDesc, float64(count), reason)
	}
	set(emptyDesc, float64(empty))
	set(freeDesc, float64(free))
	set(targetDesc, float64(target))
}
