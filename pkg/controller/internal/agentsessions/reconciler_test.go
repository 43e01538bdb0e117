package agentsessions

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/component-base/metrics/testutil"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/attest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/usage"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestLife_FromItsAdmissionUntilItsRecordGoes(t *testing.T) {
	w := newWorld(t)
	readySeconds.Reset()
	w.Before["create Sandbox"] = func(client.Object) { assert.Len(t, w.files(), 4, "its Secrets come first") }
	w.run()
	w.exit("a")
	assert.Equal(t, 10*time.Minute, w.expect("a", "Completed Finished"))
	assert.Equal(t, "Accepted TokenMinted SandboxCreated Running Completed", w.events())
	assert.Empty(t, w.files())
	assert.False(t, w.box("a").Suspends(), "its log can still be read")
	testutil.AssertHistogramTotalCount(t, "sandbox_omnia_session_ready_seconds", map[string]string{"tier": "standard", "mode": "Direct"}, 1)

	w.Now.Step(10 * time.Minute)
	w.host.ClearActions()
	w.expect("a", "Completed")
	assert.Empty(t, w.host.Actions())
	w.rest("a")
	w.Now.Step(w.expect("a", "Completed"))
	assert.NotNil(t, w.box("a").DeletionTimestamp, "it has no files to keep")
	w.expect("a", "Completed")
	w.change("a", func(box *v1alpha1.Sandbox) { box.Finalizers = nil })
	w.Settle(w.r, "a")
	assert.False(t, w.Read("a", &v1alpha1.AgentSession{}))
}

func TestAdmit_TellsOfViolationsAndOfTheQuota(t *testing.T) {
	w := newWorld(t, func(g *agentsession.Governance) { g.Agent.Spec.MaxConcurrentSessions = ptr.To[int32](1) })
	w.Create(&v1alpha1.SovereigntyPolicy{ObjectMeta: metav1.ObjectMeta{Name: "default"},
		Spec: v1alpha1.SovereigntyPolicySpec{Mode: v1alpha1.SovereigntyAudit, Images: []string{"other"}, Jurisdictions: []string{"EU"}}})
	w.Lags["SovereigntyPolicy default"] = nil
	w.admit("a")
	assert.Equal(t, "Accepted !SovereigntyViolation !SovereigntyViolation", w.events())
	w.admit("b")
	w.admit("c", func(s *v1alpha1.AgentSession) { s.Spec.Scopes = []string{"more"} })
	assert.Regexp(t, "!QuotaExceeded !ScopeEscalation$", w.events())
}

func TestAdmit_ManySessions_TakeSeveralReconciles_TheOldestFirst(t *testing.T) {
	w := newWorld(t)
	for i := range admitBatch + 1 {
		s := sessiontest.New(fmt.Sprint("s", i))
		s.Status.QueuedAt.Time = s.Status.QueuedAt.Add(-time.Duration(i) * time.Millisecond)
		w.Create(s)
	}

	_, result, err := w.Reconcile(reconcile.Func(w.r.admit), "coder")

	require.NoError(t, err)
	assert.Equal(t, setup.CachePoll, result.RequeueAfter)
	assert.True(t, agentsession.Waits(w.session("s0")))
	assert.Len(t, w.Recorded(), admitBatch)
	assert.False(t, agentsession.Waits(w.session("s1")))
	w.Settle(reconcile.Func(w.r.admit), "coder")
	assert.False(t, agentsession.Waits(w.session("s0")))
}

func TestToken_IsRenewed(t *testing.T) {
	w := newWorld(t)
	w.run()
	assert.Equal(t, 12*time.Minute, w.expect("a", "Running"))
	w.Now.Step(12 * time.Minute)
	w.brokerDown = true
	assert.Equal(t, 15*time.Second, w.expect("a", "Running"))
	assert.Equal(t, "the broker is down; the last token expires at 2026-01-02T03:19:05Z", agentsession.TokenReady(w.session("a")).Message)
	w.brokerDown = false
	lift := w.revoke(v1alpha1.RevocationBlock)
	w.expect("a", "Running")
	assert.Equal(t, "Blocked", agentsession.TokenReady(w.session("a")).Reason)
	assert.Equal(t, "bob1", w.files()["token"])
	lift()
	w.expect("a", "Running")
	assert.Equal(t, "bob2", w.files()["token"])
	w.key = "another"
	w.expect("a", "Running")
	assert.Equal(t, "bob3", w.files()["token"])
	w.Now.Step(48 * time.Minute)
	w.expect("a", "Completed Expired")
	assert.Regexp(t, "Running !Revoked TokenRefreshed TokenRefreshed Expired$", w.events())
	assert.Empty(t, w.files())
	assert.True(t, w.box("a").Suspends())
}

