package controller

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/server/leadership"
)

// endsWithin is how long the controllers may take to end with their context.
const endsWithin = 20 * time.Second

func TestRunEndsWithItsContextWhileNothingAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refuse := func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
		nowhere := &rest.Config{Host: "http://127.0.0.1:1", Dial: refuse}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		done := make(chan error, 1)
		go func() {
			done <- Run(ctx, Config{
				Host: nowhere, Loopback: nowhere, Namespace: "default",
				Election: leadership.DefaultElection(), Clock: clock.RealClock{},
			})
		}()
		select {
		case err := <-done:
			assert.NoError(t, err, "a failure of the controllers does not end the server")
		case <-time.After(endsWithin):
			t.Fatal("the controllers did not end with their context")
		}
	})
}

func TestRestartBackoff_IsBounded(t *testing.T) {
	backoff := restartBackoff
	for range 20 {
		assert.LessOrEqual(t, backoff.Step(), maxRestartDelay+maxRestartDelay/10)
	}
}
