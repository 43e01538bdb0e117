package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

// newConsole has no client but Objects, so a GET that tried to touch a sandbox would panic.
// test/suites/coding-agent uses the page on a real cluster.
func newConsole(t *testing.T, listError func(client.ObjectList) error, objects ...client.Object) *Console {
	scheme := runtime.NewScheme()
	require.NoError(t, errors.Join(v1alpha1.AddToScheme(scheme), omniav1alpha1.AddToScheme(scheme)))
	cluster := fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithInterceptorFuncs(interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if listError != nil {
				if err := listError(list); err != nil {
					return err
				}
			}
			return c.List(ctx, list, options...)
		},
	}).Build()
	return New(t.Context(), Config{Namespace: "agents", Objects: cluster, Clock: clock.RealClock{}})
}

func claimIn(phase v1alpha1.Phase, name, reason string) *v1alpha1.SandboxClaim {
	return &v1alpha1.SandboxClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: name, UID: "uid", CreationTimestamp: metav1.Now()},
		Spec:       v1alpha1.SandboxClaimSpec{AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: "my-agent"}, Handle: "shell/default"},
		Status: v1alpha1.SandboxClaimStatus{
			Phase: phase, Conditions: []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason, Message: "<b>\x1b"}},
		},
	}
}

func (c *Console) answer(method, target, origin string) *httptest.ResponseRecorder {
	request, answer := httptest.NewRequest(method, target, nil), httptest.NewRecorder()
	if origin != "" {
		request.Header.Set("Origin", origin)
	}
	c.ServeHTTP(answer, request)
	return answer
}

const origin = "http://127.0.0.1:7070"

func (c *Console) text(path string) string {
	return c.answer(http.MethodGet, origin+c.Path()+path, "").Body.String()
}

func TestGuard(t *testing.T) {
	c := newConsole(t, nil)
	release := origin + c.Path() + "sandboxes/agents/a/release"
	for _, tt := range []struct {
		name, method, target, origin string
		code                         int
	}{
		{"the page", "GET", origin + c.Path(), "", 200},
		{"by the name localhost", "GET", "http://localhost:7070" + c.Path(), "", 200},
		{"no token", "GET", origin + "/", "", 401},
		{"a script without the token", "GET", origin + "/static/console.js", "", 401},
		{"a name that somebody rebound", "GET", "http://example.com:7070" + c.Path(), "", 403},
		{"read by another site", "GET", origin + c.Path(), "http://example.com", 403},
		{"a click", "POST", release, origin, 303},
		{"a form of a sandbox at another port", "POST", release, "http://127.0.0.1:3000", 403},
		{"a form without an origin", "POST", release, "", 403},
		{"an action by GET", "GET", release, "", 405},
		{"the one-time path", "GET", origin + c.OneTimePath(), "", 303},
		{"the one-time path again", "GET", origin + c.OneTimePath(), "", 410},
	} {
		answer := c.answer(tt.method, tt.target, tt.origin)
		assert.Equal(t, tt.code, answer.Code, tt.name)
		assert.Equal(t, contentSecurityPolicy, answer.Header().Get("Content-Security-Policy"), tt.name)
	}
}

func TestAction_AnotherClaimHasTheName_NothingIsDone(t *testing.T) {
	c := newConsole(t, nil, claimIn("Bound", "a", ""))
	answer := c.answer(http.MethodPost, origin+c.Path()+"sandboxes/agents/a/release", origin)
	assert.Contains(t, c.text(strings.TrimPrefix(answer.Header().Get("Location"), c.Path())), "another object has taken this name")
}

func TestOverview_CountsAndExplains_WithoutTheRightToListRuntimes(t *testing.T) {
	c := newConsole(t, func(list client.ObjectList) error {
		if _, ok := list.(*omniav1alpha1.AgentRuntimeList); ok {
			return apierrors.NewForbidden(omniav1alpha1.Resource("agentruntimes"), "", errors.New("no"))
		}
		return nil
	}, claimIn("Bound", "a", ""), claimIn("Bound", "b", ""), claimIn("Pending", "c", "Unschedulable"), claimIn("Pending", "d", "Suspended"))
	page := c.text("")
	assert.Contains(t, page, `Pending (Unschedulable): &lt;b&gt;\x1b`)
	assert.NotContains(t, page, "(Suspended)")
	assert.Regexp(t, `(?s)In use</dt><dd>2<.*Free</dt><dd>0<.*Waiting</dt><dd>1<.*Suspended</dt><dd>1<`, page)
	assert.Contains(t, page, "You lack the right to list agentruntimes in namespace agents.")
}

