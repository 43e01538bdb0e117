package podroutes

import (
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	// twoLinks gives the pod eth0 and second. Their peers stay in the same namespace, and have no address.
	twoLinks = `for link in eth0 second; do
		ip link add $link type veth peer name $link-peer; ip link set $link up; ip link set $link-peer up
	done; ip link set lo up
	`
	ipv4   = "ip address add 10.244.0.5/24 dev eth0; ip route add default via 10.244.0.1 dev eth0\n"
	ipv6   = "ip address add 2001:db8::5/64 dev eth0 nodad; ip -6 route add default via fe80::1 dev eth0\n"
	second = "ip address add 169.254.172.5/22 dev second\n"
)

func TestCheck(t *testing.T) {
	for name, tt := range map[string]struct{ network, reported, unfiltered string }{
		"IPv4":       {network: ipv4, reported: "10.244.0.5"},
		"IPv6":       {network: ipv6, reported: "2001:db8::5"},
		"dual-stack": {network: ipv4 + ipv6, reported: "10.244.0.5,2001:db8::5"},
		"a route of IPv6 without an address": {
			network: ipv4 + "ip -6 route add default via fe80::1 dev eth0", reported: "10.244.0.5",
		},
		"a second interface without a default route": {network: ipv4 + second, reported: "10.244.0.5"},
		"a default route that leads nowhere": {
			network: ipv6 + second + "ip route add unreachable default", reported: "2001:db8::5",
		},
		"IPv4 on a second interface, as on EKS": {
			network:  ipv6 + second + "ip route add default via 169.254.172.1",
			reported: "2001:db8::5", unfiltered: "169.254.172.5 on second",
		},
		"a second default route in another table": {
			network:  ipv4 + second + "ip route add default via 169.254.172.1 table 100",
			reported: "10.244.0.5", unfiltered: "169.254.172.5 on second",
		},
		"one default route through both interfaces": {
			network:  ipv4 + second + "ip route replace default nexthop via 10.244.0.1 nexthop via 169.254.172.1",
			reported: "10.244.0.5", unfiltered: "169.254.172.5 on second",
		},
		"IPv6 that the cluster does not know of": {
			network: ipv4 + ipv6, reported: "10.244.0.5", unfiltered: "2001:db8::5 on eth0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			runtime.LockOSThread() // for good, so that the thread ends with the test
			if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
				t.Skip("it needs root: ", err)
			}
			out, err := exec.Command("sh", "-ec", twoLinks+tt.network).CombinedOutput()
			require.NoError(t, err, "%s", out)

			err = Check(tt.reported)

			if tt.unfiltered == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorIs(t, err, ErrUnfiltered)
				assert.ErrorContains(t, err, tt.unfiltered)
			}
		})
	}
}
