package v1alpha1

import (
	"slices"

	"k8s.io/utils/ptr"
)

// HTTPSPort is the default port of a Connection.
const HTTPSPort = 443

// HasTransparentNetwork reports whether the class sets transparentNetwork, and its pods can have a name server. A pod
// with a RuntimeClass gets no sysctls, so it needs full root to listen on port 53.
func (s *SandboxClassSpec) HasTransparentNetwork() bool {
	return s.TransparentNetwork && (s.FullRoot || s.RuntimeClassName == nil)
}

// HasTransparentNetwork reports whether the sandbox resolves names in its tool server, and has no proxy variables. A
// program can name another port than 80 or 443 only if it knows the proxy.
func (s *SandboxSpec) HasTransparentNetwork() bool {
	hasOtherPort := func(bound BoundConnection) bool { return bound.Port != HTTPSPort }
	bound := ptr.Deref(s.Egress, SandboxEgress{}).Connections
	return s.Class.HasTransparentNetwork() && !slices.ContainsFunc(bound, hasOtherPort)
}
