package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestNeedsMigration(t *testing.T) {
	oldName := func(c *v1alpha1.SandboxClaim) { c.Name = Format1Name(c.RuntimeName(), c.Spec.SessionID, c.Spec.Handle) }
	inDeployment := func(c *v1alpha1.SandboxClaim) { c.Status.SandboxName = c.Name + "-sandbox" }
	for name, tt := range map[string]struct {
		claim         *v1alpha1.SandboxClaim
		needs, leaves bool
	}{
		"Bound in a Deployment":         {holder("a", oldName, inDeployment), true, true},
		"failed in a Deployment":        {holder("a", oldName, inDeployment, in(v1alpha1.PhaseFailed)), true, true},
		"created by hand":               {holder("a", inDeployment), true, true},
		"Queued under its old name":     {waiter("a", 0, oldName), true, false},
		"given a Sandbox by format 2":   {holder("a", oldName), false, false},
		"being deleted":                 {holder("a", oldName, inDeployment, terminating), false, true},
		"waiting under a name of today": {waiter("a", 0), false, false},
	} {
		assert.Equal(t, tt.needs, NeedsMigration(tt.claim), name)
		assert.Equal(t, tt.leaves, LeftBehind(tt.claim) != "", name)
	}
}

func TestMigrateStatus_FailedClaimStaysFailed(t *testing.T) {
	claim := holder("a", in(v1alpha1.PhaseFailed))
	claim.Status.SandboxName = "a-sandbox"
	MigrateStatus(claim, now)
	assert.Equal(t, v1alpha1.PhaseFailed, claim.Status.Phase)
	assert.False(t, NeedsMigration(claim))
}
