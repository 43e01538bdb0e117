package v1alpha1

import (
	"slices"
	"strings"
)

// The annotations that keep an autoscaler from evicting a sandbox that is in use.
const (
	AnnotationSafeToEvict  = "cluster-autoscaler.kubernetes.io/safe-to-evict"
	AnnotationDoNotDisrupt = "karpenter.sh/do-not-disrupt"
)

// MeshLabels returns the labels that keep a pod out of Istio. A sidecar would need privileges, and ambient mode tunnels a pod's traffic past the ports
// that its NetworkPolicy names.
func MeshLabels() map[string]string {
	return map[string]string{"sidecar.istio.io/inject": "false", "istio.io/dataplane-mode": "none"}
}

// MeshAnnotations returns the annotations that keep a pod out of Linkerd.
func MeshAnnotations() map[string]string { return map[string]string{"linkerd.io/inject": "disabled"} }

// IsReservedPodKey reports whether the server sets a label or annotation itself, or recognises an agent's pods by it.
func IsReservedPodKey(key string) bool {
	domain, _, _ := strings.Cut(key, "/")
	return strings.HasSuffix("."+domain, "."+GroupName) || AgentLabels("").Has(key) || MeshLabels()[key] != "" || MeshAnnotations()[key] != "" ||
		key == AnnotationSafeToEvict || key == AnnotationDoNotDisrupt
}

// AllowsPodKey reports whether a class may set a label or annotation. An entry of the allowed list is a key, or DOMAIN/* for all keys of a domain.
func AllowsPodKey(allowed []string, key string) bool {
	domain, _, qualified := strings.Cut(key, "/")
	return !IsReservedPodKey(key) && (slices.Contains(allowed, key) || qualified && slices.Contains(allowed, domain+"/*"))
}
