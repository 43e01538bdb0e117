package apiserver

import (
	"fmt"
	"net/netip"
	"os"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
)

// clusterDNS returns the configuration of the server's pod. A server outside the cluster knows none, because its
// machine's is not that of pods.
func (o *Options) clusterDNS() sandboxpod.ClusterDNS {
	if o.Generic.CoreAPI.CoreAPIKubeconfigPath != "" {
		return sandboxpod.ClusterDNS{}
	}
	resolvConf, _ := os.ReadFile("/etc/resolv.conf") // without the file there are none
	return sandboxpod.ClusterDNSOf(string(resolvConf))
}

// dnsPeers returns what --dns-peer names. Without the flag, it returns the known resolvers and these name servers.
func (o *Options) dnsPeers(nameServers ...netip.Addr) ([]hostobjects.DNSPeer, error) {
	texts := o.DNSPeers
	if slices.Equal(texts, []string{hostobjects.KubeDNS}) && (o.dnsPeerFlag == nil || !o.dnsPeerFlag.Changed) {
		texts = hostobjects.DefaultDNSPeers(nameServers)
	}
	var out []hostobjects.DNSPeer
	for _, text := range texts {
		peer, err := hostobjects.ParseDNSPeer(text)
		if err != nil {
			return nil, fmt.Errorf("reading --dns-peer: %w", err)
		}
		out = append(out, peer)
	}
	return out, nil
}
