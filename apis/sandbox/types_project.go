package sandbox

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxProject struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec SandboxProjectSpec
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxProjectList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []SandboxProject
}

type SandboxProjectSpec struct {
	Path              string
	RequireApproval   bool
	Gitignore         bool
	Merge             bool
	ProposalRetention *metav1.Duration
	MaxProposals      *int32
}
