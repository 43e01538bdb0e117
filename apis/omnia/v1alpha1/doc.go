// +k8s:deepcopy-gen=package
// +kubebuilder:object:generate=true
// +groupName=omnia.altairalabs.ai
// +versionName=v1alpha1

// Package v1alpha1 has Omnia's kinds (AgentRuntime, ToolRegistry, Workspace), with only the fields that the sandbox server
// reads. Their other fields are preserved by the CRDs that are generated from these types, and the server never writes them.
package v1alpha1
