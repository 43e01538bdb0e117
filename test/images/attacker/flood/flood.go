// Package flood sends requests of several kinds, each from some workers, and counts what they are answered. It is what test/abuse and the attacker's
// pod have in common. It refuses to know what is sent, and to judge an answer.
package flood

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// NoAnswer is counted for a request that the server did not answer.
const NoAnswer = "no answer"

// Kind is requests of one kind.
type Kind struct {
	Name string
	// Workers is how many send these requests beside each other, and Pause how long each of them pauses before each request, on average.
	Workers int
	Pause   time.Duration
	// Send sends one or more requests. It is called again until the time is over.
	Send func(context.Context, *Sender)
	// Opens has Send called once before the time begins and the other kinds compete with it. Otherwise a kind with few requests might get
	// no connection or no answer in a short run, and nothing would show that it reaches the server.
	Opens bool
}

// Result says how often requests of one kind got which answer: a status code, or a word where there was none.
type Result struct {
	Name    string         `json:"name"`
	Answers map[string]int `json:"answers"`
}

// Run sends requests of all kinds for as long as it is told.
func Run(ctx context.Context, during time.Duration, kinds []Kind) []Result {
	results := make([]Result, len(kinds))
	for i, kind := range kinds {
		results[i] = Result{Name: kind.Name, Answers: map[string]int{}}
		if kind.Opens {
			kind.Send(ctx, &Sender{pause: time.Nanosecond, answers: results[i].Answers})
		}
	}
	ctx, cancel := context.WithCancel(ctx) // without a deadline, because connections fail for it a moment before the context ends
	defer cancel()
	defer time.AfterFunc(during, cancel).Stop()
	var running sync.WaitGroup
	for i, kind := range kinds {
		sender := &Sender{pause: kind.Pause, answers: results[i].Answers}
		for range kind.Workers {
			running.Go(func() {
				for ctx.Err() == nil {
					kind.Send(ctx, sender)
				}
			})
		}
	}
	running.Wait()
	return results
}

// Sender sends the requests of one kind.
type Sender struct {
	pause time.Duration

	mu      sync.Mutex
	answers map[string]int
}

// Pause pauses before a request. It says whether there is still time for it.
func (s *Sender) Pause(ctx context.Context) bool {
	select {
	case <-time.After(rand.N(2 * s.pause)): // not always the same, so that workers do not keep step
		return true
	case <-ctx.Done():
		return false
	}
}

// Count counts an answer.
func (s *Sender) Count(answer string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[answer]++
}

// Do pauses, and sends a request.
func (s *Sender) Do(ctx context.Context, client *http.Client, method, url string, header http.Header, body []byte) {
	if s.Pause(ctx) {
		s.DoNow(ctx, client, method, url, header, body)
	}
}

// DoNow sends a request, and counts the answer. A request that was cut off because the time is over is not counted.
func (s *Sender) DoNow(ctx context.Context, client *http.Client, method, url string, header http.Header, body []byte) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		s.Count(err.Error())
		return
	}
	request.Header = header
	answer, err := client.Do(request)
	switch {
	case err == nil:
		s.Count(strconv.Itoa(answer.StatusCode))
		_, _ = io.Copy(io.Discard, answer.Body) // so that the connection can be used again
		_ = answer.Body.Close()
	case ctx.Err() == nil:
		s.Count(NoAnswer)
	}
}

// Merge adds up the results of two runs of the same kinds.
func Merge(a, b []Result) []Result {
	out := make([]Result, 0, len(a)+len(b))
	index := map[string]int{}
	for _, results := range [][]Result{a, b} {
		for _, r := range results {
			i, ok := index[r.Name]
			if !ok {
				i = len(out)
				index[r.Name] = i
				out = append(out, Result{Name: r.Name, Answers: map[string]int{}})
			}
			for answer, count := range r.Answers {
				out[i].Answers[answer] += count
			}
		}
	}
	return out
}
