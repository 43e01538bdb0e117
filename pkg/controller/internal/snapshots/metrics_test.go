package snapshots

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/component-base/metrics"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestCollect_ReportsTheShareOfEachNamespace_AndOfTheFullest(t *testing.T) {
	stored := func(namespace, name string, bytes int64) client.Object {
		snapshot := setuptest.ReadySnapshot(name)
		snapshot.Namespace = namespace
		snapshot.Status.Bytes = bytes
		return snapshot
	}
	w := newWorld(t, stored("one", "a", 400), stored("one", "b", 350), stored("two", "c", 500))
	values := map[string]float64{}
	w.r.collect(func(_ *metrics.Desc, value float64, labels ...string) { values[strings.Join(labels, "")] = value })
	assert.Equal(t, map[string]float64{"": 0.6, "one": 0.6, "two": 0.4}, values)
}
