package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func withHosts(hosts ...string) v1alpha1.SandboxSettings {
	return v1alpha1.SandboxSettings{Hosts: &v1alpha1.AllowedHosts{Allow: hosts}}
}

func TestHostsRefusal_NamesWhatCannotBeHonoured(t *testing.T) {
	access := v1alpha1.ConnectionAccess{Hosts: []string{"a.example.com", "*.files.example.com"}}
	class := &v1alpha1.SandboxClassSpec{ToolServer: &v1alpha1.ToolServer{}}
	refusal := func(asked v1alpha1.SandboxSettings) string {
		egress := &v1alpha1.SandboxEgress{Connections: []v1alpha1.BoundConnection{{Name: "c", ConnectionAccess: access}}}
		return HostsRefusal(class, asked, egress, func(string) *v1alpha1.Connection {
			return &v1alpha1.Connection{Spec: v1alpha1.ConnectionSpec{ConnectionAccess: access}}
		})
	}
	assert.Empty(t, refusal(withHosts("a.example.com", "x.y.files.example.com", "*.example.com", "*")))
	others := withHosts("a.example.com", "files.example.com", "*.a.example.com")
	assert.Contains(t, refusal(others), "allows files.example.com, *.a.example.com:")
	access = v1alpha1.ConnectionAccess{AllPublicHosts: true}
	assert.Empty(t, refusal(others))
	assert.Contains(t, HostsRefusal(class, others, nil, nil), "allows a.example.com,")
	assert.Empty(t, HostsRefusal(class, withHosts(), nil, nil))
	others.NoNetwork = true
	assert.Contains(t, refusal(others), "without network")

	class.Egress = &v1alpha1.Egress{DNS: true}
	assert.Contains(t, refusal(withHosts()), "egress.dns")
	class.Egress = &v1alpha1.Egress{AllowedServices: []v1alpha1.AllowedService{{Name: "mirror"}}}
	assert.Contains(t, refusal(withHosts()), "egress.allowedServices")
	assert.Empty(t, refusal(withHosts("*")))
	class.ToolServer = nil
	assert.Contains(t, refusal(withHosts("*")), "toolServer")
}

func TestHosts_AClaimIsBoundOnlyOnceItsOwnListIsInForce(t *testing.T) {
	for name, tt := range map[string]struct {
		ofSandbox *v1alpha1.HostsStatus
		want      v1alpha1.Phase
	}{
		"just taken from a pool": {nil, v1alpha1.PhasePending},
		"an earlier list":        {&v1alpha1.HostsStatus{Generation: 1, InForce: true}, v1alpha1.PhasePending},
		"not confirmed":          {&v1alpha1.HostsStatus{Generation: 2}, v1alpha1.PhasePending},
		"confirmed":              {&v1alpha1.HostsStatus{Generation: 2, InForce: true}, v1alpha1.PhaseBound},
	} {
		claim := &v1alpha1.SandboxClaim{Status: v1alpha1.SandboxClaimStatus{Hosts: &v1alpha1.HostsStatus{Generation: 2}}}
		s := &v1alpha1.Sandbox{Status: v1alpha1.SandboxStatus{Phase: v1alpha1.SandboxReady, Hosts: tt.ofSandbox}}
		s.Spec.Egress = &v1alpha1.SandboxEgress{}
		assert.Equal(t, tt.want, FollowFor(claim, s).Phase, name)
		NoteHosts(claim, s)
		assert.Equal(t, tt.want == v1alpha1.PhaseBound, claim.Status.Hosts.InForce, name)
		claim.Status.Phase = v1alpha1.PhaseBound
		assert.Equal(t, v1alpha1.PhaseBound, FollowFor(claim, s).Phase, "a change does not interrupt calls")
		claim.Status.SandboxName = "lost"
		assert.Equal(t, tt.want, FollowFor(claim, s).Phase, "in place of a lost Sandbox: %s", name)
	}
}
