// Package agentapi is what an agent finds in its pod, what it may ask the pod endpoint, and how any pod calls that. It refuses to import Kubernetes,
// because sandbox-tools imports it.
package agentapi

import "time"

// The directories of an agent's pod.
const (
	// SessionDir has the files below. It is read-only where it is the mount of Secrets, and otherwise an empty volume in memory.
	SessionDir = "/var/run/omnia/session"
	// InputDir is where an attested pod in direct mode has the Secrets, because it must write its token to SessionDir itself.
	InputDir = "/var/run/omnia/input"
	// IdentityDir has TokenFile, by which the pod endpoint knows the pod, and CAFile, by which the pod knows it.
	IdentityDir = "/var/run/omnia/identity"
)

// The files in them.
const (
	TokenFile   = "token"
	TaskFile    = "task"
	SessionFile = "session.json" // a Session
	ReleaseFile = "release.json" // a Release, in an attested pod
	CAFile      = "ca.crt"
)

// APIVariable has the URL of the pod endpoint.
const APIVariable = "OMNIA_API"

// DeliveryVariable tells sandbox-tools where the session comes from: Secrets or Bootstrap.
const DeliveryVariable = "OMNIA_DELIVERY"

// The calls of the pod endpoint. Each is a POST with the token of IdentityDir. 409 and 410 are final, and 429 and 503 mean to ask again.
const (
	// BootstrapPath answers a Bootstrap, or 204 if the pod has no session after ?wait=<seconds>. With ?renew=true the answer has no task and no
	// variables. While a revocation blocks the session, it answers 403.
	BootstrapPath = "/v1/bootstrap"
	// ResultPath takes a Result.
	ResultPath   = "/v1/sessions/self/result"
	ActivityPath = "/v1/sessions/self/activity"
)

// Session tells an agent who it is.
type Session struct {
	Name      string    `json:"name"`
	Namespace string    `json:"namespace"`
	Agent     string    `json:"agent"`
	User      string    `json:"user"`
	Scopes    []string  `json:"scopes"`
	ExpiresAt time.Time `json:"expiresAt"`
	Model     *Model    `json:"model,omitempty"`
	Tools     []Tool    `json:"tools"`
	// IdleTimeoutSeconds is after how long without activity the session is suspended; 0 if it never is.
	IdleTimeoutSeconds int64 `json:"idleTimeoutSeconds,omitempty"`
	// Resumed says that the agent has run before, and was suspended.
	Resumed bool `json:"resumed"`
}

// Model is the model that an agent talks to.
type Model struct {
	Route    string `json:"route"`
	Endpoint string `json:"endpoint"`
}

// Tool is a tool that it calls.
type Tool struct {
	Name string `json:"name"`
	URL  string `json:"url"`
}

// Token is a session's token, as brokers answer it.
type Token struct {
	Token     string    `json:"token,omitempty"`
	ExpiresAt time.Time `json:"expiresAt,omitzero"`
	SpiffeID  string    `json:"spiffeId,omitempty"`
}

// RenewalTime is when a token is replaced: after 80% of its life.
func RenewalTime(issued, expires time.Time) time.Time { return issued.Add(expires.Sub(issued) / 5 * 4) }

// Release says where an attested pod shows its evidence, and what that must contain. A running pod may get another.
type Release struct {
	URL   string `json:"attestUrl,omitempty"`
	ID    string `json:"release,omitempty"`
	Nonce string `json:"nonce,omitempty"`
}

// Bootstrap is a session as its pod fetches it. It has a Token or a Release.
type Bootstrap struct {
	Session Session           `json:"session"`
	Task    string            `json:"task,omitempty"`
	Env     map[string]string `json:"env,omitempty"`
	Token
	Release
}

// Result is an agent's own verdict: Succeeded or Failed.
type Result struct {
	Result  string `json:"result"`
	Message string `json:"message,omitempty"`
}

// Grant is what a token is asked for.
type Grant struct {
	Namespace  string   `json:"namespace"`
	Session    string   `json:"session"`
	UID        string   `json:"uid"`
	Agent      string   `json:"agent"`
	Tier       string   `json:"tier"`
	User       string   `json:"user"`
	Groups     []string `json:"groups"`
	Scopes     []string `json:"scopes"`
	TTLSeconds int64    `json:"ttlSeconds"`
}
