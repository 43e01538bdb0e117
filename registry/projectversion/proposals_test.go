package projectversion

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore/recordtest"
)

type options = sandbox.PromotionOptions

// proposes ends a sync as a proposal in this state.
func (r *replica) proposes(state sandbox.ProposalState) string {
	r.t.Helper()
	name := r.starts(r.sync(), "x", asked{}).Name
	require.NoError(r.t, recordtest.Change(recordstore.ByServer(r.admin(), r.versions.REST), r.versions.REST, name,
		func(v *sandbox.ProjectVersion) {
			v.Status.ProposedIn, v.Status.Proposal = name, &sandbox.ProposalStatus{State: state, Series: name,
				ClosedBy: "x-9"}
		}))
	return r.ends(name, sandbox.PromotionCompleted, 1)
}

func TestDecision_NeedsAPendingProposalAndItsOwnFields(t *testing.T) {
	r := alone(t)
	v, pending := r.versions, r.proposes("Pending")
	approval := options{Expect: "abc", Paths: []string{"a"}, Exclude: []string{"/b"}}
	for says, tt := range map[string]struct {
		action *PromoteREST
		how    options
	}{
		"spec.expect: Required value":                     {v.Approve(), options{}},
		"spec.reason: Required value":                     {v.Reject(), options{Reason: " "}},
		"spec.reason: Too long":                           {v.Reject(), options{Reason: strings.Repeat("a", 5000)}},
		"spec.paths: Forbidden: does not apply to reject": {v.Reject(), options{Reason: "no", Paths: []string{"a"}}},
		"spec.paths[0]: Invalid value":                    {v.Review(), options{Paths: []string{"../a"}}},
		"at most 1,000 paths":                             {v.Review(), options{Paths: make([]string, 1001)}},
		"spec.preview: Forbidden":                         {v.Approve(), options{Preview: true}},
		"spec.conflicts: Unsupported value":               {v.Approve(), options{Expect: "abc", Conflicts: sandbox.ConflictsOverwrite}},
	} {
		_, err := call(r.admin(), tt.action, pending, asked{PromotionOptions: tt.how}, 0)
		recordtest.RequireRefused(t, err, 422, "Invalid", says)
	}
	for says, name := range map[string]string{
		"was superseded by x-9": r.proposes("Superseded"),
		"has expired":           r.proposes("Expired"),
		"is being deleted":      r.deletes(r.proposes("Pending")),
		"is not a proposal":     r.ends(r.starts(r.sync(), "x", asked{}).Name, sandbox.PromotionCompleted, 1),
	} {
		_, err := call(r.admin(), v.Approve(), name, asked{PromotionOptions: approval}, 0)
		recordtest.RequireRefused(t, err, 409, "NotPending", says)
	}
	_, err := call(r.admin(), v.Undo(), pending, asked{}, 0)
	recordtest.RequireRefused(t, err, 409, "NotUndoable", "")
	_, err = call(r.admin(), v.Retry(), pending, asked{}, 0)
	recordtest.RequireRefused(t, err, 409, "NotRetriable", "")

	assert.True(t, r.starts(v.Review(), pending, asked{}).Spec.Preview, "a review never approves")
	approved := r.starts(v.Approve(), pending, asked{PromotionOptions: approval}).Spec
	assert.Equal(t, []any{pending, "system:apiserver", approval.Paths, approval.Exclude},
		[]any{approved.Of.Name, approved.Caller, approved.Paths, approved.Exclude})
}

func TestDecision_TheQueueIsFullOfAnAgentsSyncs_IsStillAccepted(t *testing.T) {
	r := alone(t)
	pending := r.proposes("Pending")
	for range maxInLine {
		r.starts(r.sync(), "x", asked{})
	}
	_, err := call(r.admin(), r.sync(), "x", asked{}, 0)
	recordtest.RequireRefused(t, err, 429, "MaxPromotions", "")
	assert.EqualValues(t, v1alpha1.CauseRejection,
		r.starts(r.versions.Reject(), pending, asked{PromotionOptions: options{Reason: "no"}}).Spec.Cause)
}

func TestUndoAndPush_OfAPathThatRequiresApproval_NeedThatRight(t *testing.T) {
	r := alone(t)
	placed := r.ends(r.starts(r.sync(), "projects/x/inner", asked{}).Name, sandbox.PromotionCompleted, 1)
	r.projects = workspacerules.Projects{
		{Spec: v1alpha1.SandboxProjectSpec{Path: "projects/x", RequireApproval: true}},
		{ObjectMeta: metav1.ObjectMeta{Name: "around"}, Spec: v1alpha1.SandboxProjectSpec{Path: "projects"}},
	}
	r.versions.VolumeFacts = func(context.Context) (facts workspacerules.StorageFacts, _ error) {
		facts.Claim = &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "bound"}}
		return facts, nil
	}
	for source, action := range map[string]*PromoteREST{placed: r.versions.Undo(), "around": r.versions.Push()} {
		r.versions.Authorizer = mayCreate(action.subresource)
		_, err := call(r.admin(), action, source, asked{}, 0)
		recordtest.RequireRefused(t, err, 403, "Forbidden", "needs the verb create on projectversions/approve")
		r.versions.Authorizer = mayCreate("approve")
		assert.True(t, r.starts(action, source, asked{}).Spec.Approved)
	}
	assert.True(t, r.starts(r.versions.Pull(), "around", asked{}).Spec.Preview)
}

func TestOutcome_OfAnotherRuntime_DoesNotExist(t *testing.T) {
	r := alone(t)
	name, refusal := r.proposes("Pending"), error(nil)
	outcome := r.versions.Outcome(func(context.Context, string) error { return refusal })
	body := &sandbox.SandboxSync{}
	_, err := outcome.Create(r.admin(), name, body, nil, nil)
	require.NoError(t, err)
	assert.EqualValues(t, "Pending", body.Status.Proposal.State)
	assert.Positive(t, body.Status.RetryAfterSeconds)

	refusal = apierrors.NewForbidden(sandbox.Resource("agentruntimes"), "agent", errors.New("no"))
	for _, name := range []string{name, "unknown"} {
		_, err = outcome.Create(r.admin(), name, &sandbox.SandboxSync{}, nil, nil)
		recordtest.RequireRefused(t, err, 404, "NotFound", name)
	}
}
