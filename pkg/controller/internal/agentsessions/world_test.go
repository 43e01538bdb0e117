package agentsessions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	hostfake "k8s.io/client-go/kubernetes/fake"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// world is the two controllers and the Agent coder. One HTTP server plays the attestation service and the usage receiver, and the world itself the broker.
type world struct {
	*setuptest.World
	r    *Reconciler
	host *hostfake.Clientset

	minted     int
	key        string
	brokerDown bool

	mu      sync.Mutex
	answers map[string]string // by method and path; all else is 503
	heard   []string
}

func newWorld(t *testing.T, changes ...sessiontest.Change) *world {
	t.Helper()
	by := sessiontest.Governance(changes...)
	w := &world{World: setuptest.New(t, by.Agent, by.Tier, setuptest.Volume()), host: hostfake.NewClientset(), answers: map[string]string{}}
	require.NoError(t, errors.Join(setup.IndexByAgent(t.Context(), w.Own.Cache), addIndexes(t.Context(), w.Clusters)))
	w.Uncached, w.Sessions = w.host, setup.Sessions{DefaultTTL: time.Hour, TokenTTL: 15 * time.Minute, Broker: w}
	w.Workspaces.SessionRetention = 168 * time.Hour
	w.r = newReconciler(w.Clusters)
	return w
}

func (w *world) Mint(_ context.Context, grant agentapi.Grant) (broker.Minted, error) {
	if w.brokerDown {
		return broker.Minted{}, errors.New("the broker is down")
	}
	w.minted++
	return broker.Minted{KeyID: w.key, Token: agentapi.Token{
		Token: fmt.Sprint(grant.User, w.minted), ExpiresAt: w.Now.Now().Add(time.Duration(grant.TTLSeconds) * time.Second),
	}}, nil
}

func (w *world) Knows(key string) bool { return key == w.key }

func (w *world) serve() string {
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		w.mu.Lock()
		defer w.mu.Unlock()
		body, _ := io.ReadAll(r.Body)
		answer, known := w.answers[r.Method+" "+r.URL.Path]
		if w.heard = append(w.heard, fmt.Sprintf("%s %s %s", r.Method, r.Header.Get("Idempotency-Key"), body)); !known {
			out.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(out, answer)
	}))
	w.Cleanup(server.Close)
	return server.URL
}

func (w *world) answer(call, body string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answers[call] = body
}

// admit creates a session, and reconciles its Agent.
func (w *world) admit(name string, changes ...func(*v1alpha1.AgentSession)) {
	w.Helper()
	s := sessiontest.New(name)
	for _, change := range changes {
		change(s)
	}
	w.Create(s)
	w.Settle(reconcile.Func(w.r.admit), "coder")
}

// run makes session a Running.
func (w *world) run() {
	w.Helper()
	w.admit("a")
	w.expect("a", "Provisioning Creating")
	w.ready("a")
	w.expect("a", "Running")
}

// expect reconciles a session, checks its phase, reason and message, and returns the delay of the requeue.
func (w *world) expect(name, pattern string) time.Duration {
	w.Helper()
	result := w.Settle(w.r, name)
	status := w.session(name).Status
	ready := v1alpha1.ReadyCondition(status.Conditions)
	require.Regexp(w, "^"+pattern, fmt.Sprintf("%s %s: %s", status.Phase, ready.Reason, ready.Message))
	return result.RequeueAfter
}

func (w *world) session(name string) *v1alpha1.AgentSession {
	w.Helper()
	s := &v1alpha1.AgentSession{}
	require.True(w, w.Read(name, s))
	return s
}

func (w *world) suspend(suspend bool) {
	w.Helper()
	setuptest.Update(w.World, "a", &v1alpha1.AgentSession{}, func(s *v1alpha1.AgentSession) { s.Spec.Suspend = suspend })
}

func (w *world) change(name string, change func(*v1alpha1.Sandbox)) *v1alpha1.Sandbox {
	w.Helper()
	return setuptest.Update(w.World, w.session(name).Status.SandboxName, &v1alpha1.Sandbox{}, change)
}

func (w *world) box(name string) *v1alpha1.Sandbox {
	w.Helper()
	return w.change(name, func(*v1alpha1.Sandbox) {})
}

func (w *world) assess(name string, assessed lifecycle.Assessment) {
	w.Helper()
	w.change(name, func(box *v1alpha1.Sandbox) { lifecycle.SetAssessment(box, assessed, w.Now.Now()) })
}

func (w *world) ready(name string) {
	w.Helper()
	w.assess(name, lifecycle.Assess(lifecycle.Observed{Routed: true}))
}
func (w *world) rest(name string) { w.Helper(); w.assess(name, lifecycle.Suspension(true)) }

func (w *world) exit(name string) {
	w.Helper()
	w.change(name, func(box *v1alpha1.Sandbox) {
		box.Status.Exit = &v1alpha1.SandboxExit{Code: ptr.To[int32](0), Reason: v1alpha1.ReasonExited, At: metav1.Time{Time: w.Now.Now()}}
	})
}

// revoke returns what lifts the revocation.
func (w *world) revoke(action v1alpha1.RevocationAction) func() {
	revocation := sessiontest.Revocation(action, w.Now.Now())
	w.Create(revocation)
	return func() { require.NoError(w, w.Own.Delete(w.Context(), revocation)) }
}

// files has what all Secrets hold.
func (w *world) files() map[string]string {
	w.Helper()
	secrets, err := w.host.CoreV1().Secrets("").List(w.Context(), metav1.ListOptions{})
	require.NoError(w, err)
	out := map[string]string{}
	for _, secret := range secrets.Items {
		for key, value := range secret.Data {
			out[key] = string(value)
		}
	}
	return out
}

// events has the reasons of the Events since the last call, with ! before a warning.
func (w *world) events() string {
	var out []string
	for _, told := range w.Recorded() {
		out = append(out, strings.Fields(strings.NewReplacer("Normal ", "", "Warning ", "!").Replace(told))[0])
	}
	return strings.Join(out, " ")
}

func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: name}
}
