package sandboxclaim

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestSandboxReader_ReadsEtcd_OnlyIfTheCacheLacksAReusedPodsClaim(t *testing.T) {
	claim := &v1alpha1.SandboxClaim{}
	claim.UID = "this"
	this, earlier := &v1alpha1.ClaimReference{UID: claim.UID}, &v1alpha1.ClaimReference{UID: "earlier"}
	for name, tt := range map[string]struct {
		reuse     bool
		cachedRef *v1alpha1.ClaimReference
		wantImage string
	}{
		"the cache shows this claim":       {true, this, "cached"},
		"the cache shows an earlier claim": {true, earlier, "stored"},
		"the cache shows a free pod":       {true, nil, "stored"},
		"the class does not reuse pods":    {false, nil, "cached"},
	} {
		finder := func(image string, ref *v1alpha1.ClaimReference) SandboxFinder {
			return func(context.Context, string) (*v1alpha1.Sandbox, error) {
				class := v1alpha1.SandboxClassSpec{Image: image, Reuse: tt.reuse}
				return &v1alpha1.Sandbox{Spec: v1alpha1.SandboxSpec{Class: class, ClaimRef: ref}}, nil
			}
		}
		reader := SandboxReader{Cached: finder("cached", tt.cachedRef), Stored: finder("stored", this)}
		s, err := reader.Of(t.Context(), claim)
		require.NoError(t, err, name)
		assert.Equal(t, tt.wantImage, InfoOf(claim, s).Image, name)
	}
}
