package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

func TestSettingsOf_AClaimOfAnEarlierRelease(t *testing.T) {
	metadata := map[string]string{"user": "a"}
	stored := &v1alpha1.SandboxClaimSpec{Metadata: metadata, SuspendAtEnd: true, AutoResume: true, RequireNoEgress: true}
	assert.Equal(t, v1alpha1.SandboxSettings{
		Metadata: metadata, SuspendAtEnd: true, AutoResume: true, RequireNoEgress: true, PrivatePreviews: true,
	}, SettingsOf(stored))
}

func TestSetSettings_WithoutAny_StoresNothing(t *testing.T) {
	var stored v1alpha1.SandboxClaimSpec
	SetSettings(&stored, SettingsOf(&stored))
	assert.Zero(t, stored)
}

func TestDifferingSetting_NoNetwork_MeetsRequireNoEgress(t *testing.T) {
	assert.Empty(t, DifferingSetting(fixture.Settings{RequireNoEgress: true}, fixture.Settings{NoNetwork: true}))
	assert.Equal(t, "requireNoEgress", DifferingSetting(fixture.Settings{RequireNoEgress: true}, fixture.Settings{}))
}
