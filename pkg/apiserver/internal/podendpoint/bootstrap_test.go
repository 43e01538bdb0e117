package podendpoint

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	ownfake "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// agentWorld has a session in claim mode, whose pod is the caller. It is also the broker.
type agentWorld struct {
	broker.Broker
	session     *v1alpha1.AgentSession
	box         *v1alpha1.Sandbox
	pod         caller
	revocations []v1alpha1.AgentRevocation
	down        error
	query       string
	storeSince  time.Time
}

func (w *agentWorld) Mint(context.Context, agentapi.Grant) (broker.Minted, error) {
	return broker.Minted{Token: agentapi.Token{Token: "minted"}}, w.down
}

func newAgentWorld(t *testing.T, change func(*agentWorld)) (*agentWorld, *Endpoint) {
	w := &agentWorld{}
	w.session, w.box = sessiontest.Started("a", sessiontest.ClaimMode)
	w.box.Status.Phase, w.box.Status.PodName = v1alpha1.SandboxReady, "pod"
	w.box.Status.PodUID, w.pod = "uid", caller{namespace: w.box.Namespace, name: "pod", uid: "uid", sandbox: w.box.Name}
	change(w)
	own := ownfake.NewSimpleClientset(w.session)
	require.NoError(t, own.Tracker().Create(v1alpha1.SchemeGroupVersion.WithResource("sandboxes"), w.box, w.box.Namespace))
	return w, New(Config{Own: own, Sessions: setup.Sessions{Broker: w}, Clock: clocktesting.NewFakeClock(sessiontest.Began), StoreSince: w.storeSince,
		Revocations: func(context.Context) ([]v1alpha1.AgentRevocation, error) { return w.revocations, nil }})
}

func blocked(w *agentWorld) {
	w.revocations = append(w.revocations, *sessiontest.Revocation(v1alpha1.RevocationBlock, sessiontest.Began))
}
func ended(w *agentWorld) { w.session.Status.Outcome = &v1alpha1.SessionOutcome{} }

func TestBootstrap(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*agentWorld)
		want   string
	}{
		"its pod": {func(*agentWorld) {}, `200 .*"task":"fix it","env":{"TICKET":"4790"},"token":"minted"}`},
		"a renewal": {func(w *agentWorld) {
			w.query, w.session.Status.Bootstrap = "renew=true", &v1alpha1.SessionBootstrap{PodUID: "uid"}
		}, `200 .*false},"token":"minted"}`},
		"not ready yet": {func(w *agentWorld) { w.box.Status.Phase = v1alpha1.SandboxPending }, "200"},
		"resumed": {func(w *agentWorld) {
			w.session.Status.Phase = v1alpha1.SessionSuspended
			agentsession.SetCondition(w.session, v1alpha1.ConditionReady, false, v1alpha1.ReasonResuming, "", sessiontest.Began)
		}, "200"},
		"free":            {func(w *agentWorld) { w.box.Spec.ClaimRef = nil }, "204"},
		"half bound":      {func(w *agentWorld) { w.session.Status.SandboxName = "" }, "204"},
		"from a snapshot": {func(w *agentWorld) { w.storeSince = sessiontest.Began.Add(time.Hour) }, "204"},
		"a bad wait":      {func(w *agentWorld) { w.query = "wait=long" }, "400"},
		"no agent":        {func(w *agentWorld) { w.box.Spec.Agent = nil }, "403"},
		"blocked":         {blocked, "403"},
		"another pod":     {func(w *agentWorld) { w.pod.uid = "other" }, "409 already_bootstrapped"},
		"another Sandbox": {func(w *agentWorld) { w.session.Status.SandboxName = "other" }, "409"},
		"direct mode":     {func(w *agentWorld) { w.session.Status.Run.Mode = v1alpha1.ModeDirect }, "409"},
		"ended":           {ended, "410"},
		"suspended":       {func(w *agentWorld) { w.box.Spec.OperatingMode = v1alpha1.OperatingSuspended }, "204"},
		"a namesake":      {func(w *agentWorld) { w.session.UID = "later" }, "410"},
		"no broker":       {func(w *agentWorld) { w.down = assert.AnError }, "503"},
		"attested": {func(w *agentWorld) {
			w.session.Status.Run.Agent.Attested, w.session.Status.Release = true, &v1alpha1.SessionRelease{ID: "r", Nonce: "n"}
		}, `200 .*"4790"},"release":"r","nonce":"n"}`},
	} {
		t.Run(name, func(t *testing.T) {
			w, e := newAgentWorld(t, tt.change)
			response := httptest.NewRecorder()
			forSandbox(e.bootstrap)(response, httptest.NewRequestWithContext(context.WithValue(t.Context(), callerKey{}, w.pod), http.MethodPost, "/?"+w.query, nil))
			assert.Regexp(t, "^"+tt.want, fmt.Sprint(response.Code, response.Body))
			stored, err := e.Own.SandboxV1alpha1().AgentSessions(w.box.Namespace).Get(t.Context(), "a", metav1.GetOptions{})
			require.NoError(t, err)
			assert.Equal(t, response.Code == http.StatusOK, stored.Status.Bootstrap != nil)
			assert.Equal(t, name == "its pod", stored.Status.Phase == v1alpha1.SessionRunning, "all else is for the leader to write")
			assert.Equal(t, w.down != nil, agentsession.TokenReady(stored).Reason == v1alpha1.ReasonTokenPending)
		})
	}
}

func TestActive_NeedsNoLeader_AndCountsAsActivity(t *testing.T) {
	for name, change := range map[string]func(*agentWorld){
		"running": func(*agentWorld) {}, "blocked": blocked, "ended": ended,
		"expired":    func(w *agentWorld) { w.session.Status.ExpiresAt.Time = sessiontest.Began },
		"suspended":  func(w *agentWorld) { w.session.Spec.Suspend = true },
		"deleted":    func(w *agentWorld) { w.session.DeletionTimestamp = &metav1.Time{} },
		"gone":       func(w *agentWorld) { w.session.Name = "other" },
		"a namesake": func(w *agentWorld) { w.session.UID = "later" },
	} {
		w, e := newAgentWorld(t, change)
		recorded := false
		e.Own.(*ownfake.Clientset).PrependReactor("create", "agentsessions", func(clienttesting.Action) (bool, runtime.Object, error) {
			recorded = true
			return true, &v1alpha1.AgentSessionActivity{}, nil
		})
		active, err := e.active(t.Context(), agentapi.Grant{Namespace: w.box.Namespace, Session: "a", UID: "uid-of-a"})
		require.NoError(t, err)
		assert.Equal(t, name == "running", active, name)
		assert.Equal(t, active, recorded, name)
	}
}
