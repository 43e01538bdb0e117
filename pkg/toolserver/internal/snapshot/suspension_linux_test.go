package snapshot

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// suspendable is a container that lets its processes continue at the end of the test.
func suspendable(t *testing.T) *container {
	c := listed(t, Config{})
	t.Cleanup(func() { c.reports(http.MethodDelete, "1000", "") })
	return c
}

// suspends takes the snapshot for suspension 5.
func (c *container) suspends() *http.Response {
	return c.call(http.MethodGet, archiveURL+"&suspension=5", nil).Result()
}

func (c *container) reports(method, suspension, refusal string) int {
	url := snapshotapi.SuspensionPath + "?sandbox=uid&suspension=" + suspension
	answer := httptest.NewRecorder()
	c.mux.ServeHTTP(answer, httptest.NewRequest(method, url, strings.NewReader(refusal)))
	return answer.Code
}

// holds reports whether a request is still waiting when its caller gives up.
func (c *container) holds(method, url string) bool {
	ctx, cancel := context.WithTimeout(c.t.Context(), 20*time.Millisecond)
	defer cancel()
	answer := httptest.NewRecorder()
	c.mux.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, method, url, nil))
	return answer.Code == http.StatusGatewayTimeout
}

func TestSuspension_KeepsEverythingStopped_UntilTheServerAbortsIt(t *testing.T) {
	c := suspendable(t)
	isStopped := startProcess(t)
	assert.Equal(t, snapshotapi.ResultComplete, c.suspends().Trailer.Get(snapshotapi.ResultTrailer))
	assert.True(t, isStopped())
	assert.True(t, c.holds(http.MethodPost, "/mcp"))
	assert.True(t, c.holds(http.MethodGet, "/files"))

	assert.Equal(t, http.StatusOK, c.call(http.MethodGet, archiveURL, nil).Code, "a fork's snapshot")
	assert.Equal(t, http.StatusNoContent, c.reports(http.MethodDelete, "4", ""), "about an earlier suspension")
	assert.True(t, isStopped())

	assert.Equal(t, http.StatusNoContent, c.reports(http.MethodDelete, "5", ""))
	assert.False(t, isStopped())
	assert.Equal(t, http.StatusOK, c.call(http.MethodPost, "/mcp", nil).Code)

	assert.Equal(t, http.StatusUnprocessableEntity, c.suspends().StatusCode, "an order that comes too late")
	assert.Equal(t, http.StatusNoContent, c.reports(http.MethodPut, "5", "too late"))
	assert.False(t, isStopped())
	assert.True(t, c.isOpen())
}

func TestSuspension_ThatIsOverdue_ServesDownloadsButNoCommands_AlsoIfNoTakeHasArrived(t *testing.T) {
	c := suspendable(t)
	c.write("file", "wanted")
	isStopped := startProcess(t)
	assert.Equal(t, http.StatusBadRequest, c.reports(http.MethodPut, "5", ""))
	assert.Equal(t, http.StatusBadRequest, c.reports(http.MethodPut, "five", "it is overdue"))
	require.Equal(t, http.StatusNoContent, c.reports(http.MethodPut, "5", "it is overdue"))
	assert.True(t, isStopped())

	assert.Equal(t, "wanted", c.call(http.MethodGet, "/files", nil).Body.String())
	assert.Equal(t, http.StatusOK, c.call(http.MethodPost, "/filesystem.Filesystem/ListDir", nil).Code)
	for _, url := range []string{"/files", "/execute", "/process.Process/Start", "/filesystem.Filesystem/Move"} {
		answer := c.call(http.MethodPost, url, nil)
		assert.GreaterOrEqual(t, answer.Code, http.StatusBadRequest, url)
		assert.Contains(t, answer.Body.String(), "it is overdue", url)
	}
	assert.Equal(t, http.StatusOK, c.call(http.MethodPost, "/mcp", nil).Code, "its tools ask for the Refusal")
	assert.EqualError(t, AwaitOpen(c.config.StateDir), "it is overdue")

	assert.Equal(t, snapshotapi.ResultComplete, c.suspends().Trailer.Get(snapshotapi.ResultTrailer), "a retry")
	assert.True(t, isStopped())
	assert.EqualError(t, c.Refusal(), "it is overdue")
}

func TestSuspension_AProcessAppearsDuringTheTake_TheNextTakeStopsIt(t *testing.T) {
	c := suspendable(t)
	large := make([]byte, 32<<20) // more than the connection buffers
	_, _ = rand.Read(large)
	c.write("large", string(large))
	server := c.serve()
	answer, err := server.Client().Get(server.URL + archiveURL + "&suspension=5")
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	_, err = io.ReadFull(answer.Body, make([]byte, 1000))
	require.NoError(t, err)

	isStopped := startProcess(t)
	_, err = io.Copy(io.Discard, answer.Body)
	require.NoError(t, err)
	assert.Equal(t, snapshotapi.ResultContinued, answer.Trailer.Get(snapshotapi.ResultTrailer))

	assert.Equal(t, snapshotapi.ResultComplete, c.suspends().Trailer.Get(snapshotapi.ResultTrailer))
	assert.True(t, isStopped())
	c.reports(http.MethodDelete, "5", "")
	assert.Eventually(t, func() bool { return !isStopped() }, waittest.Patience, tick)
}
