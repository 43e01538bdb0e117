package apiserver

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

func TestDNSPeers_FollowTheOwnResolver_UnlessTheFlagIsGiven(t *testing.T) {
	own := hostobjects.NameServers("search cluster.local\n# nameserver 192.0.2.1\nnameserver 127.0.0.53\nnameserver\t10.100.0.10\nnameserver fd00::a")
	peers := func(args ...string) []hostobjects.DNSPeer {
		out, err := parsed(t, args...).dnsPeers(own...)
		require.NoError(t, err)
		return out
	}
	assert.Equal(t, peers("--dns-peer=kube-system/k8s-app=kube-dns", "--dns-peer=kube-system/k8s-app=node-local-dns",
		"--dns-peer=openshift-dns/dns.operator.openshift.io/daemonset-dns=default@5353", "--dns-peer=10.100.0.10/32", "--dns-peer=fd00::a/128"), peers())
	assert.Len(t, peers("--dns-peer=kube-system/k8s-app=kube-dns"), 1)
}
