package main

import (
	"context"
	"os"
	"path/filepath"

	"k8s.io/client-go/kubernetes"
)

// nodePrograms run on every real node.
var nodePrograms = []string{"containerd", "kubelet", "kube-proxy", "kube-router"}

// node is a real node. The first one is the machine itself, and the second one has namespaces of its own (secondnode.go).
type node struct {
	*cluster
	name, ip string
	// suffix distinguishes the node's programs and files from those of the first node, which has none.
	suffix string
	// pods is the node's part of podCIDR.
	pods   string
	cgroup string
}

func (c *cluster) first() node {
	n := node{cluster: c, name: nodeName, ip: c.nodeIP, pods: podCIDR, cgroup: cgroupRoot()}
	if c.secondNode {
		n.pods = firstPodCIDR
	}
	return n
}

func (c *cluster) second() node {
	return node{
		cluster: c, name: secondNodeName, ip: secondNodeIP, suffix: secondSuffix,
		pods: secondPodCIDR, cgroup: "/" + secondCgroup(currentSide()),
	}
}

// nodes returns the real nodes.
func (c *cluster) nodes() []node {
	switch {
	case c.secondNode:
		return []node{c.first(), c.second()}
	case c.realNode:
		return []node{c.first()}
	}
	return nil
}

// own returns the node's name for a program or a folder that every node has.
func (n node) own(name string) string { return name + n.suffix }

func (n node) config(name string) string { return n.dir(n.own("etc"), name) }
func (n node) state(name string) string  { return n.layout.state(n.own(name)) }

// runtime returns the path of a socket or of short-lived state.
func (n node) runtime(name string) string { return filepath.Join(machineDir, n.own(name)) }
func (n node) containerdSocket() string   { return n.runtime("containerd") + ".sock" }

// kubeletDir is the kubelet's root. It makes sockets in there, so a deeply nested clone needs a shorter one.
func (n node) kubeletDir() string {
	const longestSocket = "/pod-resources/kubelet.sock"
	if dir := n.state("kubelet"); len(dir)+len(longestSocket) <= 107 {
		return dir
	}
	return n.runtime("kubelet")
}

// healthAddress is where the node's programs serve their health checks. The launcher cannot reach the second node's loopback.
func (n node) healthAddress() string {
	if n.name == secondNodeName {
		return n.ip
	}
	return "127.0.0.1"
}

func (n node) writeConfig(name string, data any) error { return renderTo(n.config(name), name, data) }

// exec runs a program on the node, with this input.
func (n node) exec(stdin string, command ...string) error {
	if n.name == secondNodeName {
		enter, err := n.enterSecondNode()
		if err != nil {
			return err
		}
		command = append(enter, command...)
	}
	_, err := commandOutput(stdin, command[0], command[1:]...)
	return err
}

// start starts the node's programs and waits until it takes pods.
func (n node) start(ctx context.Context, client kubernetes.Interface) error {
	if err := os.MkdirAll(n.config("cni"), 0o755); err != nil {
		return err
	}
	if err := n.writePodNetwork(); err != nil {
		return err
	}
	containerd, err := n.containerd()
	if err != nil {
		return err
	}
	kubelet, err := n.kubelet()
	if err != nil {
		return err
	}
	kubeProxy, err := n.kubeProxy()
	if err != nil {
		return err
	}
	if err := n.startAndAwait(ctx, containerd); err != nil {
		return err
	}
	if err := n.importImage(n.bin(pauseTar)); err != nil {
		return err
	}
	if err := n.startAndAwait(ctx, kubelet, kubeProxy, n.kubeRouter()); err != nil {
		return err
	}
	return n.progress.step("node "+n.name, func() error {
		return poll(ctx, func(ctx context.Context) (bool, error) {
			err := nodeIsReady(ctx, client, n.name)
			return err == nil, err
		})
	})
}
