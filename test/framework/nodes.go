package framework

import (
	"context"
	"net"

	corev1 "k8s.io/api/core/v1"
)

// OnNode lets the sandboxes run only on the node of this name.
func (w *ClassWrapper) OnNode(name string) *ClassWrapper {
	w.spec.NodeSelector = map[string]string{corev1.LabelHostname: name}
	return w
}

// CutOffSecondNode drops all packets to and from the second node. Its pods keep running.
func (c *Cluster) CutOffSecondNode(ctx context.Context) error { return c.launcher(ctx, "cut-off") }

// ReconnectSecondNode undoes CutOffSecondNode.
func (c *Cluster) ReconnectSecondNode(ctx context.Context) error { return c.launcher(ctx, "reconnect") }

// SecondAddress gives the outside an address for which, unlike OutsideHost, the cluster's firewall has no rule of its own.
// It returns the host:port of the HTTP server there.
func (o *Outside) SecondAddress() (string, error) {
	const host = "203.0.113.14"
	return net.JoinHostPort(host, outsidePort), steps([][]string{
		o.within("address", "add", host+"/32", "dev", "eth0"),
		{"ip", "route", "add", host + "/32", "via", OutsideHost},
	})
}

// AsUplink makes the cluster's firewall treat the link to the outside as one that leaves the machine, until undo is called.
func (o *Outside) AsUplink() (undo func() error, _ error) {
	change := func(verb string) error {
		return steps([][]string{{"nft", verb, "element", "inet", "omnia_cluster", "uplinks", `{ "` + outsideLink + `" }`}})
	}
	return func() error { return change("delete") }, change("add")
}
