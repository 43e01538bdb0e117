package filesystem

import (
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
		end := AwaitTurn()
		var admitted atomic.Int32
		for range 2 * maxTurns {
			go func() {
				AwaitTurn()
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
