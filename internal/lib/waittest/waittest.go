// Package waittest bounds the waits of tests, so that a test whose subject hangs fails at the line that waits, instead
// of blocking its whole package. Tests inside a synctest bubble do not need it, because a deadlock fails them at once.
//
// Like t.Fatal, its functions must be called from the goroutine that runs the test.
package waittest

import (
	"context"
	"net/http/httptest"
	"runtime/pprof"
	"strings"
	"testing"
	"time"
)

// Patience is how long a test waits for something that is bound to happen. It is far longer than an overloaded machine
// needs, and only a failing test spends it.
const Patience = time.Minute

// Receive returns the next value from a channel, or the zero value if the channel is closed.
func Receive[T any](t testing.TB, from <-chan T) T {
	t.Helper()
	var value T
	select {
	case value = <-from:
	case <-time.After(Patience):
		var stacks strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder never fails
		t.Fatalf("still waiting after %s\n%s", Patience, &stacks)
	}
	return value
}

// Call calls a function that may block, such as a WaitGroup's Wait. The function runs in another goroutine.
func Call(t testing.TB, blocking func()) {
	t.Helper()
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		blocking()
	}()
	Receive(t, returned)
}

// Result is Call for a function that returns a value.
func Result[T any](t testing.TB, blocking func() T) T {
	t.Helper()
	var result T
	Call(t, func() { result = blocking() })
	return result
}

// Context returns the test's context with a deadline of Patience from now.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	t.Cleanup(cancel)
	return ctx
}

// CloseAtEnd closes a server and its connections when the test ends. The server's own Close waits for its handlers
// without a limit.
func CloseAtEnd(t testing.TB, server *httptest.Server) {
	t.Helper()
	t.Cleanup(func() {
		t.Helper()
		server.CloseClientConnections()
		Call(t, server.Close)
	})
}
