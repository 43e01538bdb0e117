package cachetrim

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// measured is how many claims' objects are measured. More tell nothing else.
const measured = 500

// held are the kinds that the caches hold for each claim.
var held = []struct {
	kind string
	of   func(standing) client.Object
}{
	{"SandboxClaim", func(s standing) client.Object { return s.claim }},
	{"Sandbox", func(s standing) client.Object { return s.sandbox }},
	{"NetworkPolicy", func(s standing) client.Object { return s.policy }},
	{"Service", func(s standing) client.Object { return s.service }},
	{"Pod", func(s standing) client.Object { return s.pod }},
	{"EndpointSlice", func(s standing) client.Object { return s.slice }},
}

// What is asserted is far from what is measured, since that differs with Go and Kubernetes: it is what there would be if a
// kind were held whole again.
func TestMemoryOfABoundClaim(t *testing.T) {
	for _, h := range held { // what is made once for all is not counted
		_, err := Trim(h.of(standingClaim(t, 0)))
		require.NoError(t, err)
	}
	var whole, kept float64
	for _, h := range held {
		before, store := live(), cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc})
		for i := range measured {
			object, err := stripManagedFields(h.of(standingClaim(t, i))) // whoever keeps anything drops them
			require.NoError(t, err)
			require.NoError(t, store.Add(object))
		}
		w := float64(live()-before) / measured
		for _, object := range store.List() {
			_, err := Trim(object)
			require.NoError(t, err)
		}
		k := float64(live()-before) / measured
		runtime.KeepAlive(store)
		t.Logf("%-13s whole %6.0f bytes, kept %6.0f", h.kind, w, k)
		whole, kept = whole+w, kept+k
		assert.Less(t, k, w*97/100, "nothing of a %s is dropped or shared", h.kind)
	}
	t.Logf("%-13s whole %6.0f bytes, kept %6.0f", "together", whole, kept)
	assert.Less(t, kept, whole*6/10)
}

// live is how many bytes of the heap are in use.
func live() int64 {
	runtime.GC()
	runtime.GC() // what the first found to be finished with is freed
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
