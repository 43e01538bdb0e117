package front

import (
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

type countedFlushes struct {
	*httptest.ResponseRecorder
	count int
}

func (c *countedFlushes) Flush() { c.count++ }

func TestEventStream_AShortCommand_IsNotFlushedBeforeItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := &countedFlushes{ResponseRecorder: httptest.NewRecorder()}
		events := newEventStream(answer, maxKeepAlive)
		events.start(7)
		events.send(dataOf(process.Stdout, []byte("a")))
		events.end(ErrEnding)
		<-time.After(2 * maxKeepAlive)
		assert.Zero(t, answer.count)
		assert.Regexp(t, `(?s)"start":{"pid":7}.*"stdout":"YQ==".*"error":{"code":"unavailable"[^}]*}}$`, answer.Body)
	})
}

func TestEventStream_ALongCommand_IsFlushedAtEachEvent_AndKeptAliveInSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := &countedFlushes{ResponseRecorder: httptest.NewRecorder()}
		events := newEventStream(answer, maxKeepAlive)
		defer events.end(nil)
		after := func(wait time.Duration) (flushes, keepAlives int) {
			<-time.After(wait)
			synctest.Wait()
			events.mu.Lock()
			defer events.mu.Unlock()
			return answer.count, strings.Count(answer.Body.String(), "keepalive")
		}
		events.start(7)
		flushes, _ := after(flushDelay)
		assert.Equal(t, 1, flushes)
		after(maxKeepAlive - 1)
		events.send(dataOf(process.Stdout, []byte("a")))
		flushes, keepAlives := after(maxKeepAlive - 1)
		assert.Equal(t, 2, flushes)
		assert.Zero(t, keepAlives)
		flushes, keepAlives = after(1)
		assert.Equal(t, 3, flushes)
		assert.Equal(t, 1, keepAlives)
	})
}

func TestEventStream_AfterTheEndEvent_SendsNoKeepAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := httptest.NewRecorder()
		events := newEventStream(answer, maxKeepAlive)
		events.start(7)
		events.send(processapi.Event{End: &processapi.EndEvent{}})
		<-time.After(2 * maxKeepAlive)
		events.end(nil)
		assert.NotContains(t, answer.Body.String(), "keepalive")
	})
}
