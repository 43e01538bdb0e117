package v1alpha1

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
)

// +genclient
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:supportsSubresource="/status"

// Connection gives sandboxes access to hosts outside the cluster. A sandbox reaches them through an egress proxy, which adds
// the credentials, so the agent never holds them. Removing access affects running sandboxes immediately. Adding access affects
// only sandboxes that start later.
type Connection struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec defines what may be reached, and with which credentials. Writing it requires permission to get each Secret that it
	// names.
	Spec ConnectionSpec `json:"spec"`
	// status is what the egress proxies report.
	// +optional
	Status ConnectionStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// ConnectionList is a list of Connections.
type ConnectionList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	// items are the Connections.
	Items []Connection `json:"items"`
}

// ConnectionSpec defines what may be reached, and with which credentials.
type ConnectionSpec struct {
	ConnectionAccess `json:",inline"`
	// credentials are added to requests by the proxy (at most 8). Only one may set a given header for a given host.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=8
	Credentials []Credential `json:"credentials,omitempty"`
	// env are literal environment variables for the sandbox (at most 32), such as a placeholder for a tool that insists on a token.
	// Do not put secrets here.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +k8s:maxItems=32
	// +k8s:listType=map
	// +k8s:listMapKey=name
	Env []EnvVar `json:"env,omitempty"`
	// caBundle holds PEM certificates to trust for these hosts, in addition to the public roots (at most 64 KiB).
	// +optional
	// +k8s:maxLength=65536
	CABundle string `json:"caBundle,omitempty"`
	// browserSession is an alternative to credentials: a person signs in to the site in an enrolment, and sandboxes receive the
	// resulting browser session.
	// +optional
	// +k8s:optional
	BrowserSession *BrowserSession `json:"browserSession,omitempty"`
	// perUser gives each user their own browser session, instead of one shared by all. It requires browserSession.
	// +optional
	PerUser bool `json:"perUser,omitempty"`
}

// BrowserSession defines where a person signs in. At least one field must be set. Each URL must begin with https:// and one of
// the Connection's hosts.
type BrowserSession struct {
	// signInURL is the page at which an enrolment begins (at most 2048 characters). Defaults to the first of signedOutURLs.
	// +optional
	// +k8s:maxLength=2048
	SignInURL string `json:"signInURL,omitempty"`
	// signedOutURLs are prefixes of the URLs to which the site redirects a browser whose session has ended (at most 16).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=16
	// +k8s:eachVal=+k8s:maxLength=2048
	SignedOutURLs []string `json:"signedOutURLs,omitempty"`
}

// ConnectionAccess is what a Connection allows.
type ConnectionAccess struct {
	// hosts are the DNS names that may be reached (1 to 64), in lower case. A name that begins with `*.` matches every name below
	// it. The field is required unless allPublicHosts or tcp is set.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Hosts []string `json:"hosts,omitempty"`
	// allPublicHosts is an alternative to hosts that allows every DNS name with a public address, except the hosts that another
	// Connection of the sandbox has in its hosts. It cannot be combined with credentials, browserSession or
	// tls: Passthrough.
	// +optional
	AllPublicHosts bool `json:"allPublicHosts,omitempty"`
	// transparent has the proxy change as little as it can. It passes TLS through, unless the sandbox has a list of
	// hosts, or another Connection with requests or credentials. It sends plain HTTP to port 80, and uses TLS only if
	// that port is closed. It requires allPublicHosts, and rules out requests, another port and
	// clientCredentials: Remove.
	// +optional
	Transparent bool `json:"transparent,omitempty"`
	// port is the port on the hosts. Defaults to 443. The connection to it always uses TLS.
	// +optional
	// +k8s:minimum=1
	// +k8s:maximum=65535
	Port int32 `json:"port,omitempty"`
	// tls is Inspect or Passthrough. Passthrough cannot be combined with requests or credentials. Defaults to Inspect, or to
	// Passthrough if browserSession is set.
	// +optional
	TLS TLSMode `json:"tls,omitempty"`
	// requests are rules for the allowed HTTP requests (at most 32). A request must match at least one. If unset, all requests are
	// allowed.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=32
	Requests []RequestRule `json:"requests,omitempty"`
	// clientCredentials controls the credentials that the sandbox itself sends: Remove or Keep. Keep cannot be combined with
	// credentials. The field has no effect with Passthrough. Defaults to Remove, or to Keep if browserSession or allPublicHosts is
	// set.
	// +optional
	ClientCredentials ClientCredentials `json:"clientCredentials,omitempty"`
	// tcp is an alternative to hosts that allows any protocol over TCP, such as SSH, to these hosts and ports (at most
	// 16 for a sandbox). The proxy neither reads nor changes this traffic, so only env can be set with it. The
	// sandbox's class must have a transparent network.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=16
	TCP []TCPEndpoint `json:"tcp,omitempty"`
}

