package integration

import (
	"context"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const coder = "coder"

// usageReceiver is a ledger that also counts the reports that it refuses, or has already.
type usageReceiver struct {
	*doubles.Ledger
	mu    sync.Mutex
	calls map[string]int // by Idempotency-Key
}

func (u *usageReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.calls[r.Header.Get("Idempotency-Key")]++
	u.Ledger.ServeHTTP(w, r)
}

func (u *usageReceiver) callsFor(s *v1alpha1.AgentSession) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.calls[string(s.UID)]
}

// newSessionWorld has the Agent coder on fake nodes. Its tier has the namespace's name.
func newSessionWorld(t *testing.T, tier ...func(*v1alpha1.TrustTierSpec)) *world {
	w := &world{Cluster: shared.cluster, servers: shared.servers, t: t, namespace: shared.cluster.Namespace(t)}
	w.CreateUntilEnd(t, framework.MakeTier(w.namespace, append(tier, framework.FakeTier)...))
	w.Create(t, framework.MakeAgent(coder, w.namespace, w.namespace, framework.Bootstraps))
	return w
}

// session creates a session of coder, and waits until it is as wanted.
func (w *world) session(name string, wanted func(*v1alpha1.AgentSession) bool, changes ...func(*v1alpha1.AgentSessionSpec)) *v1alpha1.AgentSession {
	w.t.Helper()
	w.Create(w.t, framework.MakeSession(name, w.namespace, coder, changes...))
	return w.Session(w.t, w.namespace, name, wanted)
}

func (w *world) exit(s *v1alpha1.AgentSession, code int32) *v1alpha1.SessionOutcome {
	w.t.Helper()
	require.NoError(w.t, w.Exit(w.t.Context(), w.SessionPod(w.t, s), code))
	return w.Session(w.t, w.namespace, s.Name, framework.Ended).Status.Outcome
}

func (w *world) asPod(pod *corev1.Pod) *framework.PodCaller {
	caller, err := w.AsPod(w.t.Context(), pod)
	require.NoError(w.t, err)
	return caller
}

func TestSession_UsageReceiverFailsAtFirst_EachIsRecordedOnce(t *testing.T) {
	w := newSessionWorld(t)
	exited, deleted := w.session("exited", framework.Running), w.session("deleted", framework.Running)
	refused := w.session("refused", framework.Ended, func(s *v1alpha1.AgentSessionSpec) { s.Scopes = []string{"more"} })
	shared.usage.FailFirst(math.MaxInt)
	defer shared.usage.FailFirst(0)
	assert.Equal(t, v1alpha1.UsagePending, w.exit(exited, 0).UsageReport)
	require.NoError(t, w.Client.Delete(t.Context(), deleted))
	// From then on nothing changes, so only a timer leads to another attempt.
	w.Gone(t, &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: deleted.Status.SandboxName}})
	require.Eventually(t, func() bool { return min(shared.usage.callsFor(exited), shared.usage.callsFor(deleted)) > 0 }, framework.Shortly, 10*time.Millisecond)
	assert.Equal(t, v1alpha1.ResultCancelled, w.Session(t, w.namespace, deleted.Name, framework.Ended).Status.Outcome.Result, "its record waits for the report")
	shared.usage.FailFirst(0)

	t.Parallel() // Other tests run during the half minute until the next attempt.
	exited = w.Session(t, w.namespace, exited.Name, func(s *v1alpha1.AgentSession) bool { return s.Status.Outcome.UsageReport == v1alpha1.UsageRecorded })
	w.Gone(t, deleted)
	records := slices.DeleteFunc(shared.usage.Records(), func(r doubles.Record) bool { return r.Namespace != w.namespace })
	require.Len(t, records, 2)
	slices.SortFunc(records, func(a, b doubles.Record) int { return strings.Compare(a.Session, b.Session) })
	for i, s := range []*v1alpha1.AgentSession{deleted, exited} {
		r := records[i]
		assert.Equal(t, []string{string(s.UID), s.Name, coder, s.User(), w.namespace}, []string{r.Key, r.Session, r.Agent, r.User, r.Tier})
		assert.WithinDuration(t, s.Status.ReadyAt.Time, r.ReadyAt, time.Microsecond)
		assert.False(t, r.FinishedAt.Before(r.ReadyAt))
	}
	assert.Zero(t, shared.usage.callsFor(refused), "it never ran")
}

