package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// EnrolmentSession is the sessionID of every enrolment.
	EnrolmentSession = "enrolment"
	// EnrolmentPrefix is the prefix of the names of an enrolment's claim and Sandbox.
	EnrolmentPrefix = "enrol"
)

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxEnrol starts an enrolment, or returns the state of the current one. An enrolment is a browser in the cluster in which
// the caller signs in to a Connection's site. It is the request and the response of sandboxclaims/{name}/enrol. Only a request
// with "-" as the name can start an enrolment.
type SandboxEnrol struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	Spec SandboxEnrolSpec `json:"spec"`
	// status is the response.
	// +optional
	Status SandboxEnrolStatus `json:"status,omitempty"`
}

// SandboxEnrolSpec is an enrol request. It has no user field, because callers can enrol only themselves.
type SandboxEnrolSpec struct {
	// connection names a Connection with browserSession.
	Connection string `json:"connection"`
	// maxDuration is how long the sign-in may take once the browser is running: 1m to 20m. Defaults to 15m.
	// +optional
	MaxDuration *metav1.Duration `json:"maxDuration,omitempty"`
	// classRef names a class that has enrolment. Defaults to the ClusterSandboxClass named by the server's --enrolment-class.
	// +optional
	ClassRef *ClassReference `json:"classRef,omitempty"`
	// cancel deletes the caller's enrolment. A browser session that it has already stored is kept.
	// +optional
	Cancel bool `json:"cancel,omitempty"`
	// waitSeconds is how long this call may wait while the enrolment is Pending. The maximum and the default are 25.
	// +optional
	WaitSeconds *int32 `json:"waitSeconds,omitempty"`
}

// SandboxEnrolStatus is the state of an enrolment. It is empty after cancel.
type SandboxEnrolStatus struct {
	// claimName names the enrolment's claim.
	// +optional
	ClaimName string `json:"claimName,omitempty"`
	// claimUID distinguishes the claim from a later one of the same name.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// created is true if this call started the enrolment.
	// +optional
	Created bool `json:"created,omitempty"`
	// phase is the claim's phase: Pending, then Bound while the person can sign in, then Completed or Failed.
	// +optional
	Phase Phase `json:"phase,omitempty"`
	// viewPath is the path of the sign-in page on the Kubernetes API server. It is set while the phase is Bound.
	// +optional
	ViewPath string `json:"viewPath,omitempty"`
	// expiresAt is when the enrolment fails if no browser session has been stored by then.
	// +optional
	ExpiresAt *metav1.MicroTime `json:"expiresAt,omitempty"`
	// reason is the reason of the claim's Ready condition.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message is the message of the claim's Ready condition.
	// +optional
	Message string `json:"message,omitempty"`
	// retryAfterSeconds is how long to wait before retrying. It is set while the enrolment is Pending.
	// +optional
	RetryAfterSeconds int32 `json:"retryAfterSeconds,omitempty"`
}

// +genclient
// +genclient:noStatus
// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// ConnectionSession is the browser session that a person has stored for a Connection. Only the server writes it, and a new
// sign-in replaces it. If you delete it, sandboxes that start later are signed out.
type ConnectionSession struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. Its owner is the Connection.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec holds the browser session and identifies its owner.
	Spec ConnectionSessionSpec `json:"spec"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// ConnectionSessionList is a list of ConnectionSessions.
type ConnectionSessionList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the ConnectionSessions.
	Items []ConnectionSession `json:"items"`
}

// ConnectionSessionSpec is a stored browser session.
type ConnectionSessionSpec struct {
	// connection is the Connection's name.
	Connection string `json:"connection"`
	// connectionUID distinguishes the Connection from a later one of the same name.
	ConnectionUID types.UID `json:"connectionUID"`
	// subject is the user of a perUser Connection; empty for a shared one.
	// +optional
	Subject string `json:"subject,omitempty"`
	// storedBy is the pseudonym of the person who signed in.
	StoredBy string `json:"storedBy"`
	// claimUID is the UID of the enrolment that stored the session.
	ClaimUID types.UID `json:"claimUID"`
	// storedAt is when the session was stored.
	StoredAt metav1.Time `json:"storedAt"`
	// expiresAt is when the session's last cookie expires. The server deletes the session then. It is unset if some part of the
	// session never expires.
	// +optional
	ExpiresAt *metav1.Time `json:"expiresAt,omitempty"`
	// keyID names the server's key that encrypted the session.
	KeyID string `json:"keyID"`
	// sealed holds the encrypted cookies and local storage. It can be decrypted only for this namespace, Connection and subject.
	Sealed []byte `json:"sealed"`
}

// SandboxEnrolment marks a Sandbox that runs an enrolment.
type SandboxEnrolment struct {
	// args are the class's enrolment.args, rendered.
	// +optional
	// +listType=atomic
	Args []string `json:"args,omitempty"`
}

// BoundSession is the browser session with which a Sandbox starts.
type BoundSession struct {
	// connection is the Connection's name.
	Connection string `json:"connection"`
	// subject is the user of a perUser Connection; empty for a shared one.
	// +optional
	Subject string `json:"subject,omitempty"`
	// claimUID is the UID of the enrolment that stored the session. It is empty if the Sandbox starts signed out.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// stateFile is where the init container writes the session. It is empty if no session is fetched.
	// +optional
	StateFile string `json:"stateFile,omitempty"`
}
