package front

import (
	"context"
	"io"
	"net/http"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/filesystem"
)

// takingTurns wraps a handler that works on files. It gives up its turn whenever it waits for the client.
func takingTurns(serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		t := &turn{end: filesystem.AwaitTurn()}
		defer func() { t.end() }()
		r = r.WithContext(r.Context())
		r.Body = pausingBody{r.Body, t}
		return serve(pausingWriter{w, t}, r)
	}
}

// inTurn wraps a procedure that works on files.
func inTurn[In, Out any](serve func(context.Context, *In) (*Out, error)) func(context.Context, *In) (*Out, error) {
	return func(ctx context.Context, in *In) (*Out, error) {
		defer filesystem.AwaitTurn()()
		return serve(ctx, in)
	}
}

type turn struct{ end func() }

func (t *turn) pauseFor(transfer func([]byte) (int, error), data []byte) (int, error) {
	t.end()
	defer func() { t.end = filesystem.AwaitTurn() }()
	return transfer(data)
}

type pausingBody struct {
	io.ReadCloser
	turn *turn
}

func (b pausingBody) Read(data []byte) (int, error) { return b.turn.pauseFor(b.ReadCloser.Read, data) }

type pausingWriter struct {
	http.ResponseWriter
	turn *turn
}

func (w pausingWriter) Write(data []byte) (int, error) {
	return w.turn.pauseFor(w.ResponseWriter.Write, data)
}

// Unwrap is for http.ResponseController.
func (w pausingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