func TestSecrets_DeletedBeforeThePodStarts_AreWrittenAgain(t *testing.T) {
	w := newWorld(t)
	w.admit("a")
	w.expect("a", "Provisioning")
	require.NoError(t, w.DeleteSecrets(t.Context(), setuptest.Namespace, w.box("a").Name+"-omnia-input"))
	w.assess("a", lifecycle.Assess(lifecycle.Observed{Pod: lifecycle.PodObserved{Name: "pod"}}))
	w.expect("a", "Provisioning PodNotReady")
	assert.Equal(t, "fix it", w.files()["task"])
	w.assess("a", lifecycle.Assess(lifecycle.Observed{Obstacle: lifecycle.Rejected("no")}))
	w.expect("a", "Failed SandboxRejected")
	assert.Contains(t, w.events(), "!SandboxFailed")
}

func TestSecrets_OfAnEndedSession_AreDeletedOnce(t *testing.T) {
	w := newWorld(t)
	w.run()
	w.Now.Step(time.Hour)
	assert.False(t, secretsDeleted(w.session("a")))
	w.expect("a", "Completed Expired")
	assert.Empty(t, w.files())

	reworded := w.session("a")
	agentsession.SetNoToken(reworded, v1alpha1.ReasonWithdrawn, "any other words", w.Now.Now())
	assert.True(t, secretsDeleted(reworded))

	format4 := &v1alpha1.AgentSession{}
	agentsession.SetNoToken(format4, v1alpha1.ReasonWithdrawn, "the agent does not run", w.Now.Now())
	assert.False(t, secretsDeleted(format4))
	format4.Status.Conditions[0].Message = "the session has ended, and no Secret holds a token of it"
	assert.True(t, secretsDeleted(format4))
}

type arrange = func(*world, *v1alpha1.AgentSession)

// assertion names the Secret id. A token is its user's name, and "forged" is nobody's.
func assertion(user string, token ...string) arrange {
	return func(w *world, s *v1alpha1.AgentSession) {
		s.Spec.User, s.Spec.UserAssertionRef, s.Status.Principal = user, &v1alpha1.KeyReference{Name: "id", Key: "id"}, nil
		for _, token := range token {
			require.NoError(w, w.host.Tracker().Add(&corev1.Secret{ObjectMeta: named("id"), Data: map[string][]byte{"id": []byte(token)}}))
		}
		w.host.PrependReactor("create", "tokenreviews", func(clienttesting.Action) (bool, runtime.Object, error) {
			return true, &authenticationv1.TokenReview{Status: authenticationv1.TokenReviewStatus{Authenticated: token[0] != "forged", User: authenticationv1.UserInfo{Username: token[0]}}}, nil
		})
	}
}

func configMap(name, key, task string) arrange {
	return func(w *world, s *v1alpha1.AgentSession) {
		s.Spec.Input.ConfigMapRef = &v1alpha1.KeyReference{Name: "task", Key: "task"}
		require.NoError(w, w.host.Tracker().Add(&corev1.ConfigMap{ObjectMeta: named(name), BinaryData: map[string][]byte{key: []byte(task)}}))
	}
}

