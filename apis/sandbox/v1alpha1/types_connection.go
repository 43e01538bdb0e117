package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:supportsSubresource="/status"

// Connection names hosts outside the cluster that sandboxes may use, and the credentials for them. A sandbox reaches these hosts through an
// egress proxy, which adds the credentials, so that the agent never holds them. A sandbox that runs loses at once what its Connection no
// longer allows. What a Connection newly allows reaches only sandboxes that start later.
type Connection struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what may be reached, and with which credentials. Whoever writes it must be allowed to get each Secret that it names.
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

// ConnectionSpec says what may be reached, and with which credentials.
type ConnectionSpec struct {
	ConnectionAccess `json:",inline"`
	// credentials are added to the requests (at most 8, and one for each header of a host).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=8
	Credentials []Credential `json:"credentials,omitempty"`
	// env are literal variables for the sandbox (at most 32), such as a placeholder for a tool that insists on a token. Put no secret here.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +k8s:maxItems=32
	// +k8s:listType=map
	// +k8s:listMapKey=name
	Env []EnvVar `json:"env,omitempty"`
	// caBundle has PEM certificates that are trusted for these hosts, beside the public roots (at most 64 KiB).
	// +optional
	// +k8s:maxLength=65536
	CABundle string `json:"caBundle,omitempty"`
	// browserSession says that a person signs in, by an enrolment, and that sandboxes get the session. It takes the place of credentials.
	// +optional
	// +k8s:optional
	BrowserSession *BrowserSession `json:"browserSession,omitempty"`
	// perUser gives each user a session of their own, in place of one for all. It needs browserSession.
	// +optional
	PerUser bool `json:"perUser,omitempty"`
}

// BrowserSession says where a person signs in. At least one of its fields is set. Each URL begins with https:// and one of the Connection's hosts.
type BrowserSession struct {
	// signInURL is the page at which an enrolment begins (at most 2048 characters); by default the first of signedOutURLs.
	// +optional
	// +k8s:maxLength=2048
	SignInURL string `json:"signInURL,omitempty"`
	// signedOutURLs are the beginnings of the URLs to which the site leads a browser whose session has ended (at most 16).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=16
	// +k8s:eachVal=+k8s:maxLength=2048
	SignedOutURLs []string `json:"signedOutURLs,omitempty"`
}

// ConnectionAccess is what a Connection allows.
type ConnectionAccess struct {
	// hosts are the DNS names that may be reached (1 to 64), in lower case. A name that begins with `*.` stands for every name below it.
	// They are required, unless allPublicHosts is set.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Hosts []string `json:"hosts,omitempty"`
	// allPublicHosts allows every DNS name with a public address, in place of hosts. It leaves out the hosts that another Connection of the
	// sandbox names. It cannot be combined with credentials, browserSession or the tls Passthrough.
	// +optional
	AllPublicHosts bool `json:"allPublicHosts,omitempty"`
	// port is the hosts' port, by default 443. The proxy always speaks TLS to it.
	// +optional
	// +k8s:minimum=1
	// +k8s:maximum=65535
	Port int32 `json:"port,omitempty"`
	// tls is Inspect (the default) or Passthrough, which allows neither requests nor credentials. With browserSession the default is Passthrough.
	// +optional
	TLS TLSMode `json:"tls,omitempty"`
	// requests say what may be asked (at most 32): one of them must match. Unset allows everything.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=32
	Requests []RequestRule `json:"requests,omitempty"`
	// clientCredentials is Remove (the default) or Keep, which allows no credentials. It has no effect with Passthrough. With browserSession or
	// allPublicHosts the default is Keep.
	// +optional
	ClientCredentials ClientCredentials `json:"clientCredentials,omitempty"`
}

// TLSMode says how much of a sandbox's traffic the egress proxy reads.
// +k8s:enum
type TLSMode string

const (
	// TLSInspect means that the proxy ends TLS, and reads each request.
	TLSInspect TLSMode = "Inspect"
	// TLSPassthrough means that the proxy reads only the TLS server name.
	TLSPassthrough TLSMode = "Passthrough"
)

