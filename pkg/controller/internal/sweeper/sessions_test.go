package sweeper

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// codes are a session-api's answers by session or path. Any other is 404.
type codes map[string]int

func serve(t *testing.T, first codes) (string, *atomic.Value) {
	answers := &atomic.Value{}
	answers.Store(first)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Empty(t, r.Header.Get("Authorization"))
		w.Header().Set("Location", "/readyz")
		w.WriteHeader(cmp.Or(answers.Load().(codes)[strings.TrimPrefix(r.URL.Path, "/api/v1/sessions/")], 404))
	}))
	t.Cleanup(server.Close)
	return strings.Replace(server.URL, "//", "//user:password@", 1) + "/", answers
}

func TestAsk(t *testing.T) {
	for name, tt := range map[string]struct {
		earlier string // the sessions that it held when they were asked for
		now     codes
		want    Answer
		err     string
	}{
		"200: held":                             {"", codes{"s": 200}, Held, ""},
		"400: unknowable":                       {"", codes{"s": 400}, Unknowable, ""},
		"500: unanswered":                       {"", codes{"s": 500}, Unanswered, "answered 500: check its log"},
		"401: unanswered":                       {"", codes{"s": 401}, Unanswered, "no credentials"},
		"a redirect: not followed":              {"", codes{"s": 302, "/readyz": 200}, Unanswered, "answered 302"},
		"a witness: missing":                    {"a", codes{"a": 200, "/readyz": 200}, Missing, ""},
		"only /healthz, as in Omnia: missing":   {"a", codes{"a": 200, "/healthz": 200}, Missing, ""},
		"the last witness ended: another does":  {"a b b b", codes{"a": 200, "/readyz": 200}, Missing, ""},
		"many witnesses: only the latest count": {"a b c d", codes{"a": 200, "/readyz": 200}, Doubtful, ""},
		"no witness: doubtful":                  {"", codes{"a": 200, "/readyz": 200}, Doubtful, ""},
		"the witness gets 500: doubtful":        {"a", codes{"a": 500, "/readyz": 200}, Doubtful, ""},
		"404 for every session: doubtful":       {"a s", codes{"/readyz": 200}, Doubtful, ""},
		"404 for everything: unanswered":        {"a", codes{}, Unanswered, "not ready (status 404)"},
		"alive but not ready: unanswered":       {"a", codes{"a": 200, "/readyz": 503, "/healthz": 200}, Unanswered, "not ready (status 503)"},
	} {
		t.Run(name, func(t *testing.T) {
			c := NewSessionAPI()
			url, answers := serve(t, nil)
			for id := range strings.FieldsSeq(tt.earlier) {
				answers.Store(codes{id: 200})
				_, err := c.Ask(t.Context(), url, id)
				require.NoError(t, err)
			}
			answers.Store(tt.now)
			got, err := c.Ask(t.Context(), url, "s")
			assert.Equal(t, tt.want.String(), got.String())
			if tt.err == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.err)
			}
		})
	}
}

func TestAsk_WitnessOfAnotherURL_DoesNotCount(t *testing.T) {
	c := NewSessionAPI()
	one, _ := serve(t, codes{"a": 200})
	other, _ := serve(t, codes{"a": 200, "/readyz": 200})
	held, _ := c.Ask(t.Context(), one, "a")
	doubtful, _ := c.Ask(t.Context(), other, "s")
	assert.Equal(t, []Answer{Held, Doubtful}, []Answer{held, doubtful})
}

func TestAsk_CannotBeReached_IsUnanswered(t *testing.T) {
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	waittest.CloseAtEnd(t, silent)
	c := NewSessionAPI()
	require.Positive(t, c.http.Timeout)
	c.http.Timeout = 10 * time.Millisecond
	for url, says := range map[string]string{silent.URL: "check that it runs", "://": "correct sessionURL"} {
		got, err := c.Ask(t.Context(), url, "s")
		assert.Equal(t, Unanswered, got)
		assert.ErrorContains(t, err, says)
	}
}
