// Package rules has what the server tells an egress proxy, and decides by it whether a request may be made. It is pure, and imports nothing of Kubernetes.
package rules

import (
	"fmt"
	"net/netip"
	"slices"
)

const (
	// ProxyPort is the proxy's port that its sandboxes may reach. CanaryPort accepts everybody's connections, and no sandbox's NetworkPolicy allows it.
	ProxyPort, CanaryPort = 3128, 3129
	// ConfirmPort is where the server asks a replica whether it has a list of hosts.
	ConfirmPort = 3130

	// RulesPath takes a Report, and answers with a Set. AuthorityPath answers with an Authority. Both are calls of the pod endpoint.
	RulesPath, AuthorityPath = "/v1/egress/rules", "/v1/egress/authority"
	// TokenFile and CAFile are the files by which a pod and the pod endpoint know each other.
	TokenFile, CAFile = "token", "ca.crt"
)

// Report is what a proxy tells the server.
type Report struct {
	// Version is that of the rules that it has, and Missing are their Secrets that it cannot read.
	Version string   `json:"version"`
	Missing []Secret `json:"missing,omitempty"`
	// Revision is that of the rules that it has. The server never answers from an earlier state of its Sandboxes.
	Revision string `json:"revision,omitempty"`
}

// Authority is what a proxy makes its certificate authority of.
type Authority struct {
	Name    string   `json:"name"`
	Key     []byte   `json:"key"` // as SEC 1 has it
	Domains []string `json:"domains"`
	// AllDomains lets it vouch for every name, in place of Domains.
	AllDomains bool `json:"allDomains,omitempty"`
}

// Set is all that a proxy allows.
type Set struct {
	Version     string                `json:"version"`
	Connections []Connection          `json:"connections"`
	Sources     map[netip.Addr]Source `json:"sources"`
	// Idle are reusable pods that serve no claim. They reach no host, but may fetch the proxy's certificate.
	Idle map[netip.Addr]Source `json:"idle,omitempty"`
	// Listed are the sandboxes with a list of hosts. They are not among the Sources, so a proxy of an earlier release
	// refuses them.
	Listed map[netip.Addr]ListedSource `json:"listed,omitempty"`
	// Cluster has the public addresses of the cluster itself, which count as private.
	Cluster []netip.Prefix `json:"cluster,omitempty"`
	// Revision is a resourceVersion that none of the Sandboxes was newer than. It is not part of Version.
	Revision string `json:"revision,omitempty"`
}

// Source is a sandbox that may use the proxy. A free one has no claim and no session.
type Source struct {
	Sandbox string `json:"sandbox"`
	Claim   string `json:"claim,omitempty"`
	Session string `json:"session,omitempty"`
	// Transparent is true if the sandbox's programs do not know of the proxy.
	Transparent bool `json:"transparent,omitempty"`
}

// Connection is what one Connection allows. No two of a Set have one of their Hosts in common.
type Connection struct {
	Name                  string   `json:"name"`
	Generation            int64    `json:"generation"`
	Hosts                 []string `json:"hosts"`
	Port                  int      `json:"port"`
	Passthrough           bool     `json:"passthrough,omitempty"`
	KeepClientCredentials bool     `json:"keepClientCredentials,omitempty"`
	// A request must match BoundRequests, which the Connection had when it was bound, and its present Requests. An empty list matches all.
	BoundRequests []Request    `json:"boundRequests,omitempty"`
	Requests      []Request    `json:"requests,omitempty"`
	Credentials   []Credential `json:"credentials,omitempty"`
	CABundle      string       `json:"caBundle,omitempty"`
	// AllPublicHosts allows every host that Except does not match, in place of Hosts.
	AllPublicHosts bool     `json:"allPublicHosts,omitempty"`
	Except         []string `json:"except,omitempty"`
	// PlainHTTP sends a request that came without TLS to port 80.
	PlainHTTP bool `json:"plainHTTP,omitempty"`
	// PassthroughUnlessListed is Passthrough for the TLS of sandboxes that no list of hosts restricts.
	PassthroughUnlessListed bool `json:"passthroughUnlessListed,omitempty"`
	// TCP may be reached with any protocol, in place of Hosts.
	TCP []Target `json:"tcp,omitempty"`
}

// Request matches requests. An empty list matches all.
type Request struct {
	Methods []string `json:"methods,omitempty"`
	Paths   []string `json:"paths,omitempty"`
	// WebSocket lets it match an upgrade to WebSocket too.
	WebSocket bool `json:"webSocket,omitempty"`
}

// Credential is added to the requests for some hosts.
type Credential struct {
	Hosts []string `json:"hosts"`
	Injection
}

// Injection says how a Secret is sent: as the value of Header, else as the password of Username, else as a bearer token.
type Injection struct {
	Secret   Secret `json:"secret"`
	Header   string `json:"header,omitempty"`
	Username string `json:"username,omitempty"`
}

// Secret is a key of a Secret.
type Secret struct {
	Name string `json:"name"`
	Key  string `json:"key"`
}

// File is where the proxy finds the value, within its folder of credentials.
func (s Secret) File() string { return s.Name + "/" + s.Key }

// Missing tells a person that the proxy has no such value.
func (s Secret) Missing() string {
	return fmt.Sprintf("Secret %s does not exist, or has no key %s with one line of text: create it, and it is used within 90 seconds", s.Name, s.Key)
}

// Secrets gives the Secrets of Connections, each once.
func Secrets(connections []Connection) []Secret {
	var out []Secret
	for _, c := range connections {
		for _, credential := range c.Credentials {
			if !slices.Contains(out, credential.Secret) {
				out = append(out, credential.Secret)
			}
		}
	}
	return out
}