func TestStart_Obstacles(t *testing.T) {
	none := func(*world, *v1alpha1.AgentSession) {}
	for want, tt := range map[string]struct {
		arrange arrange
		by      []sessiontest.Change
	}{
		"Provisioning AssertionPending: Secret id does not exist": {arrange: assertion("")},
		"Provisioning AssertionPending: Secret id has no key":     {arrange: assertion("", "")},
		"Failed PrincipalUnverified: the cluster does not accept": {arrange: assertion("", "forged")},
		"Failed PrincipalUnverified: .* to eve, not to ann":       {arrange: assertion("ann", "eve")},
		"Provisioning InputPending: ConfigMap task does not":      {arrange: configMap("other", "task", "")},
		"Provisioning InputPending: ConfigMap task has no key":    {arrange: configMap("task", "other", "")},
		"Failed InputInvalid: .* text":                            {arrange: configMap("task", "task", "\xff")},
		"Failed InputInvalid: .* 64 KiB":                          {arrange: configMap("task", "task", strings.Repeat("a", 64<<10+1))},
		"Failed TaskTooLargeForClaim":                             {configMap("task", "task", strings.Repeat("a", 4<<10+1)), []sessiontest.Change{sessiontest.ClaimMode}},
		"Failed TemplateNotBootstrapCapable":                      {none, []sessiontest.Change{func(g *agentsession.Governance) { g.Tier.Spec.Mode = v1alpha1.ModeClaim }}},
		"Failed AttestationFailed: .* --attest-url":               {none, []sessiontest.Change{sessiontest.Attested}},
		"Failed ForkMismatch":                                     {arrange: func(_ *world, s *v1alpha1.AgentSession) { s.Spec.Fork = &v1alpha1.SessionFork{SessionName: "gone"} }},
		"Provisioning TokenPending: the broker is down":           {arrange: func(w *world, _ *v1alpha1.AgentSession) { w.brokerDown = true }},
		"Provisioning PodRefused":                                 {arrange: func(w *world, _ *v1alpha1.AgentSession) { w.Fails["create Sandbox"] = apierrors.NewBadRequest("no") }},
		"Failed NoWorkspaceStorage": {func(w *world, _ *v1alpha1.AgentSession) {
			w.Delete(setuptest.Volume().Name, setuptest.Volume())
		}, []sessiontest.Change{sessiontest.Workspace}},
		"Provisioning TokenPending: .* does not belong to this session": {arrange: func(w *world, s *v1alpha1.AgentSession) {
			require.NoError(w, w.host.Tracker().Add(&corev1.Secret{ObjectMeta: named(ownSandboxName(s) + "-omnia-token")}))
		}},
		"Failed Revoked": {arrange: func(w *world, s *v1alpha1.AgentSession) { // its user is known only now
			assertion("", "eve")(w, s)
			revocation := sessiontest.Revocation(v1alpha1.RevocationTerminate, w.Now.Now())
			revocation.Spec.Match.User = "eve"
			w.Create(revocation)
		}},
	} {
		t.Run(want, func(t *testing.T) {
			w := newWorld(t, tt.by...)
			w.admit("a", func(s *v1alpha1.AgentSession) { tt.arrange(w, s) })
			w.Now.Step(time.Minute)
			_, result, err := w.Reconcile(w.r, "a")
			require.NoError(t, err)
			s := w.session("a")
			assert.Regexp(t, want, fmt.Sprintf("%s %s: %s", s.Status.Phase, agentsession.Reason(s), v1alpha1.ReadyCondition(s.Status.Conditions).Message))
			assert.False(t, w.Read(ownSandboxName(s), &v1alpha1.Sandbox{}))
			assert.Equal(t, !s.Ended(), result.RequeueAfter == 15*time.Second)
		})
	}
}

func TestRevocation_SuspendOutlastsItself_AndTerminateGivesOneSecond(t *testing.T) {
	w := newWorld(t)
	w.run()
	lift := w.revoke(v1alpha1.RevocationSuspend)
	w.expect("a", "Suspended SuspendRequested: AgentRevocation suspend")
	w.suspend(false)
	w.expect("a", "Suspended SuspendRequested")
	lift()
	w.expect("a", "Suspended SuspendRequested: spec.suspend")
	w.r.brokerCalls = nil // all are taken
	w.revoke(v1alpha1.RevocationTerminate)
	w.expect("a", "Failed Revoked: .* a leak")
	assert.Equal(t, ptr.To[int64](1), w.box("a").Spec.TerminationGracePeriodSeconds)
	assert.Regexp(t, "Running !Revoked Suspending !Revoked$", w.events())
}

func TestRevocation_IsNotHeldOffByOtherWrites(t *testing.T) {
	w := newWorld(t)
	w.run()
	w.Fails["patch AgentSession"] = apierrors.NewBadRequest("a policy says no")
	w.Before["patch status AgentSession"] = func(client.Object) { w.suspend(false) }
	w.revoke(v1alpha1.RevocationSuspend)
	_, _, err := w.Reconcile(w.r, "a")
	require.NoError(t, err)
	assert.True(t, w.box("a").Suspends())
}

