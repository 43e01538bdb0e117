package client

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestPropose_AnswerLost_IsRepeatedForTheSameSandbox(t *testing.T) {
	proposed := versionIn("Completed")
	proposed.ProposedIn = "v2"
	server := promotions(t, io.EOF, proposed)
	status, err := server.client().sandbox(spec, bound.status).Propose(t.Context(), v1alpha1.PromotionOptions{})
	require.NoError(t, err)
	assert.Equal(t, "v2", status.ProposedIn)
	const call = "sandboxclaims/a/propose uid=u version= wait=0"
	assert.Equal(t, []string{call, call}, server.calls)
}

func TestAwaitDecision(t *testing.T) {
	pending, rejected := versionIn("Completed"), versionIn("Completed")
	pending.Proposal = &v1alpha1.ProposalStatus{State: v1alpha1.ProposalPending, Series: "v0"}
	rejected.Proposal, rejected.RetryAfterSeconds = &v1alpha1.ProposalStatus{State: v1alpha1.ProposalRejected}, 0
	outcomes := func(answers ...any) *script {
		return &script{answers: answers, describe: func(r *http.Request) string {
			_, path, _ := strings.Cut(r.URL.Path, "/projectversions/")
			return path
		}}
	}
	t.Run("follows the series through a lost answer", func(t *testing.T) {
		server := outcomes(pending, io.EOF, rejected)
		status, err := server.client().AwaitDecision(t.Context(), "v1")
		require.NoError(t, err)
		assert.Equal(t, rejected, status)
		assert.Equal(t, []string{"v1/outcome", "v0/outcome", "v0/outcome"}, server.calls)
	})
	t.Run("a refusal is final", func(t *testing.T) {
		_, err := outcomes(refusedAs("NoTargetPath"), rejected).client().AwaitDecision(t.Context(), "v1")
		require.EqualError(t, err, "refused as NoTargetPath")
	})
}
