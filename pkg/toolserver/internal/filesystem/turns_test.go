package filesystem

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestAwaitTurn_FewWorkAtOnce_AndOneThatHangsLosesItsTurn(t *testing.T) {
	defer func(original chan struct{}) { turns = original }(turns)
	synctest.Test(t, func(t *testing.T) {
		turns = make(chan struct{}, maxTurns)
		end := awaitTurn(nil).end
		var admitted atomic.Int32
		for range 2 * maxTurns {
			go func() {
				awaitTurn(nil)
				admitted.Add(1)
			}()
		}
		synctest.Wait()
		assert.EqualValues(t, maxTurns-1, admitted.Load())
		end()
		end()
		synctest.Wait()
		assert.EqualValues(t, maxTurns, admitted.Load())
		<-time.After(maxTurn)
		synctest.Wait()
		assert.EqualValues(t, 2*maxTurns, admitted.Load())
	})
}

func TestTurn_IsGivenUpWhileTheClientIsAwaited(t *testing.T) {
	held := awaitTurn(nil)
	client := transferFunc(func([]byte) (int, error) {
		assert.Empty(t, turns)
		return 7, io.EOF
	})
	paused := pausing{turn: held, Reader: client, Writer: client}
	for _, transfer := range []transferFunc{paused.Read, paused.Write} {
		n, err := transfer(nil)
		assert.Equal(t, 7, n)
		assert.ErrorIs(t, err, io.EOF)
		assert.Len(t, turns, 1, "it has a new turn")
	}
	held.end()
	assert.Empty(t, turns)
}

type transferFunc func([]byte) (int, error)

func (f transferFunc) Read(data []byte) (int, error)  { return f(data) }
func (f transferFunc) Write(data []byte) (int, error) { return f(data) }

func TestPause_WaitsForWork_AndHoldsUpFurtherWork(t *testing.T) {
	defer func(original chan struct{}) { turns = original }(turns)
	synctest.Test(t, func(t *testing.T) {
		turns = make(chan struct{}, maxTurns)
		working := awaitTurn(nil)
		paused := make(chan func(), 1)
		go func() { paused <- Pause() }()
		synctest.Wait()
		assert.Empty(t, paused)
		working.end()
		resume := <-paused

		admitted := make(chan *turn, 1)
		go func() { admitted <- awaitTurn(nil) }()
		synctest.Wait()
		assert.Empty(t, admitted)
		resume()
		(<-admitted).end()
	})
}
