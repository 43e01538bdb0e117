package explain

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
)

// SnapshotExpiry says when a Ready snapshot expires, such as "in 7d" or "never".
func SnapshotExpiry(expiresAt *metav1.Time, now time.Time) string {
	if expiresAt == nil {
		return "never"
	}
	return "in " + duration.HumanDuration(max(expiresAt.Sub(now), 0))
}
