package scheduling

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
)

func TestDecide_FullRoot_NeedsTheNamespacesPermission(t *testing.T) {
	claim := fixture.Acquired()
	class := fixture.PermissiveClass()
	class.FullRoot = true
	capacity := Capacity{Runtime: fixture.Unlimited(), Claims: fixture.ClaimList{claim}, Classes: Classes{claim.Spec.ClassRef: class}}
	assert.NotNil(t, capacity.Decide().Placements[0].Create)

	capacity.FullRootRefusal = "no label"
	placed := capacity.Decide().Placements[0]
	assert.Nil(t, placed.Create)
	assert.Equal(t, lifecycle.Failed(v1alpha1.ReasonFullRootNotAllowed, "no label"), placed.Verdict)

	class.FullRoot = false
	assert.NotNil(t, capacity.Decide().Placements[0].Create, "other classes need no permission")
}

func TestResolve_APoolsSandboxFits_OnlyIfTheResultIsTheSame(t *testing.T) {
	withDNS := fixture.PermissiveClass()
	withDNS.Egress = &v1alpha1.Egress{DNS: true}
	for name, tt := range map[string]struct {
		class *v1alpha1.SandboxClassSpec
		asked fixture.Settings
		fits  bool
	}{
		"its own image, spelt otherwise": {fixture.PermissiveClass(), fixture.Settings{Image: "library/python:latest"}, true},
		"its own size, spelt otherwise":  {fixture.PermissiveClass(), fixture.Settings{CPU: fixture.Quantity("1000m"), Memory: fixture.Quantity("0.5Gi")}, true},
		"no network, and it has none":    {fixture.PermissiveClass(), fixture.Settings{NoNetwork: true}, true},
		"no network, and it has DNS":     {withDNS, fixture.Settings{NoNetwork: true}, false},
		"another image":                  {fixture.PermissiveClass(), fixture.Settings{Image: "registry.example.com/team-a/x"}, false},
		"another size":                   {fixture.PermissiveClass(), fixture.Settings{Memory: fixture.Quantity("1Gi")}, false},
	} {
		pooled, _ := sandboxspec.Resolve(tt.class, sandboxspec.Request{}, sandboxspec.Environment{})
		want, verdict := sandboxspec.Resolve(tt.class, sandboxspec.Request{Settings: tt.asked}, sandboxspec.Environment{})
		require.NotNil(t, want, verdict.Message)
		assert.Equal(t, tt.fits, Fits(&v1alpha1.Sandbox{Spec: *pooled}, want), name)
	}
}

func TestResolve_RequireNoEgress_RefusesAClassWithEgress(t *testing.T) {
	claim := fixture.Acquired()
	claim.Spec.RequireNoEgress = true
	require.NotNil(t, specFor(claim, fixture.PlainClass))

	class := fixture.PlainClass.DeepCopy()
	class.Egress = &v1alpha1.Egress{DNS: true}
	capacity := Capacity{Runtime: fixture.Unlimited(), Claims: fixture.ClaimList{claim}, Classes: Classes{claim.Spec.ClassRef: class}}
	placed := capacity.Decide().Placements[0]
	assert.Nil(t, placed.Create)
	assert.Equal(t, v1alpha1.PhaseFailed, placed.Verdict.Phase)
	assert.EqualValues(t, v1alpha1.StatusReasonEgressNotExcluded, placed.Verdict.Reason)
}

// specFor is the spec that acquire resolves for a claim without Connections.
func specFor(claim *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec) *v1alpha1.SandboxSpec {
	spec, _ := sandboxspec.Resolve(class, sandboxspec.RequestOf(claim), sandboxspec.Environment{})
	return spec
}