// TCPEndpoint is one port of one host.
type TCPEndpoint struct {
	// host is a DNS name in lower case, without a wildcard.
	Host string `json:"host"`
	// port is the port on the host.
	Port int32 `json:"port"`
}

// TLSMode determines how much of a sandbox's traffic the egress proxy reads.
// +k8s:enum
type TLSMode string

const (
	// TLSInspect means that the proxy terminates TLS and reads each request.
	TLSInspect TLSMode = "Inspect"
	// TLSPassthrough means that the proxy reads only the TLS server name.
	TLSPassthrough TLSMode = "Passthrough"
)

// ClientCredentials determines what the proxy does with credentials that the sandbox itself sends.
// +k8s:enum
type ClientCredentials string

const (
	// ClientCredentialsRemove keeps them from the host, so that an agent cannot send data to an attacker's account. If
	// the Connection has no credential to replace them with, the request is refused.
	ClientCredentialsRemove ClientCredentials = "Remove"
	// ClientCredentialsKeep forwards them. Image registries need this for their anonymous tokens.
	ClientCredentialsKeep ClientCredentials = "Keep"
)

// RequestRule allows requests that have one of its methods and one of its paths.
type RequestRule struct {
	// methods are HTTP methods in upper case (at most 16). Unset allows all but TRACE.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=16
	Methods []string `json:"methods,omitempty"`
	// paths are the allowed paths (at most 32). A path matches exactly, or matches everything below it if it ends in `/*`. The
	// query is ignored. If unset, all paths are allowed.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=32
	Paths []string `json:"paths,omitempty"`
	// webSocket also allows matching requests to open a WebSocket. The proxy does not inspect its messages, so the sandbox can do
	// whatever the host offers there, regardless of methods.
	// +optional
	WebSocket bool `json:"webSocket,omitempty"`
}

// Credential is a header that the egress proxy adds to requests.
type Credential struct {
	// type is Bearer, Basic or Header.
	Type CredentialType `json:"type"`
	// secretRef names the Secret key that holds the value. Leading and trailing white space is removed.
	SecretRef SecretKeyReference `json:"secretRef"`
	// username is the user name, for the type Basic (at most 256 characters).
	// +optional
	// +k8s:maxLength=256
	Username string `json:"username,omitempty"`
	// header is the header's name for the type Header (at most 128 characters).
	// +optional
	// +k8s:maxLength=128
	Header string `json:"header,omitempty"`
	// hosts selects which of the Connection's hosts receive the credential. Defaults to all that do not begin with `*.`.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Hosts []string `json:"hosts,omitempty"`
}

// CredentialType determines how a Secret's value is sent.
// +k8s:enum
type CredentialType string

const (
	// CredentialBearer sends the value as a bearer token in the Authorization header.
	CredentialBearer CredentialType = "Bearer"
	// CredentialBasic sends the value as the password for username in the Authorization header.
	CredentialBasic CredentialType = "Basic"
	// CredentialHeader sends the value as the entire value of the given header.
	CredentialHeader CredentialType = "Header"
)

