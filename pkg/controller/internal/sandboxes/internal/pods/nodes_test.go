package pods

import (
	"context"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// oneByOne answers lists of nodes with one node a page.
type oneByOne struct {
	client.Reader
	names []string
}

func (o oneByOne) List(_ context.Context, into client.ObjectList, opts ...client.ListOption) error {
	options := (&client.ListOptions{}).ApplyOptions(opts)
	at, _ := strconv.Atoi(options.Continue)
	page := into.(*corev1.NodeList)
	page.Items = []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: o.names[at]}}}
	if at+1 < len(o.names) {
		page.Continue = strconv.Itoa(at + 1)
	}
	return nil
}

func TestNodes_AllPagesCount(t *testing.T) {
	host := setup.Cluster{Live: oneByOne{names: []string{"a", "b", "c"}}}
	nodes, err := (&nodeList{Clusters: &setup.Clusters{Host: host}}).list(t.Context())
	require.NoError(t, err)
	require.Len(t, nodes, 3)
	assert.Equal(t, "c", nodes[2].Name)
}
