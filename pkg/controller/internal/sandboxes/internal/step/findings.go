package step

import (
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
)

// Findings are what probes have found out about the cluster.
type Findings struct {
	// Enforcement returns when the cluster enforces the NetworkPolicy of a new pod.
	Enforcement func() canary.Enforcement
	// DNSFailure returns why names do not resolve, and whether that is known yet.
	DNSFailure func() (string, bool)
	// VerifyNodes corrects what nodes report about user namespaces. It returns false while a probe has yet to tell.
	VerifyNodes func(nodes []hostobjects.Node, required bool) bool
	// ImageVolumes returns whether an image volume has worked on the kinds of all these nodes, and whether that is
	// known yet.
	ImageVolumes func(nodes []hostobjects.Node, hostUsers bool) (proven, known bool)
	// RecheckImageVolumes asks for another probe of the kind of a node.
	RecheckImageVolumes func(node hostobjects.Node, hostUsers bool)
}
