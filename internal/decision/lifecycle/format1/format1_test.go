package format1

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

func TestNeedsMigration(t *testing.T) {
	oldName := func(c *v1alpha1.SandboxClaim) { c.Name = Name(c.RuntimeName(), c.Spec.SessionID, c.Spec.Handle) }
	inDeployment := func(c *v1alpha1.SandboxClaim) { c.Status.SandboxName = c.Name + "-sandbox" }
	for name, tt := range map[string]struct {
		claim         *v1alpha1.SandboxClaim
		needs, leaves bool
	}{
		"Bound in a Deployment":         {fixture.Holder("a", oldName, inDeployment), true, true},
		"failed in a Deployment":        {fixture.Holder("a", oldName, inDeployment, fixture.In(v1alpha1.PhaseFailed)), true, true},
		"created by hand":               {fixture.Holder("a", inDeployment), true, true},
		"Queued under its old name":     {fixture.Waiter("a", 0, oldName), true, false},
		"given a Sandbox by format 2":   {fixture.Holder("a", oldName), false, false},
		"being deleted":                 {fixture.Holder("a", oldName, inDeployment, fixture.Terminating), false, true},
		"waiting under a name of today": {fixture.Waiter("a", 0), false, false},
	} {
		assert.Equal(t, tt.needs, NeedsMigration(tt.claim), name)
		assert.Equal(t, tt.leaves, LeftBehind(tt.claim) != "", name)
	}
}

func TestMigrateStatus_FailedClaimStaysFailed(t *testing.T) {
	claim := fixture.Holder("a", fixture.In(v1alpha1.PhaseFailed))
	claim.Status.SandboxName = "a-sandbox"
	MigrateStatus(claim, fixture.Now)
	assert.Equal(t, v1alpha1.PhaseFailed, claim.Status.Phase)
	assert.False(t, NeedsMigration(claim))
}