func TestReview_NamesWhatWasIgnored_AsText(t *testing.T) {
	c := newConsole(t, nil)
	ignored := []diff.File{{Path: "<b>/", Note: "12 of its files"}}
	c.reviews.Add("id", &review{Diff: diff.Diff{Ignored: ignored}}, reviewTTL)
	assert.Contains(t, c.text("reviews/id"), "<code>&lt;b&gt;/</code> (12 of its files)")
}

func TestList_IsSearchedFilteredAndPaged(t *testing.T) {
	claims := []client.Object{claimIn("Failed", "broken", "ClassNotFound")}
	for i := range 150 {
		claims = append(claims, claimIn("Bound", fmt.Sprint("claim-", i), ""))
	}
	c := newConsole(t, nil, claims...)
	for query, want := range map[string]string{
		"": "1–100 of 151", "page=1": "101–151 of 151", "page=99": "101–151 of 151", "page=-1": "1–100 of 151",
		"state=stuck": "1–1 of 1", "q=MY-AGENT+claim-14": "1–11 of 11", "q=nothing": "Nothing matches, out of 151",
	} {
		assert.Contains(t, c.text("sandboxes?"+query), want, query)
	}
}

func TestEvents_TheClusterIsLost_ThatIsReported_AndThePageRecovers(t *testing.T) {
	var back atomic.Bool
	c := newConsole(t, func(client.ObjectList) error {
		if back.Load() {
			return nil
		}
		return &url.Error{Op: "Get", Err: io.EOF}
	}, claimIn("Bound", "the-claim", ""))
	assert.Contains(t, c.text("sandboxes"), "The cluster does not answer")

	server := httptest.NewServer(c)
	waittest.CloseAtEnd(t, server)
	server.Client().Timeout = waittest.Patience
	answer, err := server.Client().Get(server.URL + c.Path() + "events")
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	events := bufio.NewScanner(answer.Body)
	for _, state := range []string{"lost", "live"} {
		for events.Scan() && events.Text() != "data: "+state {
		}
		require.Equal(t, "data: "+state, events.Text())
		back.Store(true)
	}
	assert.Eventually(t, func() bool { return strings.Contains(c.text("sandboxes"), "the-claim") }, time.Minute, time.Millisecond)
}

func TestReached_OnlyOwnRequests_AndNoCommandFromAHostileHost(t *testing.T) {
	claim, s := claimIn("Bound", "a", ""), &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Name: "box"}}
	line := func(sandbox, host string) string {
		return fmt.Sprintf(`{"msg": "request", "sandbox": %q, "claim": "a", "host": %q, "reason": "HostNotAllowed"}`+"\n", sandbox, host)
	}
	log := line("box", "Git.example.com") + line("another", "b.example.com") + "not JSON\n" +
		line("box", "a;reboot") + line("box", "--internet") + line("box", "*.example.com") + line("box", "192.0.2.1")
	var commands []string
	for _, r := range requestsOf(claim, s, []byte(log)) {
		commands = append(commands, r.remedy(claim))
	}
	assert.Equal(t, []string{"kubectl sandbox allow git.example.com -n agents --runtime my-agent --sandbox shell", "", "", "", ""}, commands)
	plain := request{Method: "TCP", Host: "db.example.com", Port: 5432, Reason: "HostNotAllowed"}
	assert.Contains(t, plain.remedy(claim), "kubectl sandbox allow --tcp db.example.com:5432 -n agents")
}

func TestReached_ARequestIsListedWhileItIsOpen_AndOnlyOnceAfterwards(t *testing.T) {
	const log = `{"msg": "open", "sandbox": "box", "host": "upload.example.com"}
{"msg": "open", "sandbox": "box", "host": "slow.example.com"}
{"msg": "request", "sandbox": "box", "host": "slow.example.com", "milliseconds": 3000}`
	var listed []string
	for _, r := range requestsOf(claimIn("Bound", "a", ""), &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Name: "box"}}, []byte(log)) {
		listed = append(listed, r.Msg+" "+r.Host)
	}
	assert.Equal(t, []string{"open upload.example.com", "request slow.example.com"}, listed)
}

func TestList_ShowsAClaimsSettings_AndFindsItByThemAndByItsMetadata(t *testing.T) {
	chosen := claimIn("Bound", "a", "")
	chosen.Spec.Settings = &v1alpha1.SandboxSettings{Image: "example.com/task:1", NoNetwork: true}
	chosen.Spec.Metadata = map[string]string{"run": "nightly"}
	c := newConsole(t, nil, chosen, claimIn("Bound", "b", ""))
	assert.Contains(t, c.text("sandboxes"), "image=example.com/task:1,no-network")
	for _, query := range []string{"task:1", "no-network", "run%3Dnightly"} {
		assert.Contains(t, c.text("sandboxes?q="+query), "1–1 of 1", query)
	}
}
