package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// specFor is the spec that acquire resolves for a claim without Connections.
func specFor(claim *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec) *v1alpha1.SandboxSpec {
	spec, _ := Resolve(class, RequestOf(claim), Environment{})
	return spec
}

func TestResolve_RequireNoEgress_RefusesAClassWithEgress(t *testing.T) {
	claim := acquired()
	claim.Spec.RequireNoEgress = true
	require.NotNil(t, specFor(claim, plainClass))

	class := plainClass.DeepCopy()
	class.Egress = &v1alpha1.Egress{DNS: true}
	places := Places{Runtime: unlimited(), Claims: claimList{claim}, Classes: Classes{claim.Spec.ClassRef: class}}
	placed := places.Decide().Placements[0]
	assert.Nil(t, placed.Create)
	assert.Equal(t, v1alpha1.PhaseFailed, placed.Verdict.Phase)
	assert.EqualValues(t, v1alpha1.StatusReasonEgressNotExcluded, placed.Verdict.Reason)
}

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
