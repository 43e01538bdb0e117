package terminal

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// typist types its next line each time that it sees a question.
type typist struct {
	keyboard *io.PipeWriter
	lines    []string
}

func (t *typist) Write(question []byte) (int, error) {
	if len(t.lines) == 0 {
		return len(question), t.keyboard.Close()
	}
	_, err := io.WriteString(t.keyboard, t.lines[0])
	t.lines = t.lines[1:]
	return len(question), err
}

func TestAsk_OnlyAnAnswerToTheQuestionCounts(t *testing.T) {
	from, keyboard := io.Pipe()
	in := NewInput(from)
	in.Chunks()
	_, err := io.WriteString(keyboard, "yes\n")
	require.NoError(t, err)
	require.Eventually(t, func() bool { return len(in.Chunks()) > 0 }, waittest.Patience, time.Millisecond)

	user := &typist{keyboard, []string{"\n", "yesterday\n", " N\r\n"}}
	answer, err := in.Ask(waittest.Context(t), user, "Write?", "yes", "no")
	require.NoError(t, err)
	assert.Equal(t, "no", answer)
	_, err = in.Ask(waittest.Context(t), user, "Write?", "yes", "no")
	assert.ErrorIs(t, err, io.EOF)
}
