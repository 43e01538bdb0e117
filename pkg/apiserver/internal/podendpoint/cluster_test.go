package podendpoint

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestRules_HaveThePublicAddressesOfTheCluster_AndFollowItsNodes(t *testing.T) {
	inWorld(t, func(w *world) {
		ctx, nodes := w.Context(), w.Host.CoreV1().Nodes()
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
		node.Spec.PodCIDRs = []string{"10.1.0.0/24", "2600:1::/64"}
		node.Status.Addresses = []corev1.NodeAddress{{Address: "10.0.0.1"}, {Address: "192.0.1.1"}, {Address: "a.example.com"}}
		_, err := nodes.Create(ctx, node, metav1.CreateOptions{})
		require.NoError(w, err)
		meta := metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "kubernetes"}
		service := &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{ClusterIPs: []string{"192.0.1.2"}}}
		_, err = w.Host.CoreV1().Services(meta.Namespace).Create(ctx, service, metav1.CreateOptions{})
		require.NoError(w, err)
		slice := &discoveryv1.EndpointSlice{ObjectMeta: meta, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"192.0.1.3"}}}}
		_, err = w.Host.DiscoveryV1().EndpointSlices(meta.Namespace).Create(ctx, slice, metav1.CreateOptions{})
		require.NoError(w, err)
		synctest.Wait()

		first, _ := w.poll(ownToken, "old")
		assert.Equal(w, "[192.0.1.1/32 192.0.1.2/32 192.0.1.3/32 2600:1::/64]", fmt.Sprint(first.Cluster))

		time.AfterFunc(time.Second, func() { assert.NoError(w, nodes.Delete(ctx, node.Name, metav1.DeleteOptions{})) })
		next, took := w.poll(ownToken, first.Version)
		assert.Equal(w, "[192.0.1.2/32 192.0.1.3/32]", fmt.Sprint(next.Cluster))
		assert.Equal(w, time.Second+batchDelay, took)
	})
}
