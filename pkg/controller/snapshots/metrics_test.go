package snapshots

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/component-base/metrics"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup/setuptest"
)

func TestCollect_ReportsTheShareOfTheFullestNamespace(t *testing.T) {
	stored := func(namespace, name string, bytes int64) client.Object {
		snapshot := setuptest.ReadySnapshot(name)
		snapshot.Namespace = namespace
		snapshot.Status.Bytes = bytes
		return snapshot
	}
	w := newWorld(t, stored("one", "a", 400), stored("one", "b", 350), stored("two", "c", 500))
	var values []float64
	w.r.collect(func(_ *metrics.Desc, value float64, _ ...string) { values = append(values, value) })
	assert.Equal(t, []float64{0.75}, values)
}
