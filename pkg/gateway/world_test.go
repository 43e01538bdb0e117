package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const (
	goodToken    = "good"
	conversation = "/mcp/team/agent/s"
	patience     = waittest.Patience
)

// world is a gateway between a played API server and one sandbox.
type world struct {
	*Gateway
	t       *testing.T
	clock   *clocktesting.FakeClock
	url     string
	sandbox *httptest.Server
	api     *rest.Config

	mu           sync.Mutex
	serves       http.Handler
	claims       int // how many were created
	exists       bool
	pending      bool
	reusableFor  int32 // in seconds
	wokenAt      *metav1.MicroTime
	disruption   *v1alpha1.Disruption
	afterAcquire func()
	afterRefusal func()
	renewalToken string
	pod          string
	namesPod     bool   // in the answer of the acquire that creates a claim
	expiredToken string // every call with it is refused
	confirmed    *v1alpha1.SandboxSettings
	heldAcquires chan<- struct{}      // see holdAcquires
	found        v1alpha1.SandboxInfo // by a search
	snapshot     playedSnapshot
	refusals     map[string]*apierrors.StatusError // by subresource
	asked        []string                          // each a subresource, its delegation token and its body

	refusesGateway bool // whatever its caller's token is
	anyToken       bool // the gateway has a person's rights

	running, cancelled chan struct{} // of the tool hang
}

func newWorld(t *testing.T, serve func(*mcp.Server) http.Handler, changes ...func(*core.Config)) *world {
	w := &world{
		t: t, clock: clocktesting.NewFakeClock(time.Now()), refusals: map[string]*apierrors.StatusError{},
		running: make(chan struct{}, 10), cancelled: make(chan struct{}, 10),
	}
	w.found = v1alpha1.SandboxInfo{ClaimName: "claim", SessionID: "s", Handle: "shell/default"}
	w.serves = serve(w.tools())
	w.sandbox = httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		assert.NotContains(t, fmt.Sprint(r.Header), goodToken)
		var serves http.Handler
		w.with(func() { serves = w.serves })
		serves.ServeHTTP(out, r)
	}))
	w.pod = w.sandbox.Listener.Addr().String()
	api := httptest.NewServer(w)
	w.api = &rest.Config{Host: api.URL, QPS: -1, WrapTransport: core.PassCallerToken}
	config := core.Config{
		API: sandboxv1alpha1.NewForConfigOrDie(w.api), Reach: core.Directly(&net.Dialer{}),
		Wait: DefaultWait, Clock: skipsPauses{w.clock},
	}
	for _, change := range changes {
		change(&config)
	}
	w.Gateway = New(config)
	front := httptest.NewServer(w.Handler(func(_ context.Context, token string) (string, error) {
		switch {
		case strings.HasPrefix(token, goodToken):
			return token, nil
		case token == "away":
			return "", errors.New("connection refused")
		}
		return "", apierrors.NewUnauthorized("another audience")
	}, 8))
	w.url = front.URL
	waittest.CloseAtEnd(t, api)
	waittest.CloseAtEnd(t, w.sandbox)
	t.Cleanup(func() { waittest.Call(t, w.Close) })
	waittest.CloseAtEnd(t, front)
	return w
}

