package main

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	// coreDNS is the name of the program, of its module in hack/tools, and of its DaemonSet.
	coreDNS      = "coredns"
	dnsImage     = "omnia.local/coredns:1"
	dnsServiceIP = "10.96.0.10"
)

// dnsModule is not among toolModules, because only a cluster with DNS needs it.
var dnsModule = toolModule{coreDNS, []string{stripped}, "0"}

// nameServer returns the address at which pods look names up, or "" if the cluster has no DNS.
func (c *cluster) nameServer() string {
	if c.dns {
		return dnsServiceIP
	}
	return ""
}

// startDNS runs CoreDNS on every real node, and waits until it is ready.
func (c *cluster) startDNS(ctx context.Context, client kubernetes.Interface) error {
	tarball := c.dir("images", coreDNS+".tar")
	if _, err := image.Write(tarball, image.Spec{Reference: dnsImage, Binary: c.bin(coreDNS)}); err != nil {
		return err
	}
	if err := c.loadImage(tarball); err != nil {
		return err
	}
	objects, err := render("coredns.yaml", map[string]string{
		"Image": dnsImage, "ClusterIP": dnsServiceIP, "OutsideHost": info.OutsideHost,
	})
	if err != nil {
		return err
	}
	_, err = commandOutput(string(objects), "env", "NO_PROXY=*", c.bin("kubectl"),
		"--kubeconfig="+c.adminKubeconfig(), "--cache-dir="+c.state("kubectl"), "create", "--filename=-")
	if err != nil {
		return err
	}
	return poll(ctx, func(ctx context.Context) (bool, error) {
		set, err := client.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, coreDNS, metav1.GetOptions{})
		if err == nil && int(set.Status.NumberReady) < len(c.nodes()) {
			err = fmt.Errorf("%d of %d pods of CoreDNS are ready", set.Status.NumberReady, len(c.nodes()))
		}
		return err == nil, err
	})
}
