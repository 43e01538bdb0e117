package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// EnrolmentSession is the sessionID of every enrolment.
	EnrolmentSession = "enrolment"
	// EnrolmentPrefix begins the names of the claim and the Sandbox of an enrolment.
	EnrolmentPrefix = "enrol"
)

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxEnrol starts a browser in which the caller signs in to a Connection, or says how that enrolment stands. It is the body and the answer of
// sandboxclaims/-/enrol. With the claim's name in place of -, it never starts one.
type SandboxEnrol struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty; a name or namespace in it must be the URL's.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what is asked for.
	Spec SandboxEnrolSpec `json:"spec"`
	// status is the answer.
	// +optional
	Status SandboxEnrolStatus `json:"status,omitempty"`
}

// SandboxEnrolSpec says where the caller signs in. It names no user: a person enrols nobody else.
type SandboxEnrolSpec struct {
	// connection names a Connection with browserSession.
	Connection string `json:"connection"`
	// maxDuration is how long the sign-in may take once its browser runs: 1m to 20m, by default 15m.
	// +optional
	MaxDuration *metav1.Duration `json:"maxDuration,omitempty"`
	// classRef names a class with enrolment; by default the ClusterSandboxClass of the server's --enrolment-class.
	// +optional
	ClassRef *ClassReference `json:"classRef,omitempty"`
	// cancel deletes the caller's enrolment. A session that it has stored stays.
	// +optional
	Cancel bool `json:"cancel,omitempty"`
	// waitSeconds is how long this call may wait while the enrolment is Pending: at most and by default 25.
	// +optional
	WaitSeconds *int32 `json:"waitSeconds,omitempty"`
}

// SandboxEnrolStatus says how an enrolment stands. It is empty after cancel.
type SandboxEnrolStatus struct {
	// claimName names the enrolment's claim.
	// +optional
	ClaimName string `json:"claimName,omitempty"`
	// claimUID distinguishes it from a later one of the same name.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// created says that this call has started the enrolment.
	// +optional
	Created bool `json:"created,omitempty"`
	// phase is the claim's: Pending, Bound while the person can sign in, then Completed or Failed.
	// +optional
	Phase Phase `json:"phase,omitempty"`
	// viewPath is the path, at the Kubernetes API server, of the page on which the person signs in; set while the phase is Bound.
	// +optional
	ViewPath string `json:"viewPath,omitempty"`
	// expiresAt is when the enrolment ends if its session was not stored.
	// +optional
	ExpiresAt *metav1.MicroTime `json:"expiresAt,omitempty"`
	// reason is that of the claim's Ready condition.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message is that condition's too.
	// +optional
	Message string `json:"message,omitempty"`
	// retryAfterSeconds is when to ask again; set while the enrolment is Pending.
	// +optional
	RetryAfterSeconds int32 `json:"retryAfterSeconds,omitempty"`
}

// +genclient
// +genclient:noStatus
// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// ConnectionSession is the browser session that a person has stored for a Connection. The server alone writes it, and a new sign-in replaces it.
// Deleting it signs out the sandboxes that start later.
type ConnectionSession struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. Its owner is the Connection.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the session, and whose it is.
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
	// connectionUID distinguishes it from a later one of the same name.
	ConnectionUID types.UID `json:"connectionUID"`
	// subject is the user of a perUser Connection; empty for a shared one.
	// +optional
	Subject string `json:"subject,omitempty"`
	// storedBy is the pseudonym of the person who signed in.
	StoredBy string `json:"storedBy"`
	// claimUID is that of the enrolment that stored it.
	ClaimUID types.UID `json:"claimUID"`
	// storedAt is when that was.
	StoredAt metav1.Time `json:"storedAt"`
	// expiresAt is when its last cookie expires, and the server deletes it; unset if something in it never expires.
	// +optional
	ExpiresAt *metav1.Time `json:"expiresAt,omitempty"`
	// keyID says which of the server's keys has sealed it.
	KeyID string `json:"keyID"`
	// sealed has the cookies and the local storage. It is encrypted, and opens only for this namespace, Connection and subject.
	Sealed []byte `json:"sealed"`
}

// SandboxEnrolment makes a Sandbox that of an enrolment.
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
	// claimUID is that of the enrolment that stored the session; empty if the Sandbox starts signed out.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// stateFile is where the init container writes the session; empty if it fetches none.
	// +optional
	StateFile string `json:"stateFile,omitempty"`
}