func TestSuspend_HidesNoPodThatWasLostDuringAnOutage(t *testing.T) {
	w := newWorld(t)
	w.run()
	w.change("a", func(box *v1alpha1.Sandbox) { box.Status.PodUID = "gone" })
	w.suspend(true)
	w.expect("a", "Completed Disrupted")
}

func TestFork_WaitsForItsSource_WhichWaitsForTheCopy(t *testing.T) {
	w := newWorld(t, sessiontest.Workspace)
	w.run()
	w.admit("b", func(s *v1alpha1.AgentSession) { s.Spec.Fork = &v1alpha1.SessionFork{SessionName: "a"} })
	w.suspend(true)
	w.expect("a", "Suspended")
	w.expect("b", "Provisioning WaitingForSnapshot")
	w.rest("a")
	assert.Len(t, w.r.ofSandbox(t.Context(), w.box("a")), 2)
	w.expect("b", "Provisioning Creating")
	assert.True(t, workspacerules.Files{Sandboxes: []*v1alpha1.Sandbox{w.box("b")}}.Needed().Has("sandboxes/"+w.box("a").Name))
	w.suspend(false)
	w.expect("a", "Suspended BeingForked")
	w.exit("b")
	w.ready("b")
	w.expect("b", "Completed")
	w.Now.Step(time.Minute)
	w.expect("a", "Suspended Resuming")
	assert.Contains(t, w.files()["session.json"], `"resumed":true`)
	w.ready("a")
	w.expect("a", "Running")
	assert.EqualValues(t, 60, w.session("a").Status.SuspendedSeconds)
	assert.Regexp(t, "Resumed$", w.events())
}

func TestClaimMode_TakesOneFreeSandbox_EvenIfTheLeaderDiesAfterIt(t *testing.T) {
	w := newWorld(t, sessiontest.ClaimMode)
	for _, name := range []string{"a-other-image", "b", "c"} {
		_, free := sessiontest.Started("x", sessiontest.ClaimMode)
		free.ObjectMeta, free.Spec.PoolName, free.Spec.ClaimRef, free.Spec.ShutdownTime, free.Status.Phase = named(name), "pool", nil, nil, v1alpha1.SandboxReady
		free.Spec.Class.Image += name[1:]
		w.Create(free)
	}
	w.admit("a")
	w.Fails["patch status AgentSession"] = assert.AnError
	_, _, err := w.Reconcile(w.r, "a")
	require.ErrorIs(t, err, assert.AnError)
	clear(w.Fails)
	w.expect("a", "Provisioning Bootstrapping")
	assert.Equal(t, "b", w.box("a").Name)
	assert.NotNil(t, w.box("a").Spec.ShutdownTime)
	assert.Equal(t, "Bootstrap", agentsession.TokenReady(w.session("a")).Reason)
	assert.Zero(t, w.minted)
	assert.Empty(t, w.host.Actions())
}

func TestRevocation_WhileThePodFetchesTheSession_ItsUsageIsDue(t *testing.T) {
	w := newWorld(t, sessiontest.ClaimMode)
	w.r.Sessions.Usage = usage.New(w.serve(), "")
	w.admit("a")
	w.expect("a", "Provisioning")
	w.ready("a")
	w.expect("a", "Provisioning Bootstrapping")
	w.revoke(v1alpha1.RevocationTerminate)
	w.Before["patch status AgentSession"] = func(client.Object) {
		clear(w.Before)
		box := w.box("a")
		setuptest.Update(w.World, "a", &v1alpha1.AgentSession{}, func(s *v1alpha1.AgentSession) {
			agentsession.SetBootstrap(s, box.Status.PodName, "uid", agentsession.Facts{Sandbox: box, Now: w.Now.Now()})
		})
	}
	_, _, err := w.Reconcile(w.r, "a")
	require.NoError(t, err)
	w.expect("a", "Failed Revoked")
	assert.Equal(t, v1alpha1.UsagePending, w.session("a").Status.Outcome.UsageReport)
}