func (w *world) with(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// ServeHTTP plays the API server.
func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	var held chan<- struct{}
	w.with(func() { held = w.heldAcquires })
	if held != nil && path.Base(r.URL.Path) == "acquire" {
		_, _ = io.Copy(io.Discard, r.Body) // only then does net/http notice that the caller hangs up
		held <- struct{}{}
		<-r.Context().Done()
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.refusesGateway {
		out.WriteHeader(http.StatusUnauthorized)
	}
	if w.refusesGateway || r.Method == http.MethodGet { // discovery
		_ = json.NewEncoder(out).Encode(metav1.APIResourceList{})
		return
	}
	if !w.anyToken {
		assert.Contains(w.t, r.Header.Get(v1alpha1.CallerTokenHeader), goodToken)
	}
	body, _ := io.ReadAll(r.Body)
	action := path.Base(r.URL.Path)
	if r.URL.Query().Has("dryRun") {
		action += "?dryRun"
	}
	w.asked = append(w.asked, fmt.Sprintf("%s %s %s", action, r.Header.Get(v1alpha1.DelegationHeader), body))
	out.Header().Set("Content-Type", "application/json")
	if strings.Contains(string(body), "reportedDisruption") {
		w.disruption.Reported = true
	}
	var answer any = v1alpha1.SandboxTouch{Status: v1alpha1.SandboxTouchStatus{
		RenewAfterSeconds: 30, PodAddresses: map[string]string{"mcp": w.pod}, LastDisruption: w.disruption,
	}}
	refused := w.refusals[path.Base(r.URL.Path)]
	if w.expiredToken != "" && r.Header.Get(v1alpha1.CallerTokenHeader) == w.expiredToken {
		refused = unauthorized
	}
	if refused != nil {
		status := refused.ErrStatus
		status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
		out.WriteHeader(int(status.Code))
		answer = status
		if w.afterRefusal != nil {
			w.afterRefusal()
		}
	} else if strings.Contains(r.URL.Path, "snapshot") {
		answer = w.snapshot.answer(action)
	} else if action == "search" {
		answer = v1alpha1.SandboxSearch{Status: v1alpha1.SandboxSearchStatus{Items: []v1alpha1.SandboxInfo{w.found}}}
	} else if action == "release" {
		answer = struct{}{}
	} else if action == "acquire" {
		answer = v1alpha1.SandboxAcquire{Status: w.acquired()}
		if w.afterAcquire != nil {
			w.afterAcquire()
		}
	}
	_ = json.NewEncoder(out).Encode(answer)
}

func (w *world) acquired() v1alpha1.SandboxAcquireStatus {
	s := v1alpha1.SandboxAcquireStatus{ClaimName: "claim", Created: !w.exists, Phase: v1alpha1.PhaseBound, Addresses: map[string]string{"mcp": "192.0.2.1:1", "web": "192.0.2.1:2"}}
	s.LastDisruption, s.RenewalToken = w.disruption, w.renewalToken
	s.Settings = w.confirmed
	if w.namesPod && s.Created {
		s.PodAddresses = map[string]string{"mcp": w.pod}
		s.ToolPort = "mcp"
	}
	if w.reusableFor > 0 && !w.disruption.Unreported() {
		s.ReusableForSeconds, s.AnsweredAt = w.reusableFor, &metav1.MicroTime{Time: w.clock.Now()}
	}
	if s.WokenAt = w.wokenAt; !w.exists {
		w.exists, w.claims = true, w.claims+1
	}
	if s.ClaimUID = types.UID(strconv.Itoa(w.claims)); w.pending {
		s.Phase, s.Reason, s.Message = v1alpha1.PhasePending, v1alpha1.ReasonUnschedulable, "0/3 nodes"
		w.clock.Step(DefaultWait / 2)
	}
	return s
}

func (w *world) heard() (all string) {
	w.with(func() { all = strings.Join(w.asked, "") })
	return all
}

// tools has count, which counts the calls of its MCP session and reports three steps, hang, and ask, which pings within its call and beside it.
func (w *world) tools() *mcp.Server {
	server, counts := mcp.NewServer(&mcp.Implementation{Name: "sandbox"}, &mcp.ServerOptions{Instructions: "Count first."}), map[*mcp.ServerSession]int{}
	mcp.AddTool(server, &mcp.Tool{Name: "count"}, func(ctx context.Context, r *mcp.CallToolRequest, _ map[string]any) (_ *mcp.CallToolResult, out struct{ Calls int }, _ error) {
		for i := 1.0; i <= 3 && r.Params.GetProgressToken() != nil; i++ {
			_ = r.Session.NotifyProgress(ctx, &mcp.ProgressNotificationParams{ProgressToken: r.Params.GetProgressToken(), Progress: i, Meta: mcp.Meta{"stream": "stdout"}})
		}
		w.with(func() { counts[r.Session]++; out.Calls = counts[r.Session] })
		return &mcp.CallToolResult{Meta: mcp.Meta{"trace": r.Params.Meta["trace"]}}, out, nil
	})
	mcp.AddTool(server, &mcp.Tool{Name: "hang"}, func(ctx context.Context, _ *mcp.CallToolRequest, _ any) (*mcp.CallToolResult, any, error) {
		w.running <- struct{}{}
		select {
		case <-ctx.Done():
			w.cancelled <- struct{}{}
		case <-w.t.Context().Done():
		}
		return nil, nil, ctx.Err()
	})
	mcp.AddTool(server, &mcp.Tool{Name: "ask"}, func(ctx context.Context, r *mcp.CallToolRequest, _ any) (*mcp.CallToolResult, any, error) {
		return nil, map[string]string{"ping": fmt.Sprint(errors.Join(r.Session.Ping(ctx, nil), r.Session.Ping(w.t.Context(), nil)))}, nil
	})
	return server
}

func streamable(options mcp.StreamableHTTPOptions) func(*mcp.Server) http.Handler {
	return func(s *mcp.Server) http.Handler {
		return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s }, &options)
	}
}

