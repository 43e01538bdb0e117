package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
)

// script is a transport that gives its answers in turn; the last one stands. Each is the status of a body, a refusal or a connection's error.
type script struct {
	answers  []any
	describe func(*http.Request) string
	calls    []string
}

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := s.answers[min(len(s.calls), len(s.answers)-1)]
	s.calls = append(s.calls, s.describe(r))
	w, body := httptest.NewRecorder(), any(map[string]any{"status": answer})
	w.Header().Set("Content-Type", "application/json")
	switch answer := answer.(type) {
	case *apierrors.StatusError:
		status := answer.Status()
		status.Kind, status.APIVersion = "Status", "v1"
		if apierrors.IsServerTimeout(answer) {
			w.Header().Set("Retry-After", "0")
		}
		w.WriteHeader(int(status.Code))
		body = status
	case error:
		return nil, answer
	}
	err := json.NewEncoder(w).Encode(body)
	return w.Result(), err
}

func (s *script) client() *Client {
	config := &rest.Config{Host: "http://cluster", QPS: -1, Transport: transport.NewDebuggingRoundTripper(s, transport.DebugByContext)}
	c := New(versioned.NewForConfigOrDie(config).SandboxV1alpha1(), "ns")
	c.Clock, c.DialTimeout = newJumping(), 0
	return c
}

func acquires(t *testing.T, answers ...any) *script {
	return &script{answers: answers, describe: func(r *http.Request) string {
		var body v1alpha1.SandboxAcquire
		require.NoError(t, json.NewDecoder(r.Body).Decode(&body))
		assert.Equal(t, "/apis/sandbox.omnia/v1alpha1/namespaces/ns/sandboxclaims/-/acquire", r.URL.Path)
		words := []string{"create"}
		if body.Spec.MustExist {
			words[0] = "find"
		}
		if body.Spec.Declaration != nil {
			words = append(words, body.Spec.Declaration.Mounts[0].ID)
		}
		return strings.Join(append(words, r.Header.Values(v1alpha1.DelegationHeader)...), " ")
	}}
}

var (
	shop          = v1alpha1.Declaration{Mounts: []v1alpha1.DeclaredMount{{Role: "project", ID: "shop"}}}
	serverTimeout = apierrors.NewServerTimeout(v1alpha1.Resource("sandboxclaims"), "create", 1)
)

func declareShop() Declare {
	tokens := 0
	return func(context.Context) (v1alpha1.Declaration, string, error) {
		tokens++
		return shop, fmt.Sprintf("token%d\n", tokens), nil
	}
}

func refusedAs(reason metav1.StatusReason) error {
	return refusal.New(reason, "", "refused as %s", reason)
}

func mounting(r reply, role string) v1alpha1.SandboxAcquireStatus {
	r.status.Mount = &v1alpha1.SandboxMount{Role: role}
	return r.status
}

func TestHandle_Acquire_KeepsTheMount(t *testing.T) {
	project, session, starting := mounting(bound, "project"), mounting(bound, "session"), mounting(waiting, "project")
	ended, badToken := refusedAs(v1alpha1.StatusReasonSandboxEnded), refusedAs(v1alpha1.StatusReasonDelegationRefused)
	const first, second = "create shop token1; ", "create shop token2"
	for name, tt := range map[string]struct {
		declare    Declare
		acquires   int
		answers    []any
		calls, err string
	}{
		"scratch: it need not exist":                 {nil, 2, []any{bound.status}, "create; create", ""},
		"a project exists: not declared again":       {declareShop(), 2, []any{project}, first + "find", ""},
		"a project ended: declared with a new token": {declareShop(), 3, []any{project, ended, project}, first + "find; " + second + "; find", ""},
		"a project ended, no Declare: refused":       {nil, 2, []any{project, ended}, "create; find", "SandboxEnded"},
		"a session workspace ended: asked plainly":   {nil, 2, []any{session, ended, session}, "create; find; create", ""},
		"the plain acquire is refused too: final":    {nil, 2, []any{session, ended}, "create; find; create", "SandboxEnded"},
		"the new claim is scratch: refused":          {nil, 2, []any{session, ended, bound.status}, "create; find; create", "mounts scratch, but the conversation had session"},
		"the new claim has another role: refused":    {nil, 2, []any{session, starting}, "create; find", "declare session again"},
		"it vanishes in the wait: declared again":    {declareShop(), 1, []any{starting, ended, project}, first + "find shop token1; " + second, ""},
		"a session's vanishes in the wait: created":  {nil, 1, []any{mounting(waiting, "session"), ended, session}, "create; find; create", ""},
		"the token expires in the wait: renewed":     {declareShop(), 1, []any{starting, badToken, project}, first + "find shop token1; " + second, ""},
		"the old record is being deleted: repeated":  {declareShop(), 1, []any{serverTimeout, io.EOF, project}, first + first + "create shop token1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			server := acquires(t, tt.answers...)
			handle := server.client().Handle(spec, tt.declare)
			for i := 1; i <= tt.acquires; i++ {
				if _, err := handle.Acquire(t.Context()); i == tt.acquires && tt.err != "" {
					require.ErrorContains(t, err, tt.err)
				} else {
					require.NoError(t, err)
				}
			}
			assert.Equal(t, tt.calls, strings.Join(server.calls, "; "))
		})
	}
}

func TestAcquire_DeclaredInSpecAndVanishes_IsCreatedAgainUnlessItMustExist(t *testing.T) {
	answers := []any{mounting(waiting, "project"), refusedAs(v1alpha1.StatusReasonSandboxEnded), mounting(bound, "project")}
	server, declared := acquires(t, answers...), spec
	declared.Declaration = &shop
	sandbox, err := server.client().Acquire(t.Context(), declared)
	require.NoError(t, err)
	assert.Equal(t, "project", sandbox.Mount.Role)
	assert.Equal(t, []string{"create shop", "find shop", "create shop"}, server.calls)

	declared.MustExist = true
	_, err = acquires(t, answers...).client().Acquire(t.Context(), declared)
	assert.True(t, v1alpha1.IsSandboxEnded(err), "%v", err)
}

func TestHandle_MountIsRefused_IsNotRetried(t *testing.T) {
	for _, reason := range []metav1.StatusReason{"MountNotFound", "InvalidMount", "DelegationRefused", "UnknownMountRole", "InvalidMountRole",
		"MountNotGranted", "MountNotPermitted", "NoWorkspaceStorage", "MaxDirectories", "DeclarationMismatch", "SandboxEnded"} {
		server := acquires(t, refusedAs(reason))
		_, err := server.client().Handle(spec, declareShop()).Acquire(t.Context())
		assert.Equal(t, reason, apierrors.ReasonForError(err))
		assert.Len(t, server.calls, 1, reason)
	}
}

func TestHandle_DeclareFails_NothingIsAsked(t *testing.T) {
	server := acquires(t, bound.status)
	declare := func(context.Context) (v1alpha1.Declaration, string, error) { return shop, "", io.EOF }
	_, err := server.client().Handle(spec, declare).Acquire(t.Context())
	require.ErrorIs(t, err, io.EOF)
	assert.Empty(t, server.calls)
}

func TestHandle_HeadersAreLogged_TheTokenIsNot(t *testing.T) {
	var log strings.Builder
	ctx := klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Verbosity(10), textlogger.Output(&log))))
	handle := acquires(t, io.EOF, mounting(bound, "project")).client().Handle(spec, declareShop())
	for range 2 {
		_, err := handle.Acquire(ctx)
		require.NoError(t, err)
	}
	assert.Contains(t, log.String(), "User-Agent")
	assert.NotContains(t, log.String(), "token1")
}
