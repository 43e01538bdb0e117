package wrapper

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/attest"
)

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// fixture is a pod in claim mode whose time passes only while it sleeps.
type fixture struct {
	*Pod
	t       *testing.T
	elapsed atomic.Int64
	logged  bytes.Buffer
	// slept is called after each sleep.
	slept func()
	// calls has the time, the URL and the bearer of each call of the pod endpoint.
	calls chan string
}

// newFixture has a pod endpoint that gives these answers in turn, each a status code or a body. Further calls wait.
func newFixture(t *testing.T, answers ...any) *fixture {
	f := &fixture{t: t, slept: func() {}, calls: make(chan string, 100)}
	var count atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.calls <- fmt.Sprintf("%s %s %s", f.now().Sub(epoch), r.URL, r.Header.Get("Authorization"))
		if i := int(count.Add(1)) - 1; i >= len(answers) {
			<-r.Context().Done()
		} else if code, ok := answers[i].(int); ok {
			w.WriteHeader(code)
		} else {
			_ = json.NewEncoder(w).Encode(answers[i])
		}
	}))
	waittest.CloseAtEnd(t, server)
	f.Pod = &Pod{root: t.TempDir(), api: server.URL, claimMode: true, log: log.New(&f.logged, "", 0)}
	f.now = func() time.Time { return epoch.Add(time.Duration(f.elapsed.Load())) }
	f.after = func(d time.Duration) <-chan time.Time {
		f.elapsed.Add(int64(d))
		f.slept()
		return time.After(0)
	}
	require.NoError(t, os.MkdirAll(f.root+agentapi.SessionDir, 0o755))
	f.put(agentapi.IdentityDir, agentapi.TokenFile, "identity")
	f.put(agentapi.IdentityDir, agentapi.CAFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	return f
}

func (f *fixture) put(dir, name, text string) {
	require.NoError(f.t, errors.Join(os.MkdirAll(f.root+dir, 0o755), os.WriteFile(filepath.Join(f.root, dir, name), []byte(text), 0o644)))
}

// file is empty if the session has no such file.
func (f *fixture) file(name string) string {
	data, _ := f.read(agentapi.SessionDir, name)
	return string(data)
}

// times are those of the calls that nobody has looked at.
func (f *fixture) times() (times []string) {
	for len(f.calls) > 0 {
		times = append(times, strings.Fields(<-f.calls)[0])
	}
	return times
}

func token(text string, expires time.Duration) agentapi.Token {
	return agentapi.Token{Token: text, ExpiresAt: epoch.Add(expires)}
}

var bound = agentapi.Bootstrap{Session: agentapi.Session{Name: "fix"}, Task: "fix it", Env: map[string]string{"BRANCH": "main"}, Token: token("first", time.Hour)}