var stateful = streamable(mcp.StreamableHTTPOptions{})

func overSSE(s *mcp.Server) http.Handler {
	return mcp.NewSSEHandler(func(*http.Request) *mcp.Server { return s }, nil)
}

// newestOnly knows no revision with sessions.
func newestOnly(s *mcp.Server) http.Handler {
	next := streamable(mcp.StreamableHTTPOptions{Stateless: true})(s)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Mcp-Protocol-Version") != "2026-07-28" {
			http.Error(w, `{"jsonrpc":"2.0","id":1,"error":{"code":-32601,"message":"no such method"}}`, http.StatusBadRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func toolCall(name string) string {
	return `{"jsonrpc":"2.0","id":7,"method":"tools/call","params":{"name":"` + name + `","_meta":{"progressToken":"p"}}}`
}

const toolsList = `{"jsonrpc":"2.0","id":7,"method":"tools/list"}`

// open sends a request with the good token. headers are names and values.
func (w *world) open(method, url, body string, headers ...string) (*http.Response, error) {
	// This outlasts the test's other waits, so that none of them succeeds only because the client has hung up.
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*patience)
	context.AfterFunc(w.t.Context(), cancel)
	request, _ := http.NewRequestWithContext(ctx, method, w.url+url, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+goodToken)
	for header := range slices.Chunk(headers, 2) {
		request.Header.Set(header[0], header[1])
	}
	return http.DefaultClient.Do(request)
}

// send returns an answer's status, headers and body.
func (w *world) send(method, url, body string, headers ...string) string {
	answer, err := w.open(method, url, body, headers...)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = answer.Body.Close() }()
	data, _ := io.ReadAll(answer.Body)
	return fmt.Sprintf("%d %v %s", answer.StatusCode, answer.Header, data)
}

func (w *world) post(query, body string, headers ...string) string {
	return w.send(http.MethodPost, conversation+query, body, headers...)
}

func (w *world) begin(query, body string, headers ...string) <-chan string {
	said := make(chan string, 1)
	go func() { said <- w.post(query, body, headers...) }()
	return said
}

// skipsPauses ends each pause between two tries at once. Timers wait until the test moves the clock.
type skipsPauses struct{ *clocktesting.FakeClock }

func (c skipsPauses) After(pause time.Duration) <-chan time.Time {
	defer c.Step(pause)
	return c.FakeClock.After(pause)
}
