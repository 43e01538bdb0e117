package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// +genclient
// +genclient:noStatus
// +genclient:method=Push,verb=create,subresource=push,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Pull,verb=create,subresource=pull,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxProject names a project's directory on the workspace volume, and sets the rules for changing it. They hold for
// every AgentRuntime of the namespace. Deleting a SandboxProject lifts its rules, and leaves its files and proposals.
type SandboxProject struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec holds the path and its rules.
	Spec SandboxProjectSpec `json:"spec"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:validation-gen=false

// SandboxProjectList is a list of SandboxProjects.
type SandboxProjectList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the projects.
	Items []SandboxProject `json:"items"`
}

// SandboxProjectSpec holds a project's path and its rules.
type SandboxProjectSpec struct {
	// path is the project's directory, relative to the workspace's content, such as projects/shop.
	Path string `json:"path"`
	// requireApproval turns every promotion of a sandbox's work into a proposal, which changes the project only when
	// somebody approves it. It also holds for a targetPath inside or around path, and refuses new writable mounts
	// there.
	// +optional
	RequireApproval bool `json:"requireApproval,omitempty"`
	// gitignore leaves out the new files that the project's own .gitignore files ignore.
	// +optional
	Gitignore bool `json:"gitignore,omitempty"`
	// merge merges a text file of up to 1 MiB if a sandbox and the project have changed different lines of it. It holds
	// for sandboxes that start afterwards.
	// +optional
	Merge bool `json:"merge,omitempty"`
	// proposalRetention is how long a new proposal waits for a decision: 1h to 8760h. Defaults to 720h.
	// +optional
	ProposalRetention *metav1.Duration `json:"proposalRetention,omitempty"`
	// maxProposals is how many proposals may wait before new claims are refused: 1 to 1000. Defaults to 100. Existing
	// claims can always make theirs.
	// +optional
	MaxProposals *int32 `json:"maxProposals,omitempty"`
}
