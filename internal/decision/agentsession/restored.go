package agentsession

import (
	"slices"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// veleroLabel is on every object that Velero restores.
const veleroLabel = "velero.io/restore-name"

// IsRestored reports whether a session that is about to be created is the export or the backup of an earlier one. Tools drop different parts of
// an object, so any trace of the server counts. A copy under another name is a request to run again.
func IsRestored(s *v1alpha1.AgentSession) bool {
	if name, marked := s.Annotations[v1alpha1.AnnotationCreatedAs]; marked {
		return name == s.Name
	}
	return s.Status.Phase != "" || slices.Contains(s.Finalizers, v1alpha1.FinalizerSession) || s.Labels[veleroLabel] != ""
}

// EndRestored ends such a session before it can run. It is stored all the same, so that a restore or a sync succeeds.
func EndRestored(s *v1alpha1.AgentSession, _ Governance, f Facts) {
	SetStatus(s, failed(v1alpha1.ReasonRestored, "this is an export or a backup of an earlier session, so it was not run again: "+
		"to run it, create a copy of this one under another name"), f)
}
