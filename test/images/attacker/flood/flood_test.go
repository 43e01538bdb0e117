package flood

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func TestRun_CountsAnswers_ButNotWhatItCutsOff(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) > 3 {
			cancel()
			<-r.Context().Done()
		}
		w.WriteHeader(http.StatusUnauthorized)
	}))
	waittest.CloseAtEnd(t, server)
	results := Run(ctx, time.Minute, []Kind{{Name: "a", Workers: 1, Pause: time.Millisecond, Send: func(ctx context.Context, s *Sender) {
		s.Do(ctx, server.Client(), http.MethodGet, server.URL, nil, nil)
	}}})
	assert.Equal(t, []Result{{"a", map[string]int{"401": 3}}}, results)
}

func TestRun_AKindThatOpens_IsAnsweredHoweverShortTheRun(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	waittest.CloseAtEnd(t, server)
	results := Run(t.Context(), 0, []Kind{{Name: "a", Workers: 1, Pause: time.Hour, Opens: true, Send: func(ctx context.Context, s *Sender) {
		s.Do(ctx, server.Client(), http.MethodGet, server.URL, nil, nil)
	}}})
	assert.Equal(t, []Result{{"a", map[string]int{"404": 1}}}, results)
}

func TestDo_NobodyListens_NoAnswer(t *testing.T) {
	s := &Sender{pause: time.Millisecond, answers: map[string]int{}}
	s.Do(t.Context(), http.DefaultClient, http.MethodGet, "http://127.0.0.1:1", nil, nil)
	assert.Equal(t, map[string]int{NoAnswer: 1}, s.answers)
}

func TestMerge(t *testing.T) {
	a := []Result{{"x", map[string]int{"200": 1, "429": 2}}, {"y", map[string]int{"200": 1}}}
	b := []Result{{"y", map[string]int{"200": 3}}, {"z", map[string]int{"401": 4}}}
	assert.Equal(t, []Result{{"x", map[string]int{"200": 1, "429": 2}}, {"y", map[string]int{"200": 4}}, {"z", map[string]int{"401": 4}}}, Merge(a, b))
	assert.Equal(t, 1, a[1].Answers["200"], "what is merged stays as it was")
}
