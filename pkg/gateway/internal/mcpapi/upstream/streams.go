package upstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"
)

// sharedStream is the one stream on which a server of the SSE transport answers all calls of a session.
type sharedStream struct {
	waiting sync.Map     // of a request's ID to its *listener
	large   atomic.Int64 // the size of a large message while it is read
}

// listener is a call that waits for its messages.
type listener struct {
	messages chan *message
	gone     chan struct{}
	reserve  Reserve
}

// openStream asks for the stream, whose first event says where requests are posted.
func (s *Session) openStream(ctx context.Context) error {
	stream := &sharedStream{}
	s.stream = stream
	defer context.AfterFunc(ctx, func() { s.end(ctx.Err()) })()
	answer, err := s.get()
	if err != nil {
		return err
	}
	from := newEvents(answer.Body, func(size int) error {
		stream.large.Store(int64(size))
		return stream.reserve(size)
	})
	data, err := from.next("endpoint")
	if err != nil {
		return fmt.Errorf("reading the event endpoint: %w", err)
	}
	named, err := s.endpoint.URL.Parse(string(data))
	if err != nil || len(data) > maxName {
		return fmt.Errorf("the event endpoint names %.100q, which is too long or not a valid URL", data)
	}
	s.endpoint.URL = &url.URL{Scheme: "http", Host: s.endpoint.URL.Host, Path: named.Path, RawQuery: named.RawQuery}
	go func() { s.end(s.deliver(from)) }()
	return nil
}

// get asks for a stream, which ends with the session.
func (s *Session) get() (*http.Response, error) {
	answer, err := s.roundTrip(s.ctx, http.MethodGet, nil, nil)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		return nil, errors.Join(statusOf(answer), answer.Body.Close())
	}
	context.AfterFunc(s.ctx, func() { _ = answer.Body.Close() })
	return answer, nil
}

// answerPings listens to what a server of streamable HTTP sends between calls. Playwright's closes its browser if a ping is not answered.
func (s *Session) answerPings() {
	asked := make(chan struct{})
	go func() {
		answer, err := s.get()
		if close(asked); err != nil {
			return // A server need not have such a stream.
		}
		defer func() { _ = answer.Body.Close() }()
		_, _ = s.await(Call{}, newEvents(answer.Body, func(int) error { return errUnasked }).message) // Calls go on without it.
	}()
	select {
	case <-asked:
	case <-time.After(streamTimeout): // It may send no header before its first event.
	}
}

var errUnasked = errors.New("the sandbox sent a large message that no call is waiting for")

// reserve charges a large message to one of the calls that wait, because nothing says yet whose it is.
func (s *sharedStream) reserve(size int) error {
	payer, reserve := "", Reserve(func(int) error { return errUnasked })
	for id, waiting := range s.waiting.Range {
		if id.(string) > payer {
			payer, reserve = id.(string), waiting.(*listener).reserve
		}
	}
	return reserve(size)
}

// leave ends a call's wait. Half a large message is not kept unless another call pays for it.
func (s *Session) leave(id string, l *listener) {
	s.stream.waiting.Delete(id)
	close(l.gone)
	if size := s.stream.large.Load(); size > 0 {
		if err := s.stream.reserve(int(size)); err != nil {
			s.end(err)
		}
	}
}

// deliver gives each message to its call, until the stream ends.
func (s *Session) deliver(from *events) error {
	for {
		m, err := from.message()
		if err != nil {
			return err
		}
		s.stream.large.Store(0)
		if m.Method != "" && m.ID != nil {
			s.reply(m)
			continue
		}
		call := struct{ ProgressToken json.RawMessage }{m.ID}
		_ = json.Unmarshal(m.Params, &call) // A result has no params.
		if found, ok := s.stream.waiting.Load(string(call.ProgressToken)); ok {
			select {
			case found.(*listener).messages <- m:
			case <-found.(*listener).gone:
			}
		}
	}
}

// exchangeOnStream posts a request, and waits for its answer on the stream.
func (s *Session) exchangeOnStream(ctx context.Context, request *message, call Call) (json.RawMessage, error) {
	l := &listener{messages: make(chan *message), gone: make(chan struct{}), reserve: call.Reserve}
	s.stream.waiting.Store(string(request.ID), l)
	defer s.leave(string(request.ID), l)
	if err := s.send(ctx, request); err != nil {
		return nil, err
	}
	return s.await(call, func() (*message, error) {
		select {
		case m := <-l.messages:
			return m, nil
		case <-s.ctx.Done():
			return nil, context.Cause(s.ctx)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
}
