package console

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestWithGroupsTogether_MovesOnlyMembers(t *testing.T) {
	claim := func(session, handle string, group *v1alpha1.SandboxGroup) *v1alpha1.SandboxClaim {
		settings := &v1alpha1.SandboxSettings{Group: group}
		return &v1alpha1.SandboxClaim{Spec: v1alpha1.SandboxClaimSpec{SessionID: session, Handle: handle, Settings: settings}}
	}
	group := &v1alpha1.SandboxGroup{}
	app, db := claim("a", "app", group), claim("a", "db", group)
	other, alone := claim("b", "app", group), claim("a", "alone", nil)
	assert.Equal(t, []*v1alpha1.SandboxClaim{app, db, other, alone},
		withGroupsTogether([]*v1alpha1.SandboxClaim{app, other, alone, db}))
}
