package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// The verdict's map belongs to a cached Sandbox, and the response to a write is decoded into the claim's map.
func TestSetStatus_CopiesTheAddresses(t *testing.T) {
	cached, claim := map[string]string{"mcp": "10.0.0.1:8080"}, &v1alpha1.SandboxClaim{}
	SetStatus(claim, Verdict{Phase: v1alpha1.PhaseBound, Addresses: cached}, metav1.NowMicro())
	assert.Equal(t, cached, claim.Status.Addresses)
	claim.Status.Addresses["mcp"] = ""
	assert.Equal(t, "10.0.0.1:8080", cached["mcp"])
}
