package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// This file has names that earlier versions exported, so that programs which use them still compile.

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// Connection stood in for a kind that Omnia never had. It is in no scheme.
//
// Deprecated: use the Connection of apis/sandbox/v1alpha1.
type Connection struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec ConnectionSpec `json:"spec,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// ConnectionList is a list of Connections.
//
// Deprecated: use the ConnectionList of apis/sandbox/v1alpha1.
type ConnectionList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Connection `json:"items"`
}

// ConnectionSpec is empty.
//
// Deprecated: use the ConnectionSpec of apis/sandbox/v1alpha1.
type ConnectionSpec struct{}
