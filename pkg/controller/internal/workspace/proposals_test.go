package workspace

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const proposed = v1alpha1.ReasonProposed

func (w *world) requireApproval() *world {
	w.Create(&v1alpha1.SandboxProject{
		ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "rule"},
		Spec:       v1alpha1.SandboxProjectSpec{Path: project, RequireApproval: true},
	})
	return w
}

// proposes returns the name of a new proposal of claim a.
func (w *world) proposes(options ...option) string {
	w.Helper()
	name := w.sync(options...)
	require.Equal(w, name, w.ends(name, proposed).ProposedIn)
	return name
}

// decides requests a decision in the name of ann.
func (w *world) decides(proposal string, cause v1alpha1.PromotionCause, paths ...string) string {
	return w.sync(w.following(proposal, cause), func(spec *v1alpha1.ProjectVersionSpec) {
		spec.Directory, spec.Caller = "", "ann"
		spec.PromotionOptions = v1alpha1.PromotionOptions{Expect: w.version(proposal).Status.Digest, Paths: paths,
			Reason: "because"}
		if cause == v1alpha1.CauseRejection {
			spec.Expect = ""
		}
	})
}

func (w *world) proposal(name string) *v1alpha1.ProposalStatus {
	w.Helper()
	return w.version(name).Status.Proposal
}

func TestProposal_OutlivesItsSandbox_AndIsPartlyApprovedAndUndone(t *testing.T) {
	w, final, pod := endedWorld(t)
	w.requireApproval() // after the claim and its Final version were created
	w.r.noteRemoved(lastState(pod, corev1.PodFailed,
		corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}))
	w.EndSandbox("a")
	w.ends(final, proposed)
	w.goes("a", &v1alpha1.Sandbox{})
	require.NoDirExists(t, w.path("sandboxes/a"))
	require.Equal(t, original, w.tree(project))
	assert.Empty(t, w.claim().LastSyncedVersion)
	assert.Contains(t, w.events, "Normal ProposalWaiting")
	assert.Equal(t, 1, w.gauge(proposalsDesc, setuptest.Namespace, project, "false"))

	approval := w.decides(final, v1alpha1.CauseApproval, "main.go", "obsolete")
	w.ends(approval, promoted)
	assert.Equal(t, tree{"main.go": "newer"}, w.tree(project))
	got := w.proposal(final)
	assert.Equal(t, []any{v1alpha1.ProposalPartlyApproved, "ann", "because", approval, []string{"added"}},
		[]any{got.State, got.DecidedBy, got.Reason, got.ClosedBy, got.LeftOut})
	assert.Contains(t, w.events, `Normal ProposalDecided PartlyApproved by "ann"`)

	w.ends(w.sync(w.following(approval, v1alpha1.CauseUndo)), v1alpha1.ReasonApprovalRequired)
	assert.Equal(t, tree{"main.go": "newer"}, w.tree(project))
	w.ends(w.sync(w.following(approval, v1alpha1.CauseUndo),
		func(spec *v1alpha1.ProjectVersionSpec) { spec.Approved = true }), promoted)
	assert.Equal(t, original, w.tree(project))
	assert.Zero(t, w.gauge(proposalsDesc, setuptest.Namespace, project, "false"))
}

func TestProposal_IsSupersededOnlyByOtherChanges_AndItsOutcomeFollows(t *testing.T) {
	w := editedWorld(t).requireApproval()
	first := w.proposes()
	repeated := w.sync(beforeEnd)
	assert.Equal(t, first, w.ends(repeated, proposed).ProposedIn)
	assert.Equal(t, first, workspacerules.Outcome(repeated, w.Versions()).Name)

	var latest string
	for _, text := range []string{"1", "2", "3", "4"} {
		w.write("sandboxes/a", tree{"more": text})
		latest = w.proposes()
	}
	w.goes(first, &v1alpha1.ProjectVersion{})
	assert.Equal(t, latest, workspacerules.Outcome(first, w.Versions()).Name)
	assert.Equal(t, 1, w.gauge(proposalsDesc, setuptest.Namespace, project, "false"))

	w.ends(w.decides(latest, v1alpha1.CauseRejection), v1alpha1.ReasonRejected)
	assert.Equal(t, v1alpha1.ProposalRejected, workspacerules.Outcome(first, w.Versions()).Status.Proposal.State)
	assert.Empty(t, w.ends(w.sync(beforeEnd), promoted).ProposedIn, "what was rejected is not proposed again")
	assert.Equal(t, original, w.tree(project))
}

