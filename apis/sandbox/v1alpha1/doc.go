// +k8s:openapi-gen=true
// +k8s:deepcopy-gen=package
// +k8s:conversion-gen=github.com/altairalabs/omnia-sandboxes/apis/sandbox
// +k8s:defaulter-gen=TypeMeta
// +k8s:validation-gen=TypesWithField=TypeMeta
// +k8s:validation-gen-nolint
// +k8s:openapi-model-package=omnia.sandbox.v1alpha1
// +groupName=sandbox.omnia
// +groupGoName=Sandbox

// Package v1alpha1 is the served version of the sandbox.omnia group: its types, their defaults, and the constants that clients compare
// against. What the server does with them is decided in internal/decision/lifecycle.
//
// The +k8s tags define the valid lengths, counts, enumerations, formats and unique keys. Everything else is checked in
// ../validation. That includes required fields, so that the error can say what to set them to, which is why validation-gen's
// lint is off.
package v1alpha1