func TestAttestation(t *testing.T) {
	w := newWorld(t, sessiontest.Attested)
	w.r.Sessions.Attest, w.r.Sessions.AttestPodURL = attest.New(w.serve(), ""), sessiontest.Setting().AttestURL
	w.admit("a")
	w.expect("a", "Provisioning TokenPending")
	w.answer("POST /v1/releases", `{"id":"r"}`)
	w.answer("GET /v1/releases/r", `{"state":"Pending"}`)
	w.expect("a", "Provisioning Creating")
	w.ready("a")
	w.expect("a", "Provisioning AttestationGated")
	assert.Regexp(t, `"release":"r","nonce":".{44}"`, w.files()["release.json"])
	assert.NotContains(t, w.files(), "token")
	w.answer("GET /v1/releases/r", `{"state":"Released"}`)
	w.expect("a", "Running")
	lift := w.revoke(v1alpha1.RevocationBlock)
	assert.Equal(t, 15*time.Second, w.expect("a", "Running"), "the release could not be withdrawn")
	w.answer("DELETE /v1/releases/r", "")
	w.expect("a", "Running")
	assert.Nil(t, w.session("a").Status.Release)
	lift()
	w.answer("GET /v1/releases/r", `{"state":"Refused","message":"debug mode"}`)
	w.expect("a", "Failed AttestationFailed: .*debug mode")
	assert.Zero(t, w.minted)
}

func TestAttestation_IsRefused(t *testing.T) {
	for name, tt := range map[string]struct {
		state, want string
		exits       bool
	}{
		"at the start":      {"Pending", "Failed AttestationFailed: .*debug mode", false},
		"at a renewal":      {"Released", "Failed AttestationFailed: .*debug mode", false},
		"after its success": {"Released", "Completed Finished", true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, sessiontest.Attested, func(g *agentsession.Governance) {
				g.Agent.Spec.Bootstrap, g.Agent.Spec.Command = v1alpha1.BootstrapWrapper, []string{"agent"}
			})
			w.r.Sessions.Attest, w.r.Sessions.AttestPodURL = attest.New(w.serve(), ""), sessiontest.Setting().AttestURL
			w.answer("POST /v1/releases", `{"id":"r"}`)
			w.answer("GET /v1/releases/r", `{"state":"`+tt.state+`"}`)
			w.admit("a")
			w.expect("a", "Provisioning")
			w.ready("a")
			assert.Equal(t, tt.state == "Released", w.expect("a", "") == renewalPoll)
			if tt.state == "Released" {
				w.expect("a", "Running")
			}
			if tt.exits {
				w.exit("a")
			}
			w.answer("GET /v1/releases/r", `{"state":"Refused","message":"debug mode"}`)
			w.expect("a", tt.want)
			assert.Equal(t, tt.state == "Released", w.session("a").Status.ReadyAt != nil, "a wrapper starts no agent without a token")
		})
	}
}

func TestUsage(t *testing.T) {
	for name, tt := range map[string]struct {
		then func(*world)
		lost bool
	}{
		"taken at last": {func(w *world) { w.answer("POST /", ""); w.Now.Step(2 * time.Hour) }, false},
		"never taken":   {func(w *world) { w.Now.Step(time.Hour) }, true},
		"its namespace ends": {func(w *world) {
			ending := setup.Namespace()
			ending.DeletionTimestamp = &metav1.Time{Time: w.Now.Now()}
			w.Lags["Namespace "+setuptest.Namespace] = ending
			w.Now.Step(2 * time.Minute)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.r.Sessions.Usage = usage.New(w.serve(), "")
			w.run()
			w.Now.Step(time.Minute)
			w.Delete("a", &v1alpha1.AgentSession{})
			w.expect("a", "Running Deleted")
			w.EndSandbox(w.box("a").Name)
			assert.Equal(t, 30*time.Second, w.expect("a", "Running Deleted"))
			tt.then(w)
			w.Settle(w.r, "a")
			assert.False(t, w.Read("a", &v1alpha1.AgentSession{}))
			assert.Equal(t, tt.lost, strings.Contains(w.events(), "!UsageReportFailed"))
			require.Len(t, slices.Compact(w.heard), 1, "each try is the same")
			assert.Contains(t, w.heard[0], `uid-of-a {"namespace":"agents","session":"a","agent":"coder","user":"bob","tier":"standard",`+
				`"readyAt":"2026-01-02T03:04:05Z","finishedAt":"2026-01-02T03:05:05Z"`)
		})
	}
}
