// Package e2bid recognises the sandboxes that E2B's SDKs have created.
//
// Their previews get the statuses that E2B's have, also after the claim has gone. A preview's address has nothing but
// the claim's UID, so that UID carries the mark: its UUID version is 8, which RFC 9562 leaves to applications.
package e2bid

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// SessionPrefix begins the session of each such sandbox.
	SessionPrefix = "e2b-"
	// CausePrivate is in the NotFound of sandboxclaims/preview if such a sandbox runs, and its previews are private.
	CausePrivate metav1.CauseType = "PrivatePreview"

	versionIndex = len("xxxxxxxx-xxxx-")
	version      = "8"
)

// For returns the UID for a new claim of a session, given a random one.
func For(session string, random types.UID) types.UID {
	if !strings.HasPrefix(session, SessionPrefix) || len(random) <= versionIndex {
		return random
	}
	return random[:versionIndex] + version + random[versionIndex+1:]
}

// IsMarked reports whether For has marked a UID.
func IsMarked(uid types.UID) bool {
	return len(uid) > versionIndex && uid[versionIndex:versionIndex+1] == version
}
