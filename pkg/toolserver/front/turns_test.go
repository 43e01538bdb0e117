package front

import (
	"io"
	"net/http/httptest"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTurn_IsGivenUpWhileTheClientIsAwaited(t *testing.T) {
	var ended int
	held := &turn{end: func() { ended++ }}
	_, err := pausingBody{io.NopCloser(iotest.ErrReader(io.EOF)), held}.Read(nil)
	require.ErrorIs(t, err, io.EOF)
	assert.Equal(t, 1, ended)
	held.end()
	assert.Equal(t, 1, ended, "it has a new turn")

	held.end = func() { ended++ }
	answer := httptest.NewRecorder()
	_, err = pausingWriter{answer, held}.Write([]byte("text"))
	require.NoError(t, err)
	held.end()
	assert.Equal(t, 2, ended)
	assert.Equal(t, "text", answer.Body.String())
}