// SecretKeyReference names a key of a Secret in the Connection's namespace.
type SecretKeyReference struct {
	// name is the Secret's name.
	Name string `json:"name"`
	// key is the key in its data.
	Key string `json:"key"`
}

// ConnectionStatus is the state of a Connection, as reported by its egress proxies.
type ConnectionStatus struct {
	// conditions are Ready, CredentialsChecked and Stalled. A Connection with credentials has no Ready until a sandbox
	// uses it, because only the egress proxy reads the Secrets. With browserSession, Ready shows whether someone has
	// signed in.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
	// observedGeneration is the generation that the conditions describe; 0 until the server has looked at the Connection.
	// +optional
	// +k8s:minimum=0
	ObservedGeneration int64 `json:"observedGeneration"`
}

// SandboxEgress is a snapshot of a Sandbox's Connections, taken when the Sandbox was created.
type SandboxEgress struct {
	// proxy names the egress proxy's Deployment and Service. Sandboxes with the same Connections share it.
	Proxy string `json:"proxy"`
	// caFingerprint is the SHA-256 of the public key of the proxy's certificate authority, in base64.
	CAFingerprint string `json:"caFingerprint"`
	// connections are the bound Connections.
	// +listType=atomic
	Connections []BoundConnection `json:"connections"`
	// sessions has an entry for each role to which a Connection with browserSession is bound.
	// +optional
	// +listType=atomic
	Sessions []BoundSession `json:"sessions,omitempty"`
	// args are the rendered session.args of those roles.
	// +optional
	// +listType=atomic
	Args []string `json:"args,omitempty"`
	// env are the environment variables of the Connections.
	// +optional
	// +listType=atomic
	Env []EnvVar `json:"env,omitempty"`
}

// BoundConnection is what a Connection allowed when a Sandbox was created. The Sandbox may do only what both this copy and the
// current Connection allow.
type BoundConnection struct {
	// name is the Connection's name.
	Name string `json:"name"`
	// uid distinguishes the Connection from a later one of the same name.
	UID types.UID `json:"uid"`

	ConnectionAccess `json:",inline"`
}

// The variables by which programs find the certificate authority of their egress proxy. A Connection may not set them, and a class may.
var (
	BundleVariables = []string{"SSL_CERT_FILE", "CURL_CA_BUNDLE", "GIT_SSL_CAINFO", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"}
	JavaVariable    = "JAVA_TOOL_OPTIONS"
)

// The ConfigMap in the server's namespace that says when the cluster enforces NetworkPolicy, and its key with a sentence for
// people. Any authenticated user may read it by default.
const (
	NetworkConfigMap  = "sandbox-network"
	NetworkSummaryKey = "summary"
	// DNSFailureKey and UserNamespaceFailureKey hold the reason why that probe failed. They are empty if it has not failed.
	DNSFailureKey           = "dnsFailure"
	UserNamespaceFailureKey = "userNamespaceFailure"
)

const (
	// HTTPSPort is the default port of a Connection.
	HTTPSPort = 443
	// HTTPPort is where a sandbox sends its plain HTTP requests for the hosts of a Connection.
	HTTPPort = 80
)

// HasTransparentNetwork reports whether a Sandbox with this copy of a class resolves names in its tool server, and has
// no proxy variables. A pod with a RuntimeClass gets no sysctls, so it needs full root to listen on port 53.
func (s *SandboxClassSpec) HasTransparentNetwork() bool {
	return ptr.Deref(s.TransparentNetwork, false) && (s.FullRoot || s.RuntimeClassName == nil)
}

// String returns HOST:PORT.
func (e TCPEndpoint) String() string { return fmt.Sprintf("%s:%d", e.Host, e.Port) }
