package explain

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestClaim_FromASnapshot_NamesIt_AndSaysWhatToDo(t *testing.T) {
	for _, tt := range []struct {
		phase          v1alpha1.Phase
		reason, advice string
	}{
		{v1alpha1.PhasePending, v1alpha1.ReasonRestoring, "^Wait.*sandbox-snapshot-store"},
		{v1alpha1.PhaseFailed, v1alpha1.ReasonRestoreFailed, "take a new snapshot.*\n.*kubectl sandbox retry"},
		{v1alpha1.PhaseFailed, v1alpha1.ReasonSnapshotNotRestorable, "^Give SandboxClass python snapshots: true"},
		{v1alpha1.PhaseFailed, v1alpha1.ReasonImageNotFound, "registry still has that digest"},
	} {
		f := facts(tt.phase, tt.reason)
		f.Claim.Spec.Settings = &v1alpha1.SandboxSettings{Snapshot: "base", NoNetwork: true}
		assert.Regexp(t, tt.advice, Claim(f).Advice)
		assert.Contains(t, Claim(f).Details, Detail{"Settings", "snapshot=base,no-network"})
	}
}