// It takes the right away in the whole cluster, so no other test may run beside it.
func TestSession_ServerMayNotWriteSecrets_WaitsAndSaysWhatToBind(t *testing.T) {
	w := newSessionWorld(t)
	t.Cleanup(func() { assert.NoError(t, w.Apply(context.Background(), "manifests/components/agent-sessions")) })
	binding := framework.AllowSessions(w.namespace)
	w.kubectl(t, "delete", "clusterrolebinding", binding.RoleRef.Name)
	server := w.clientOf(framework.SystemNamespace, framework.ServerName)
	framework.Eventually(t, framework.Shortly, "the right is gone", func(ctx context.Context) (metav1.StatusReason, error) {
		return apierrors.ReasonForError(server.Get(ctx, client.ObjectKey{Namespace: w.namespace, Name: "any"}, &corev1.Secret{})), nil
	}, func(reason metav1.StatusReason) bool { return reason == metav1.StatusReasonForbidden })

	s := w.session("s", framework.HasReason(v1alpha1.ReasonTokenPending))
	assert.Contains(t, v1alpha1.ReadyCondition(s.Status.Conditions).Message, "bind ClusterRole omnia-sandboxes:sessions there")
	assert.Empty(t, w.kubectl(t, "get", "sbx,pods", "--output=name"))
	givenUp := w.session("given-up", framework.HasReason(v1alpha1.ReasonTokenPending))
	require.NoError(t, w.Client.Delete(t.Context(), givenUp))
	w.Gone(t, givenUp)
	w.Create(t, binding)
	w.Session(t, w.namespace, s.Name, framework.Running)
}

func TestSession_AppliedTogetherInAnyOrder_Runs(t *testing.T) {
	t.Parallel()
	c, namespace := shared.cluster, shared.cluster.Namespace(t)
	for order, first := range map[string]string{
		"sat": v1alpha1.ReasonWaitingForAgent, "sta": v1alpha1.ReasonWaitingForAgent, "tsa": v1alpha1.ReasonWaitingForAgent,
		"ast": v1alpha1.ReasonWaitingForTier, "ats": v1alpha1.ReasonCreating, "tas": v1alpha1.ReasonCreating,
	} {
		session, tier := framework.MakeSession(order, namespace, order), framework.MakeTier(namespace+order, framework.FakeTier)
		for _, kind := range order {
			c.CreateUntilEnd(t, map[rune]framework.Object{'s': session, 'a': framework.MakeAgent(order, namespace, tier.Name), 't': tier}[kind])
		}
		assert.Equal(t, first, v1alpha1.ReadyCondition(session.Status.Conditions).Reason, order)
		c.Session(t, namespace, order, framework.Running)
	}
}

// reasonsTold waits until a session has so many Events, and gives their reasons as kubectl orders them.
func (w *world) reasonsTold(t *testing.T, session string, many int) []string {
	t.Helper()
	return framework.Eventually(t, framework.Shortly, "all Events are there", func(ctx context.Context) (reasons []string, err error) {
		table, err := w.Kubectl(ctx, "--namespace", w.namespace, "events", "--for=agentsession/"+session, "--no-headers")
		for line := range strings.Lines(table) {
			reasons = append(reasons, strings.Fields(line)[2])
		}
		return reasons, err
	}, func(reasons []string) bool { return len(reasons) >= many })
}

func TestSession_Events_TellItsLifeInOrder(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t)
	w.exit(w.session("s", framework.Running), 0)
	want := []string{"Accepted", "TokenMinted", "SandboxCreated", "Running", "Completed"}
	assert.Equal(t, want, w.reasonsTold(t, "s", len(want)))
	assert.Regexp(t, `NAME +AGENT +USER +PHASE +OUTCOME +READY-IN +AGE\ns +coder +\S+ +Completed +Succeeded +[\d.]+s `, w.kubectl(t, "get", "ags"))
}

