package storage

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
)

// proxied is a Bound claim whose port mcp answers with the path, and whose port web accepts no connection. The path /stream is never answered.
type proxied struct {
	*world
	name string
	pod  *corev1.Pod
}

func newProxied(t *testing.T) proxied {
	t.Helper()
	w := newWorld(t, 10)
	w.allowed["create sandboxclaims/proxy"] = true
	port := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stream" {
			<-r.Context().Done()
		}
		fmt.Fprint(out, r.URL.Path)
	}))
	t.Cleanup(port.Close)
	got, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	w.becomes(got.ClaimName, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	w.set(got.ClaimName, func(s *sandbox.SandboxClaimStatus) {
		s.Addresses = map[string]string{"mcp": "never dialled", "web": "never dialled"}
	})
	box := &v1alpha1.Sandbox{Spec: v1alpha1.SandboxSpec{ClaimRef: &v1alpha1.ClaimReference{UID: got.ClaimUID}}}
	box.Name, box.Spec.Class.Ports = "box", []v1alpha1.ClassPort{{Name: "mcp", Port: int32(port.Listener.Addr().(*net.TCPAddr).Port)}, {Name: "web", Port: 1}}
	pod := sandboxpod.Pod(box, "box-0")
	pod.Status = corev1.PodStatus{PodIP: "127.0.0.1", Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	w.config.Pods = func(context.Context, string) (*v1alpha1.Sandbox, *corev1.Pod, error) { return box, pod, nil }
	w.reconfigure()
	return proxied{w, got.ClaimName, pod}
}

// decide changes what the authorizer answers, also while a request is open.
func (p proxied) decide(decision authorizer.Decision, err error) {
	p.verdict.Store(&verdict{decision, err})
}

type errorResponder struct {
	rest.Responder
	err error
}

func (r *errorResponder) Error(err error) { r.err = err }

func (p proxied) call(ctx context.Context, path string) (string, error) {
	responder, answer := &errorResponder{}, httptest.NewRecorder()
	handler, err := p.Proxy.Connect(ctx, p.name, &sandbox.SandboxProxyOptions{Path: path}, responder)
	if err != nil {
		return "", err
	}
	handler.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
	return answer.Body.String(), responder.err
}

// keepOpen sends a request with this header, which lasts until the test ends.
func (p proxied) keepOpen(header string) {
	handler, err := p.Proxy.Connect(p.agent(), p.name, &sandbox.SandboxProxyOptions{Path: "/mcp/stream"},
		&errorResponder{})
	require.NoError(p.t, err)
	asked := httptest.NewRequest(http.MethodGet, "/", nil)
	asked.Header.Set(header, "true")
	go handler.ServeHTTP(httptest.NewRecorder(), asked)
}

// nestCalls makes each lookup of the pod wait for another call, so that calls pile up until one is refused.
func (p proxied) nestCalls(limit int, call func() error) {
	open := 0
	p.config.Pods = func(context.Context, string) (*v1alpha1.Sandbox, *corev1.Pod, error) {
		open++
		require.LessOrEqual(p.t, open, limit, "no call is refused")
		return nil, nil, call()
	}
	p.reconfigure()
}

func TestProxy_ForwardsAndTouches(t *testing.T) {
	p := newProxied(t)
	p.clock.Step(20 * time.Minute)
	for path, want := range map[string]string{"/mcp": "/", "/mcp/": "/", "/mcp/a/b/": "/a/b/"} {
		got, err := p.call(p.agent(), path)
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}
	assert.True(t, p.get(p.name).Status.LastUsedAt.Time.Equal(p.clock.Now()))
}

func TestProxy_CancelsARelease_UnlessAskedToKeepIt(t *testing.T) {
	p := newProxied(t)
	_, err := p.release(p.agent(), anyClaim, ofSession("s"))
	require.NoError(t, err)
	for _, keep := range []bool{true, false} {
		handler, err := p.Proxy.Connect(p.agent(), p.name, &sandbox.SandboxProxyOptions{Path: "/mcp"}, &errorResponder{})
		require.NoError(t, err)
		asked := httptest.NewRequest(http.MethodGet, "/", nil)
		asked.Header.Set(v1alpha1.KeepReleaseHeader, strconv.FormatBool(keep))
		handler.ServeHTTP(httptest.NewRecorder(), asked)
		assert.Equal(t, keep, p.get(p.name).Status.ReleaseAt != nil)
	}
}

func TestProxyRefusals(t *testing.T) {
	asIs := func(proxied) {}
	for name, tt := range map[string]struct {
		change        func(proxied)
		account, path string
		code          int32
		message       string
	}{
		"without the verb create":       {func(p proxied) { clear(p.allowed) }, "my-agent-facade", "/mcp", 403, "the verb create on sandboxclaims/proxy"},
		"another runtime's caller":      {asIs, "stranger", "/mcp", 403, "an AgentRuntime that you may not act for"},
		"no such port":                  {asIs, "my-agent-facade", "/8080/mcp", 404, "class shell has the ports mcp, web"},
		"no port":                       {asIs, "my-agent-facade", "", 404, "put one of these names after proxy/"},
		"nothing listens":               {asIs, "my-agent-facade", "/web", 502, "connection refused.*only tries a connection to port mcp"},
		"its pod has ended":             {func(p proxied) { p.pod.Status.Conditions = nil }, "my-agent-facade", "/mcp", 409, "no longer ready"},
		"a forged pod at the node's IP": {func(p proxied) { p.pod.Spec.HostNetwork = true }, "my-agent-facade", "/mcp", 409, "no longer ready"},
		"no phase":                      {func(p proxied) { p.set(p.name, func(s *sandbox.SandboxClaimStatus) { s.Phase = "" }) }, "my-agent-facade", "/mcp", 409, "no sandbox yet"},
		"not Bound": {func(p proxied) { p.becomes(p.name, sandbox.PhasePending, v1alpha1.ReasonUnschedulable, "0/3 nodes") },
			"my-agent-facade", "/mcp", 409, `is Pending \(Unschedulable\): 0/3 nodes; acquire it and wait`},
		"too many are open": {func(p proxied) {
			p.nestCalls(64, func() error {
				_, err := p.call(p.agent(), "/mcp")
				return err
			})
		}, "my-agent-facade", "/mcp", 429, "end some of them"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProxied(t)
			tt.change(p)
			_, err := p.call(p.as(tt.account), tt.path)
			var refused *apierrors.StatusError
			require.ErrorAs(t, err, &refused)
			assert.Equal(t, tt.code, refused.Status().Code)
			assert.Regexp(t, tt.message, err.Error())
		})
	}
}

