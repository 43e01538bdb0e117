package mcptools

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOutput_ByteByByte_SentInWholeCharacters(t *testing.T) {
	var sent []string
	out := &output{send: func(_, text string) { sent = append(sent, text) }}
	for _, b := range []byte("aé€😀\xe2b") {
		out.write([]byte{b})
	}
	assert.Equal(t, []string{"a", "é", "€", "😀", "\ufffdb"}, sent)
}

func TestLargeMessages_TakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns, began := make(chan struct{}, 1), time.Now()
		next := func(ctx context.Context) *request { return &request{ctx: ctx, largeMessage: turns} }
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		first := next(ctx)
		first.awaitTurn(largeSize)
		first.awaitTurn(largeSize)
		next(t.Context()).awaitTurn(largeSize - 1)
		assert.Zero(t, time.Since(began), "neither its own answer nor a small message waits")
		next(t.Context()).awaitTurn(largeSize)
		assert.Equal(t, time.Second, time.Since(began), "a turn ends with its request")
		next(t.Context()).awaitTurn(largeSize)
		assert.Equal(t, time.Second+maxTurn, time.Since(began), "a slow request loses its turn")
	})
}