func TestSession_NamespaceIsDeleted_ItEndsAndUsageIsRecorded(t *testing.T) {
	w := newSessionWorld(t)
	running, suspended := w.session("running", framework.Running), w.session("suspended", framework.Running)
	require.NoError(t, w.SetSuspend(t.Context(), w.namespace, suspended.Name, true))
	w.exit(w.session("ended", framework.Running), 1)
	w.session("pending", framework.HasReason(v1alpha1.ReasonSuspendRequested), func(s *v1alpha1.AgentSessionSpec) { s.Suspend = true })
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: w.namespace}}
	require.NoError(t, w.Client.Delete(t.Context(), namespace))
	t.Parallel() // Other tests run while Kubernetes empties it.
	w.Gone(t, namespace)
	assert.NotZero(t, shared.usage.callsFor(running))
	assert.NotZero(t, shared.usage.callsFor(suspended))
}

func TestSession_TwoPodsRaceForIt_OnlyItsOwnGetsIt(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t, framework.ClaimMode)
	w.Create(t, framework.MakeAgentPool(w.namespace, coder, 1))
	free := w.FreeSandboxes(t, w.namespace, 1)[0]
	s := w.session("s", framework.HasReason(v1alpha1.ReasonBootstrapping), func(s *v1alpha1.AgentSessionSpec) { s.Input.Task = "fix it" })
	assert.Equal(t, free.Name, s.Status.SandboxName)
	own := w.SessionPod(t, s)
	twin := &corev1.Pod{Spec: own.Spec, ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: free.Name + "-9", Labels: own.Labels, OwnerReferences: own.OwnerReferences}}
	w.Create(t, twin)

	var answers [2]string
	var racing sync.WaitGroup
	for i, caller := range []*framework.PodCaller{w.asPod(twin), w.asPod(own)} {
		racing.Go(func() { answers[i] = caller.Bootstrap(t.Context(), w.servers.List[i]) })
	}
	racing.Wait()
	assert.Regexp(t, "^409 .*already_bootstrapped", answers[0])
	assert.Regexp(t, `^200 .*"task":"fix it".*"token":"ey`, answers[1])
	status := w.Session(t, w.namespace, s.Name, framework.Running).Status
	assert.Equal(t, own.UID, status.Bootstrap.PodUID)
	assert.Equal(t, status.Bootstrap.BootstrappedAt, *status.ReadyAt)
	assert.Equal(t, []string{"Accepted", "SandboxCreated", "Running"}, w.reasonsTold(t, s.Name, 3), "the leader tells what the pod endpoint has written")
	assert.Regexp(t, "^200 ", w.asPod(own).Bootstrap(t.Context(), w.servers.List[0]), "the same pod may ask again")
	assert.Empty(t, w.kubectl(t, "get", "secrets", "--output=name"))
}

func TestSession_PodFromBeforeASuspension_IsRefused(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t, framework.ClaimMode)
	ctx, server := t.Context(), w.servers.List[0]
	s := w.session("s", framework.HasReason(v1alpha1.ReasonBootstrapping))
	pod := w.SessionPod(t, s)
	earlier := w.asPod(pod)
	require.Regexp(t, `^200 .*"resumed":false`, earlier.Bootstrap(ctx, server))
	w.Session(t, w.namespace, s.Name, framework.Running)
	// The server remembers the pod's token for some seconds. Later it is 401, because the pod has gone.
	const refused = "^(401|409|410) "

	require.NoError(t, w.SetSuspend(ctx, w.namespace, s.Name, true))
	w.Gone(t, pod)
	assert.Regexp(t, refused, earlier.Bootstrap(ctx, server))
	require.NoError(t, w.SetSuspend(ctx, w.namespace, s.Name, false))
	later := w.asPod(w.SessionPod(t, s))
	assert.Regexp(t, refused, earlier.Bootstrap(ctx, server))
	assert.Regexp(t, `^200 .*"resumed":true`, later.Bootstrap(ctx, server))
	assert.Regexp(t, refused, earlier.Post(ctx, server, agentapi.ResultPath, `{"result":"Failed"}`))
	assert.Nil(t, w.Session(t, w.namespace, s.Name, framework.Running).Status.Reported)
}
