package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

type SandboxEnrol struct {
	metav1.TypeMeta
	metav1.ObjectMeta
	Spec   SandboxEnrolSpec
	Status SandboxEnrolStatus
}

type SandboxEnrolSpec struct {
	Connection  string
	MaxDuration *metav1.Duration
	ClassRef    *ClassReference
	Cancel      bool
	WaitSeconds *int32
}

type SandboxEnrolStatus struct {
	ClaimName         string
	ClaimUID          types.UID
	Created           bool
	Phase             Phase
	ViewPath          string
	ExpiresAt         *metav1.MicroTime
	Reason            string
	Message           string
	RetryAfterSeconds int32
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

type ConnectionSession struct {
	metav1.TypeMeta
	metav1.ObjectMeta
	Spec ConnectionSessionSpec
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

type ConnectionSessionList struct {
	metav1.TypeMeta
	metav1.ListMeta
	Items []ConnectionSession
}

type ConnectionSessionSpec struct {
	Connection    string
	ConnectionUID types.UID
	Subject       string
	StoredBy      string
	ClaimUID      types.UID
	StoredAt      metav1.Time
	ExpiresAt     *metav1.Time
	KeyID         string
	Sealed        []byte
}

type SandboxEnrolment struct {
	Args []string
}

type BoundSession struct {
	Connection string
	Subject    string
	ClaimUID   types.UID
	StateFile  string
}
