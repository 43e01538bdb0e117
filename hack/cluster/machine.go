package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// machine is what the cluster must know about where it runs.
type machine struct {
	// nodeIP is the machine's own address.
	nodeIP string
	// uplinks are the interfaces that lead out of the machine.
	uplinks []string
}

// link is a network interface as far as choosing an address needs it.
type link struct {
	name     string
	hardware bool
	defaults bool // carries a default route
	addrs    []netip.Addr
}

// findMachine reads addresses and uplinks. A machine with loopback only gets an interface with an address of its own.
func findMachine() (machine, error) {
	links, err := readLinks()
	if err != nil {
		return machine{}, fmt.Errorf("reading network interfaces: %w", err)
	}
	m := choose(links)
	if m.nodeIP != "" {
		return m, nil
	}
	// A bridge without ports, because not every kernel has dummy interfaces and the cluster needs bridges anyway.
	if err := runCommand("ip", "link", "add", dummyLink, "type", "bridge"); err != nil {
		return machine{}, err
	}
	if err := runCommand("ip", "address", "add", ownNodeIP+"/32", "dev", dummyLink); err != nil {
		return machine{}, err
	}
	m.nodeIP = ownNodeIP
	if err := runCommand("ip", "link", "set", dummyLink, "up"); err != nil {
		return machine{}, err
	}
	// The kernel wants a route to a Service's address before kube-proxy's rules can replace that address.
	return m, runCommand("ip", "route", "add", serviceCIDR, "dev", dummyLink)
}

// choose picks the node's address: the default route's interface before other hardware before the rest.
func choose(links []link) machine {
	var m machine
	rank := func(l link) int {
		switch {
		case l.defaults:
			return 0
		case l.hardware:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(links, func(a, b link) int { return rank(a) - rank(b) })
	for _, l := range links {
		if l.defaults || l.hardware {
			m.uplinks = append(m.uplinks, l.name)
		}
		for _, addr := range l.addrs {
			if m.nodeIP == "" && addr.Is4() && addr.IsGlobalUnicast() {
				m.nodeIP = addr.String()
			}
		}
	}
	return m
}

// readLinks lists the interfaces that are up, without loopback and the cluster's own.
func readLinks() ([]link, error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return nil, err
	}
	routes, err := proc.NetRoute()
	if err != nil {
		return nil, err
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var links []link
	for _, i := range interfaces {
		if i.Flags&net.FlagLoopback != 0 || i.Flags&net.FlagUp == 0 || i.Name == bridge || i.Name == dummyLink {
			continue
		}
		_, err := os.Stat(filepath.Join("/sys/class/net", i.Name, "device"))
		l := link{name: i.Name, hardware: err == nil, defaults: slices.ContainsFunc(routes, func(r procfs.NetRouteLine) bool {
			return r.Iface == i.Name && r.Destination == 0 && r.Mask == 0
		})}
		addrs, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addrs {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				l.addrs = append(l.addrs, prefix.Addr())
			}
		}
		links = append(links, l)
	}
	return links, nil
}

// checkPorts finds out early that another program has a port the cluster needs.
func checkPorts(nodeIP string) error {
	addresses := map[string][]int{
		"127.0.0.1": {etcdPort, etcdPeerPort, controllerManagerPort, schedulerPort, kubeletHealthPort,
			kubeProxyHealthPort, kubeProxyMetricsPort, kwokPort},
		nodeIP: {apiServerPort, kubeletPort, registryPort},
	}
	for host, ports := range addresses {
		for _, port := range ports {
			listener, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
			if err != nil {
				return fmt.Errorf("the cluster needs a port that is taken: %w (find its owner with `ss -ltnp`, end it)", err)
			}
			if err := listener.Close(); err != nil {
				return err
			}
		}
	}
	return nil
}

// debianPackages maps each package the cluster needs to a file that shows it is installed. A pattern, since Debian moves
// programs between bin and sbin from one release to the next.
var debianPackages = map[string]string{
	// To build runc.
	"gcc":            "/usr/bin/gcc",
	"libc6-dev":      "/usr/include/stdlib.h",
	"libseccomp-dev": "/usr/include/seccomp.h",
	"pkg-config":     "/usr/bin/pkg-config",

	"containernetworking-plugins": "/usr/lib/cni/bridge",
	"nftables":                    "/usr/*bin/nft",
	"iptables":                    "/usr/*bin/iptables",
	"ipset":                       "/usr/*bin/ipset",
	"conntrack":                   "/usr/*bin/conntrack",
	"iproute2":                    "/usr/*bin/ip",
	"socat":                       "/usr/*bin/socat",
	"ethtool":                     "/usr/*bin/ethtool",
	"kmod":                        "/usr/*bin/modprobe",
	// For test/chaos, which makes a disk slow by it.
	"strace": "/usr/*bin/strace",
	// For the tests that follow the manual.
	"zsh": "/usr/bin/zsh",
	"jq":  "/usr/bin/jq",
	// For the image in which examples/agent runs.
	"curl": "/usr/bin/curl",
}

// missingPackages lists the packages whose file is not found, in alphabetical order.
func missingPackages(found func(pattern string) bool) []string {
	var missing []string
	for name, pattern := range debianPackages {
		if !found(pattern) {
			missing = append(missing, name)
		}
	}
	slices.Sort(missing)
	return missing
}

// installPackages installs the Debian packages that are missing, and asks apt for nothing if none is.
func installPackages(ctx context.Context, p *progress) error {
	missing := missingPackages(func(pattern string) bool {
		files, err := filepath.Glob(pattern)
		return err == nil && len(files) > 0
	})
	if len(missing) == 0 {
		return nil
	}
	return p.step("Debian packages", func() error {
		install := append([]string{"apt-get", "install", "-y", "--no-install-recommends"}, missing...)
		for _, args := range [][]string{{"apt-get", "update"}, install} {
			cmd := exec.CommandContext(ctx, args[0], args[1:]...)
			cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive")
			if output, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w\n%s(install %s by hand if this machine is not Debian)",
					strings.Join(args, " "), err, output, strings.Join(missing, " "))
			}
		}
		return nil
	})
}
