package renewals

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// MaxDelay is how long a renewal may wait for others. It is also the time between the batches of one namespace.
	MaxDelay = 250 * time.Millisecond
	// batchTimeout outlasts the requests in a batch, which end by their own contexts.
	batchTimeout = 20 * time.Second
)

type delayKey struct{}

// MayDelay returns a context whose acquire may become part of a batch. It must be one that does not wait for a sandbox.
func MayDelay(ctx context.Context) context.Context { return context.WithValue(ctx, delayKey{}, true) }

// Transport collects the renewals of each namespace. The first one after a pause is sent at once, by itself.
type Transport struct {
	next  http.RoundTripper
	clock clock.Clock

	mu sync.Mutex
	// waiting has an entry, by URL, for each namespace that has sent renewals within MaxDelay.
	waiting map[string][]*renewal
}

type renewal struct {
	request *http.Request
	// answered gets the response, or the zero value if the request must be sent by itself.
	answered chan response
}

// NewTransport returns a Transport whose requests must already have their caller's token and the gateway's own.
func NewTransport(next http.RoundTripper, clock clock.Clock) *Transport {
	return &Transport{next: next, clock: clock, waiting: map[string][]*renewal{}}
}

// RoundTrip sends a request by itself unless its context is from MayDelay. It does so too if the batch has failed,
// because a renewal is safe to repeat.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Context().Value(delayKey{}) == nil || r.Method != http.MethodPost || r.GetBody == nil {
		return t.next.RoundTrip(r)
	}
	own := &renewal{request: r, answered: make(chan response, 1)}
	if !t.join(own) {
		return t.next.RoundTrip(r)
	}
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case answer := <-own.answered:
		if answer.Code == 0 {
			return t.next.RoundTrip(r)
		}
		return &http.Response{
			Request: r, StatusCode: answer.Code, Header: http.Header{"Content-Type": {"application/json"}},
			Body: io.NopCloser(strings.NewReader(answer.Body)),
		}, nil
	}
}

// join reports whether a renewal has joined the next batch.
func (t *Transport) join(one *renewal) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	url := one.request.URL.String()
	earlier, busy := t.waiting[url]
	if busy {
		t.waiting[url] = append(earlier, one)
	} else {
		t.waiting[url] = nil
		go t.sendWhileBusy(url)
	}
	return busy
}

func (t *Transport) sendWhileBusy(url string) {
	for {
		<-t.clock.After(MaxDelay)
		due := t.take(url)
		if len(due) == 0 {
			return
		}
		for batch := range slices.Chunk(due, maxBatch) {
			go t.answer(batch)
		}
	}
}

func (t *Transport) take(url string) []*renewal {
	t.mu.Lock()
	defer t.mu.Unlock()
	due := t.waiting[url]
	t.waiting[url] = nil
	if len(due) == 0 {
		delete(t.waiting, url)
	}
	return due
}

func (t *Transport) answer(batch []*renewal) {
	answers, err := t.send(batch)
	if err != nil || len(answers) != len(batch) {
		answers = make([]response, len(batch))
	}
	for i, one := range batch {
		one.answered <- answers[i]
	}
}

// send returns no responses if the server has not understood the batch.
func (t *Transport) send(batch []*renewal) (answers []response, _ error) {
	body, err := encode(batch)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), batchTimeout)
	defer cancel()
	first := batch[0].request
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, first.URL.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = first.Header.Clone()
	r.Header.Del(v1alpha1.CallerTokenHeader)
	r.Header.Set("Content-Type", mediaType)
	answer, err := t.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.Header.Get("Content-Type") == mediaType {
		err = json.NewDecoder(io.LimitReader(answer.Body, maxBytes)).Decode(&answers)
	}
	return answers, err
}

func encode(batch []*renewal) ([]byte, error) {
	requests := make([]request, len(batch))
	for i, one := range batch {
		body, err := one.request.GetBody()
		if err != nil {
			return nil, err
		}
		text, err := io.ReadAll(body)
		if err != nil {
			return nil, err
		}
		requests[i] = request{Token: one.request.Header.Get(v1alpha1.CallerTokenHeader), Body: string(text)}
	}
	return json.Marshal(requests)
}
