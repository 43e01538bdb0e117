package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
)

// The second node has network and mount namespaces of its own, and a veth link to the machine. It shares the machine's processes
// and files, so tests find its containers and volumes as they find the first node's.

const (
	secondNodeName = "real-1"
	secondSuffix   = "-1"
	// secondNamespaces names the process that holds the namespaces. They end with the node's last process, and so do its mounts and rules.
	secondNamespaces = "namespaces" + secondSuffix

	// secondLink is the machine's end of the link.
	secondLink     = "omnia-node1"
	secondLinkBits = "/30"
	secondGateway  = "10.243.1.1"
	secondNodeIP   = "10.243.1.2"

	// Each of two nodes has half of podCIDR.
	firstPodCIDR  = "10.244.0.0/17"
	secondPodCIDR = "10.244.128.0/17"
)

// secondCgroup returns the cgroup of the second node's pods, in a side cluster or, without a name, in the machine's. Two kubelets
// with one root would each kill the other's pods as orphans.
func secondCgroup(side string) string {
	if side == "" {
		return "omnia-" + secondNodeName
	}
	return sideCgroup(side) + "." + secondNodeName
}

// enterSecondNode returns the start of a command line that runs a program on the second node.
func (l layout) enterSecondNode() ([]string, error) {
	holder, ok := recorded(l, secondNamespaces)
	if !ok || !holder.alive() {
		return nil, errors.New("the cluster has no second node: run `go run ./hack/cluster up --second-node`")
	}
	return []string{"nsenter", "--target", strconv.Itoa(holder.PID), "--net", "--mount", "--"}, nil
}

// prepareSecondNode creates the node's cgroup and namespaces, and links it to the machine. It must run before any pod does, because
// the new mount namespace would keep a copy of that pod's mounts.
func (c *cluster) prepareSecondNode() error {
	n := c.second()
	if err := createCgroup(n.cgroup); err != nil {
		return err
	}
	pid, err := c.createNamespaces()
	if err != nil {
		return err
	}
	for _, args := range [][]string{
		{"link", "add", secondLink, "type", "veth", "peer", "name", "eth0", "netns", strconv.Itoa(pid)},
		{"address", "add", secondGateway + secondLinkBits, "dev", secondLink},
		{"link", "set", secondLink, "up"},
		{"route", "add", secondPodCIDR, "via", secondNodeIP},
	} {
		if err := runCommand("ip", args...); err != nil {
			return err
		}
	}
	sysctls := map[string]string{}
	for name, value := range neededSysctls {
		sysctls[sysctlFile(name)] = value
	}
	script, err := render("second-node.sh", map[string]any{
		"Address": secondNodeIP + secondLinkBits, "Gateway": secondGateway, "Cgroups": n.runtime("cgroup"), "Sysctls": sysctls,
	})
	if err != nil {
		return err
	}
	if err := n.exec(string(script), "sh", "-e"); err != nil {
		return err
	}
	rules, err := n.firewallRules(nil) // its only way out is the machine, whose own firewall closes the uplinks
	if err != nil {
		return err
	}
	return n.exec(string(rules), "nft", "--file", "-")
}

// createNamespaces starts the process that holds the second node's namespaces, and returns its pid once it has them.
func (c *cluster) createNamespaces() (int, error) {
	if err := start(c.layout, secondNamespaces, "unshare", "--net", "--mount", "--propagation=private", c.bin(pauseProgram)); err != nil {
		return 0, err
	}
	holder, _ := recorded(c.layout, secondNamespaces)
	unshared := func() bool {
		name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", holder.PID))
		return strings.TrimSpace(string(name)) == pauseProgram
	}
	waitFor(readyTimeout, func() bool { return unshared() || !holder.alive() })
	if !unshared() {
		return 0, fmt.Errorf("creating the second node's namespaces (run `go run ./hack/cluster build`):\n%s", c.logTail(secondNamespaces))
	}
	return holder.PID, nil
}

// setCutOff drops all packets to and from the second node, or lets them pass again. Its programs and pods keep running.
func setCutOff(l layout, p *progress, cutOff bool) error {
	have, err := info.Load(l.dir())
	if err != nil {
		return err
	}
	rules, err := render("cut-off.nft", map[string]bool{"CutOff": cutOff})
	if err != nil {
		return err
	}
	return startedCluster(l, p, have).second().exec(string(rules), "nft", "--file", "-")
}
