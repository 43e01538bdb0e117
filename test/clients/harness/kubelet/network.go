package kubelet

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
)

// connect creates the pod's network namespace, and returns the pod's address. The pod has a route only to the node.
func (w *worker) connect() (string, error) {
	err := onOwnThread(func() (err error) {
		w.network, err = netns.New()
		for _, sysctl := range w.pod.Spec.SecurityContext.Sysctls { // these files belong to the thread's network
			if err == nil {
				err = os.WriteFile("/proc/sys/"+strings.ReplaceAll(sysctl.Name, ".", "/"), []byte(sysctl.Value), 0)
			}
		}
		return err
	})
	if err != nil {
		return "", err
	}
	inPod, err := netlink.NewHandleAt(w.network)
	if err != nil {
		return "", err
	}
	defer inPod.Close()

	n := w.networks.Add(1)
	name := fmt.Sprintf("pod%d", n)
	nodeIP, podIP := net.IPv4(10, byte(n>>8), byte(n), 1), net.IPv4(10, byte(n>>8), byte(n), 2)
	pair := netlink.NewVeth(netlink.NewLinkAttrs())
	pair.Name = name
	pair.PeerName = "eth0"
	pair.PeerNamespace = netlink.NsFd(w.network)
	if err := netlink.LinkAdd(pair); err != nil {
		return "", err
	}
	return podIP.String(), errors.Join(
		bringUp(&netlink.Handle{}, name, nodeIP), bringUp(inPod, "eth0", podIP), bringUp(inPod, "lo", nil))
}

// bringUp enables an interface, and gives it an address unless that is nil.
func bringUp(in *netlink.Handle, name string, address net.IP) error {
	link, err := in.LinkByName(name)
	if err != nil {
		return err
	}
	if err := in.LinkSetUp(link); err != nil || address == nil {
		return err
	}
	return in.AddrAdd(link, &netlink.Addr{IPNet: &net.IPNet{IP: address, Mask: net.CIDRMask(24, 32)}})
}
