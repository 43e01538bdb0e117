package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	// containerdNamespace is the one whose images the kubelet sees.
	containerdNamespace = "k8s.io"
	// podNetwork is the CNI network's name. The plugins name their records after it.
	podNetwork = "omnia-pods"
	// otherHandler is the second runtime handler that a RuntimeClass may name.
	otherHandler = "runc-other"
)

// containerd runs the containers, through runc. What has short-lived state or a socket lies in machineDir.
func (n node) containerd() (component, error) {
	err := n.writeConfig("containerd.toml", map[string]string{
		"Root":          n.state("containerd"),
		"State":         n.runtime("containerd"),
		"Socket":        n.containerdSocket(),
		"ShimSockets":   n.runtime("s"),
		"Runc":          n.program("runc"),
		"RuncRoot":      n.runtime("runc"),
		"OtherHandler":  otherHandler,
		"OtherRuncRoot": n.runtime(otherHandler),
		"Shim":          n.bin("containerd-shim-runc-v2"),
		"CNI":           n.config("cni"),
		"Hosts":         n.dir(info.RegistryHosts),
		"PauseImage":    pauseImage,
	})
	if err != nil {
		return component{}, err
	}
	return component{
		name: n.own("containerd"),
		args: []string{"--config=" + n.config("containerd.toml")},
		ready: func(ctx context.Context) error {
			conn, err := new(net.Dialer).DialContext(ctx, "unix", n.containerdSocket())
			if err != nil {
				return err
			}
			return conn.Close()
		},
	}, nil
}

// writePodNetwork tells containerd how pods get their addresses: a bridge, masqueraded towards everything else. With two nodes the
// firewall masquerades instead. The plugin would also hide a pod's address from the other node, whose NetworkPolicies need it.
func (n node) writePodNetwork() error {
	return renderTo(n.config("cni/10-pods.conflist"), "cni.conflist", map[string]any{
		"Network":    podNetwork,
		"Bridge":     bridge,
		"DataDir":    n.state("cni"),
		"PodCIDR":    n.pods,
		"Gateway":    netip.MustParsePrefix(n.pods).Addr().Next(),
		"Masquerade": !n.secondNode,
	})
}

// importImage puts an image tarball where the kubelet finds it.
func (n node) importImage(tarball string) error {
	images := func(args ...string) error {
		return runCommand(n.bin("ctr"), append([]string{"--address", n.containerdSocket(), "--namespace", containerdNamespace, "images"}, args...)...)
	}
	if err := images("import", "--local", tarball); err != nil {
		return fmt.Errorf("importing %s on node %s: %w", tarball, n.name, err)
	}
	// containerd looks an image volume up by its ID. It gives an image that name when it is pulled, but not when an import moves a tag.
	ids, _ := image.IDs(tarball) // a tarball of another format has none
	for reference, id := range ids {
		err := images("tag", "--local", "--skip-reference-check", reference, id.String())
		if err != nil && !strings.Contains(err.Error(), "already exists") {
			return fmt.Errorf("naming %s by its ID on node %s: %w", reference, n.name, err)
		}
	}
	return nil
}

// load imports image tarballs on every real node.
func load(l layout, p *progress, tarballs []string) error {
	have, err := info.Load(l.dir())
	if err != nil {
		return err
	}
	if !have.RealNode {
		return errors.New("the cluster has no real node to load images on: run `go run ./hack/cluster up`")
	}
	c := startedCluster(l, p, have)
	for _, tarball := range tarballs {
		if err := p.step(filepath.Base(tarball), func() error { return c.loadImage(tarball) }); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) loadImage(tarball string) error {
	for _, n := range c.nodes() {
		if err := n.importImage(tarball); err != nil {
			return err
		}
	}
	return nil
}
