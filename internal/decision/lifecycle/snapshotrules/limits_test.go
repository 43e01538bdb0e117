package snapshotrules

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

func TestNextStatus_OnlySuspensionsUseTheLastFifth(t *testing.T) {
	reason := func(suspension bool, bytes int64) string {
		snapshot := &v1alpha1.SandboxSnapshot{Spec: v1alpha1.SandboxSnapshotSpec{Suspension: suspension}}
		return SnapshotFacts{
			Snapshot: snapshot, Transfer: &lifecycle.Transfer{Done: true, Bytes: bytes},
			OtherBytes: 700, Limits: SnapshotLimits{NamespaceBytes: 1000},
		}.NextStatus().Reason
	}
	assert.Equal(t, v1alpha1.ReasonStored, reason(false, 100))
	assert.Equal(t, v1alpha1.ReasonStoreFull, reason(false, 101))
	assert.Equal(t, v1alpha1.ReasonStored, reason(true, 300))
	assert.Equal(t, v1alpha1.ReasonStoreFull, reason(true, 301))
}
