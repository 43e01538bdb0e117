package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Connection struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   ConnectionSpec
	Status ConnectionStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ConnectionList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []Connection
}

type ConnectionSpec struct {
	ConnectionAccess
	Credentials    []Credential
	Env            []EnvVar
	CABundle       string
	BrowserSession *BrowserSession
	PerUser        bool
}

type BrowserSession struct {
	SignInURL     string
	SignedOutURLs []string
}

type ConnectionAccess struct {
	Hosts             []string
	AllPublicHosts    bool
	Transparent       bool
	Port              int32
	TLS               TLSMode
	Requests          []RequestRule
	ClientCredentials ClientCredentials
	TCP               []TCPEndpoint
}

type TCPEndpoint struct {
	Host string
	Port int32
}

type TLSMode string

const TLSPassthrough TLSMode = "Passthrough"

type ClientCredentials string

const (
	ClientCredentialsRemove ClientCredentials = "Remove"
	ClientCredentialsKeep   ClientCredentials = "Keep"
)

type RequestRule struct {
	Methods   []string
	Paths     []string
	WebSocket bool
}

type Credential struct {
	Type      CredentialType
	SecretRef SecretKeyReference
	Username  string
	Header    string
	Hosts     []string
}

type CredentialType string

const (
	CredentialBasic  CredentialType = "Basic"
	CredentialHeader CredentialType = "Header"
)

type SecretKeyReference struct {
	Name string
	Key  string
}

type ConnectionStatus struct {
	Conditions         []metav1.Condition
	ObservedGeneration int64
}

type SandboxEgress struct {
	Proxy         string
	CAFingerprint string
	Connections   []BoundConnection
	Env           []EnvVar
	Sessions      []BoundSession
	Args          []string
}

type BoundConnection struct {
	Name string
	UID  types.UID
	ConnectionAccess
}