func TestDecision_OvertakenInTheQueue_IsRefused(t *testing.T) {
	w := editedWorld(t).requireApproval()
	first := w.proposes()
	w.write("sandboxes/a", tree{"unseen": "x"})
	second, late := w.sync(), w.decides(first, v1alpha1.CauseApproval)
	assert.Contains(t, w.ends(late, v1alpha1.ReasonProposalClosed).Message, "was superseded by "+second)

	rejection, approval := w.decides(second, v1alpha1.CauseRejection), w.decides(second, v1alpha1.CauseApproval)
	assert.Contains(t, w.ends(approval, v1alpha1.ReasonProposalClosed).Message, "is already Rejected, by ann")
	assert.Equal(t, rejection, w.proposal(second).ClosedBy)
	assert.Equal(t, original, w.tree(project))
}

func TestApproval_TheLeaderDiesBetweenItsWrites_ItStillCompletes(t *testing.T) {
	w := editedWorld(t).requireApproval()
	proposal := w.proposes()
	approval := w.decides(proposal, v1alpha1.CauseApproval)
	w.until(func() bool { return len(w.ran) == 2 })
	setuptest.Update(w.World, proposal, &v1alpha1.ProjectVersion{}, func(v *v1alpha1.ProjectVersion) {
		v.Status.Proposal.State, v.Status.Proposal.ClosedBy = v1alpha1.ProposalApproved, approval
	})
	require.NoError(t, w.Host.Delete(t.Context(), w.pod(promotePod)))
	w.newLeader()
	w.ends(approval, promoted)
	assert.Equal(t, edited, w.tree(project))
}

func TestDecision_Interrupted_IsNotOvertakenByTheFinalVersion(t *testing.T) {
	w, final, pod := endedWorld(t)
	approval := w.decides(w.requireApproval().proposes(), v1alpha1.CauseApproval, "main.go")
	w.node = killing
	w.until(func() bool { return w.version(approval).Status.Reason == v1alpha1.ReasonInterrupted })
	w.node = w.healthy
	w.r.noteRemoved(lastState(pod, corev1.PodFailed,
		corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}))
	w.EndSandbox("a")
	assert.Empty(t, w.ends(final, promoted).ProposedIn)
	assert.Equal(t, promoted, w.version(approval).Status.Reason)
}

func TestProposal_IsNeverDroppedWithoutTheFullNotice(t *testing.T) {
	w := editedWorld(t).requireApproval()
	proposal := w.proposes()
	for range 5 { // more than the versions that are kept
		w.ends(w.sync(), proposed)
	}
	after := func(d time.Duration) *v1alpha1.ProposalStatus {
		w.Now.Step(d)
		w.runFor(2 * time.Minute)
		return w.proposal(proposal)
	}
	assert.Nil(t, after(26*24*time.Hour).WarnedAt)
	require.NotNil(t, after(100*24*time.Hour).WarnedAt, "the server was down when the warning and the expiry were due")
	assert.Contains(t, w.events, "Warning ProposalExpiring")
	assert.Equal(t, 1, w.gauge(proposalsDesc, setuptest.Namespace, project, "true"))
	assert.Equal(t, v1alpha1.ProposalPending, after(71*time.Hour).State)
	assert.Equal(t, v1alpha1.ProposalExpired, after(time.Hour).State)
	assert.Contains(t, w.events, "Warning ProposalExpired")
	w.ends(w.decides(proposal, v1alpha1.CauseApproval), v1alpha1.ReasonProposalClosed)
	w.proposes()
}

func TestProposal_CannotBeStoredAtTheEnd_TheWorkStaysUntilItIs(t *testing.T) {
	w := editedWorld(t).requireApproval()
	w.node = w.answering(task.Answer{Reason: task.ReasonVolumeFull})
	failed := w.sync(beforeEnd)
	w.ends(failed, v1alpha1.ReasonVolumeFull)
	w.node = w.healthy
	w.EndSandbox("a")
	w.Now.Step(100 * 24 * time.Hour)
	w.runFor(5 * time.Minute)
	require.Equal(t, edited, w.tree("sandboxes/a"))

	w.proposes(w.following(failed, v1alpha1.CauseRetry))
	w.goes("a", &v1alpha1.Sandbox{})
	assert.Equal(t, original, w.tree(project))
}
