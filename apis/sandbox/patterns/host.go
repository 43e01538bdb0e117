// Package patterns defines what the hosts and paths of a Connection match, and the image patterns of a class. Validation
// and enforcement both use it, so that they cannot disagree. It imports nothing of Kubernetes, which would make the
// egress proxy large.
package patterns

import (
	"slices"
	"strings"
)

// Wildcard begins a pattern that stands for every name below the rest of it.
const Wildcard = "*."

// IsHost says whether a text is a DNS name in lower case, of two labels or more. Its last label begins with a letter, so no spelling of an address is one.
func IsHost(name string) bool {
	labels := strings.Split(name, ".")
	for _, label := range labels {
		if label == "" || len(label) > 63 || label != strings.Trim(label, "-") || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	return len(name) <= 253 && len(labels) >= 2 && labels[len(labels)-1][0] >= 'a'
}

// IsClusterName reports whether only a cluster or a machine itself resolves a name.
func IsClusterName(name string) bool {
	return Covers([]string{"*.svc", "cluster.local", "*.cluster.local", "*.localhost"}, name)
}

// Covers says whether one of the patterns matches a host, or all that another pattern matches.
func Covers(patterns []string, host string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		return pattern == host || strings.HasPrefix(pattern, Wildcard) && strings.HasSuffix(host, pattern[1:])
	})
}

// Common gives the patterns for the hosts that both lists match.
func Common(a, b []string) []string {
	var out []string
	for _, pattern := range slices.Concat(a, b) {
		if Covers(a, pattern) && Covers(b, pattern) && !slices.Contains(out, pattern) {
			out = append(out, pattern)
		}
	}
	return out
}

// Exact gives the patterns that match one host.
func Exact(patterns []string) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(pattern string) bool { return strings.HasPrefix(pattern, Wildcard) })
}

// CredentialHosts gives the hosts that get a credential, of those that it and its Connection name. A wildcard gets it only if it says so itself, because
// strangers can often have a name below a service's.
func CredentialHosts(ofCredential, ofConnection []string) []string {
	if len(ofCredential) > 0 {
		return ofCredential
	}
	return Exact(ofConnection)
}