func TestProxy_AnOpenRequest_KeepsItsClaim_AndEndsWith(t *testing.T) {
	for name, end := range map[string]func(proxied){
		"the server": func(p proxied) { p.Waiters.Close() },
		"its right":  func(p proxied) { p.decide(authorizer.DecisionNoOpinion, nil) },
		"an outage":  func(p proxied) { p.decide(authorizer.DecisionNoOpinion, errors.New("connection refused")) },
		"the claim":  func(p proxied) { p.becomes(p.name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "") },
	} {
		t.Run(name, func(t *testing.T) {
			p, ended := newProxied(t), make(chan error, 1)
			go func() {
				_, err := p.call(p.agent(), "/mcp/stream")
				ended <- err
			}()
			timePassesUntil := func(done func() bool) {
				require.Eventually(t, func() bool { p.clock.Step(30 * time.Second); return done() }, patience, time.Millisecond)
			}
			timePassesUntil(func() bool { return p.get(p.name).Status.LastUsedAt.After(began.Add(time.Hour)) })
			assert.Empty(t, ended)
			end(p)
			timePassesUntil(func() bool { return len(ended) > 0 })
		})
	}
}

func TestProxy_AnOpenRequest_WithdrawsNoRelease(t *testing.T) {
	p := newProxied(t)
	p.set(p.name, func(s *sandbox.SandboxClaimStatus) { s.ReleaseAt = &metav1.MicroTime{Time: began.Add(time.Hour)} })
	p.keepOpen(v1alpha1.KeepReleaseHeader)
	for range 3 {
		require.Eventually(t, p.clock.HasWaiters, patience, time.Millisecond)
		p.clock.Step(30 * time.Second)
	}
	assert.NotNil(t, p.get(p.name).Status.ReleaseAt)
}

func TestProxy_APassiveRequest_IsNoUse(t *testing.T) {
	p := newProxied(t)
	before := p.get(p.name).Status.LastUsedAt
	p.clock.Step(20 * time.Minute)
	handler, err := p.Proxy.Connect(p.agent(), p.name, &sandbox.SandboxProxyOptions{Path: "/mcp/a"}, &errorResponder{})
	require.NoError(t, err)
	asked, answer := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
	asked.Header.Set(v1alpha1.PassiveHeader, "true")
	handler.ServeHTTP(answer, asked)
	assert.Equal(t, "/a", answer.Body.String())

	p.keepOpen(v1alpha1.PassiveHeader)
	for range 3 {
		require.Eventually(t, p.clock.HasWaiters, patience, time.Millisecond)
		p.clock.Step(30 * time.Second)
	}
	assert.Equal(t, before, p.get(p.name).Status.LastUsedAt)
}
