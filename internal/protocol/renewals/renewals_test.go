package renewals

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// api plays the server's own handlers. It answers with the request's token and body.
func api(w http.ResponseWriter, r *http.Request) {
	token := r.Header.Get(v1alpha1.CallerTokenHeader)
	switch {
	case r.Header.Get("Content-Type") != "application/json":
		w.WriteHeader(http.StatusUnsupportedMediaType)
		return
	case token == "revoked":
		w.WriteHeader(http.StatusUnauthorized)
	case token == "panics":
		panic("a bug")
	default:
		w.WriteHeader(http.StatusCreated)
	}
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "%s %s", token, body)
}

// wire plays kube-apiserver, and counts the requests that pass it.
type wire struct {
	server http.Handler
	mu     sync.Mutex
	passed int
}

func newWire(byGateway bool) *wire {
	return &wire{server: Split(http.HandlerFunc(api), func(*http.Request) bool { return byGateway })}
}

func (w *wire) RoundTrip(r *http.Request) (*http.Response, error) {
	w.mu.Lock()
	w.passed++
	w.mu.Unlock()
	answer := httptest.NewRecorder()
	w.server.ServeHTTP(answer, r)
	return answer.Result(), nil
}

func urlOf(namespace string) string {
	return "https://api.example.com" + strings.Replace(acquirePath, "*", namespace, 1)
}

func acquire(ctx context.Context, by http.RoundTripper, namespace, token, body string) string {
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, urlOf(namespace), strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(v1alpha1.CallerTokenHeader, token)
	answer, err := by.RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = answer.Body.Close() }()
	text, _ := io.ReadAll(answer.Body)
	return fmt.Sprintf("%d %s", answer.StatusCode, text)
}

// inBubble runs a test in which time passes only while everything waits.
func inBubble(t *testing.T, w *wire, test func(t *testing.T, ctx context.Context, by *Transport)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, MayDelay(t.Context()), NewTransport(w, clock.RealClock{}))
		time.Sleep(2 * MaxDelay) // until the transport has seen a pause
	})
}

func TestManyRenewals_EachGetsItsOwnAnswer(t *testing.T) {
	const renewals = 1 + maxBatch + 10
	for name, tt := range map[string]struct {
		understood bool
		requests   int
	}{
		"in batches": {true, 3},
		"by themselves, if the server refuses a batch": {false, 2 + renewals},
	} {
		w := newWire(tt.understood)
		inBubble(t, w, func(t *testing.T, ctx context.Context, by *Transport) {
			began := time.Now()
			var all sync.WaitGroup
			for i := range renewals {
				token, code := fmt.Sprint("token-", i), 201
				if i%7 == 3 {
					token, code = "revoked", 401
				}
				all.Go(func() {
					assert.Equal(t, fmt.Sprint(code, " ", token, " ", i), acquire(ctx, by, "team", token, fmt.Sprint(i)))
				})
			}
			all.Wait()
			assert.Equal(t, MaxDelay, time.Since(began), name)
		})
		assert.Equal(t, tt.requests, w.passed, name)
	}
}

func TestRequest_IsNotDelayed_UnlessItsNamespaceIsBusyAndItMayBe(t *testing.T) {
	inBubble(t, newWire(true), func(t *testing.T, ctx context.Context, by *Transport) {
		took := func(ctx context.Context, namespace string) time.Duration {
			began := time.Now()
			require.Equal(t, "201 token body", acquire(ctx, by, namespace, "token", "body"))
			return time.Since(began)
		}
		assert.Zero(t, took(ctx, "team"), "the first")
		assert.Zero(t, took(ctx, "other"), "another namespace's")
		assert.Zero(t, took(t.Context(), "team"), "one for which a call waits")
		assert.Equal(t, MaxDelay, took(ctx, "team"))
		time.Sleep(MaxDelay + time.Millisecond)
		assert.Zero(t, took(ctx, "team"), "after a pause")
	})
}

func TestRenewalInABatch_ThatPanicsOrIsCancelled_FailsAlone(t *testing.T) {
	inBubble(t, newWire(true), func(t *testing.T, ctx context.Context, by *Transport) {
		acquire(ctx, by, "team", "first", "")
		impatient, cancel := context.WithTimeout(ctx, MaxDelay/2)
		defer cancel()
		var all sync.WaitGroup
		all.Go(func() { assert.Equal(t, "500 ", acquire(ctx, by, "team", "panics", "")) })
		all.Go(func() { assert.Equal(t, "context deadline exceeded", acquire(impatient, by, "team", "token", "")) })
		all.Go(func() { assert.Equal(t, "201 token body", acquire(ctx, by, "team", "token", "body")) })
		all.Wait()
	})
}

func TestSplit_RefusesWhatIsNoBatchOfRenewals(t *testing.T) {
	for name, tt := range map[string]struct {
		url, body string
		code      int
	}{
		"too many":       {urlOf("team"), "[" + strings.Repeat("{},", maxBatch) + "{}]", 400},
		"too large":      {urlOf("team"), `[{"token":"` + strings.Repeat("a", maxBytes) + `"}]`, 400},
		"no array":       {urlOf("team"), "{}", 400},
		"another action": {strings.Replace(urlOf("team"), "acquire", "release", 1), "[{}]", 415},
	} {
		r, answer := httptest.NewRequest(http.MethodPost, tt.url, strings.NewReader(tt.body)), httptest.NewRecorder()
		r.Header.Set("Content-Type", mediaType)
		newWire(true).server.ServeHTTP(answer, r)
		assert.Equal(t, tt.code, answer.Code, name)
	}
}