// attestation is a source of evidence, and a service that refuses the release "refused". Its tokens are the release's id and the evidence.
func attestation(t *testing.T) (address string) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.FormValue("runtime_data")) })
	mux.HandleFunc("POST /v1/releases/refused/token", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "unknown firmware", http.StatusForbidden) })
	mux.HandleFunc("POST /v1/releases/{id}/token", func(w http.ResponseWriter, r *http.Request) {
		var shown attest.FetchRequest
		assert.NoError(t, json.NewDecoder(r.Body).Decode(&shown))
		_ = json.NewEncoder(w).Encode(token(r.PathValue("id")+":"+string(shown.Evidence), time.Hour))
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

func TestAttest_FreeWhileServersFailAndTheIdentityChanges_GetsItsSession(t *testing.T) {
	f := newFixture(t, 204, 503, 503, 401, 429, 403, 204, bound)
	ca, err := f.read(agentapi.IdentityDir, agentapi.CAFile)
	require.NoError(t, err)
	f.put(agentapi.IdentityDir, agentapi.CAFile, "another")
	f.slept = func() {
		f.put(agentapi.IdentityDir, agentapi.CAFile, string(ca))
		f.put(agentapi.IdentityDir, agentapi.TokenFile, "rotated")
	}
	require.NoError(t, f.Attest(t.Context()))
	assert.Contains(t, waittest.Receive(t, f.calls), "/v1/bootstrap?wait=20&renew=false Bearer rotated")
	assert.Len(t, slices.Compact(f.times()), 7, "it pauses between any two calls")
	assert.Contains(t, f.logged.String(), "unknown authority")
	assert.Equal(t, 1, strings.Count(f.logged.String(), "answered 503"))
	assert.Equal(t, "first", f.file(agentapi.TokenFile))
	assert.Equal(t, "fix it", f.file(agentapi.TaskFile))
	assert.Contains(t, f.file(agentapi.SessionFile), `"name":"fix"`)
}

func TestAttest_AFinalAnswer_EndsItWithoutAToken(t *testing.T) {
	service := attestation(t)
	for want, answer := range map[string]any{"409": 409, "can no longer get a session": 410, "unknown firmware": agentapi.Release{URL: service, ID: "refused"}} {
		f := newFixture(t, answer)
		f.evidenceURL = service
		require.ErrorContains(t, f.Attest(t.Context()), want)
		assert.Empty(t, f.file(agentapi.TokenFile))
	}
}

func TestAttest_DirectMode_ShowsEvidenceForThePresentRelease(t *testing.T) {
	f, service := newFixture(t), attestation(t)
	release := func(id string) {
		f.put(agentapi.InputDir, agentapi.ReleaseFile, fmt.Sprintf(`{"attestUrl":%q,"release":%q,"nonce":"a+/="}`, service, id))
	}
	release("one")
	f.put(agentapi.InputDir, agentapi.SessionFile, "{}")
	f.put(agentapi.InputDir, agentapi.TaskFile, "fix it")
	f.claimMode, f.evidenceURL, f.slept = false, service+"/missing", func() { f.evidenceURL = service }
	require.NoError(t, f.Attest(t.Context()))
	assert.Contains(t, f.logged.String(), "or set "+EvidenceVariable)
	assert.Equal(t, "one:a+/=", f.file(agentapi.TokenFile))
	assert.Equal(t, "fix it", f.file(agentapi.TaskFile))

	release("two")
	_, err := f.deliver(t.Context(), true)
	require.NoError(t, err)
	assert.Equal(t, "two:a+/=", f.file(agentapi.TokenFile))
	assert.Contains(t, f.file(agentapi.ReleaseFile), "two")
}

func TestRenew_At80Percent_AgainAfterFailures_AndSlowlyAtTheSessionsEnd(t *testing.T) {
	const end = 10 * time.Minute
	f := newFixture(t, 503, 403, token("a", end), token("b", end), token("c", end), token("last", end), 410)
	f.put(agentapi.SessionDir, agentapi.TaskFile, "fix it")
	f.renew(t.Context(), epoch.Add(end))
	assert.Contains(t, waittest.Receive(t, f.calls), "8m0s /v1/bootstrap?wait=20&renew=true")
	assert.Equal(t, []string{"8m10s", "8m20s", "9m40s", "9m56s", "10m6s", "10m16s"}, f.times())
	assert.Equal(t, "last", f.file(agentapi.TokenFile))
	assert.Equal(t, "fix it", f.file(agentapi.TaskFile))
}

func TestActivity_AtTheStart_AfterOutputOrWork_AndAfterAFailure(t *testing.T) {
	for idleTimeout, want := range map[time.Duration][]string{
		12 * time.Second: {"0s", "6s", "9s", "18s"}, time.Hour: {"0s", "40s", "1m0s", "2m0s"}, 0: {"0s", "40s", "1m0s", "2m0s"},
	} {
		f := newFixture(t, 204, 503, 204, 410)
		var wrote atomic.Bool
		var round int
		var used time.Duration
		f.slept = func() {
			used += 3 * tick // an idle interpreter
			switch round++; round {
			case 2:
				wrote.Store(true)
			case 6:
				used += time.Second
			case 7:
				t.Fatal("it goes on after the session's end")
			}
		}
		f.reportActivity(t.Context(), idleTimeout, &wrote, func() time.Duration { return used })
		assert.Equal(t, want, f.times())
		assert.Regexp(t, "reporting activity.*503", f.logged.String())
	}
}