// ClientCredentials says what becomes of the credentials that a sandbox sends itself.
// +k8s:enum
type ClientCredentials string

const (
	// ClientCredentialsRemove removes them, so that an agent cannot send data to an attacker's account.
	ClientCredentialsRemove ClientCredentials = "Remove"
	// ClientCredentialsKeep passes them on, as the anonymous tokens of image registries need.
	ClientCredentialsKeep ClientCredentials = "Keep"
)

// RequestRule allows requests that have one of its methods and one of its paths.
type RequestRule struct {
	// methods are HTTP methods in upper case (at most 16). Unset allows all but TRACE.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=16
	Methods []string `json:"methods,omitempty"`
	// paths are exact, or end in `/*` for everything below (at most 32). The query is not compared. Unset allows all.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=32
	Paths []string `json:"paths,omitempty"`
	// webSocket also allows these requests to open a WebSocket. The proxy does not read its messages, so the sandbox can then do whatever the
	// host offers there, whichever methods the rule names.
	// +optional
	WebSocket bool `json:"webSocket,omitempty"`
}

// Credential is a header that the egress proxy adds to requests.
type Credential struct {
	// type is Bearer, Basic or Header.
	Type CredentialType `json:"type"`
	// secretRef says where the value is. White space around the value is dropped.
	SecretRef SecretKeyReference `json:"secretRef"`
	// username is the user of the type Basic (at most 256 characters).
	// +optional
	// +k8s:maxLength=256
	Username string `json:"username,omitempty"`
	// header is the header's name for the type Header (at most 128 characters).
	// +optional
	// +k8s:maxLength=128
	Header string `json:"header,omitempty"`
	// hosts are those of the Connection's hosts that get it. Unset means all that do not begin with `*.`.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Hosts []string `json:"hosts,omitempty"`
}

// CredentialType says how a Secret's value is sent.
// +k8s:enum
type CredentialType string

const (
	// CredentialBearer sends it as a bearer token in the header Authorization.
	CredentialBearer CredentialType = "Bearer"
	// CredentialBasic sends it as the password of username in the header Authorization.
	CredentialBasic CredentialType = "Basic"
	// CredentialHeader sends it as the whole value of a header.
	CredentialHeader CredentialType = "Header"
)

// SecretKeyReference names a key of a Secret in the Connection's namespace.
type SecretKeyReference struct {
	// name is the Secret's name.
	Name string `json:"name"`
	// key is the key in its data.
	Key string `json:"key"`
}

// ConnectionStatus is what the egress proxies report of a Connection.
type ConnectionStatus struct {
	// conditions has Ready. It is Unknown until a sandbox uses the Connection, because only its proxy can read the Secrets. With browserSession it says
	// whether somebody has signed in.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}

// SandboxEgress has a Sandbox's Connections as they were when it was created.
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
	// args are the session arguments of these roles, rendered.
	// +optional
	// +listType=atomic
	Args []string `json:"args,omitempty"`
	// env are their variables.
	// +optional
	// +listType=atomic
	Env []EnvVar `json:"env,omitempty"`
}

// BoundConnection is the most that a Sandbox may do by a Connection. It may do only what the Connection still allows too.
type BoundConnection struct {
	// name is the Connection's name.
	Name string `json:"name"`
	// uid distinguishes it from a later one of the same name.
	UID types.UID `json:"uid"`

	ConnectionAccess `json:",inline"`
}

// The variables by which programs find the certificate authority of their egress proxy. A Connection may not set them, and a class may.
var (
	BundleVariables = []string{"SSL_CERT_FILE", "CURL_CA_BUNDLE", "GIT_SSL_CAINFO", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"}
	JavaVariable    = "JAVA_TOOL_OPTIONS"
)

// The ConfigMap in the server's namespace that says when the cluster enforces NetworkPolicy, and its key with a sentence for people. Everybody may read it.
const (
	NetworkConfigMap  = "sandbox-network"
	NetworkSummaryKey = "summary"
	// DNSFailureKey and UserNamespaceFailureKey hold why the probe of that name has failed. They are empty unless it has.
	DNSFailureKey           = "dnsFailure"
	UserNamespaceFailureKey = "userNamespaceFailure"
)
