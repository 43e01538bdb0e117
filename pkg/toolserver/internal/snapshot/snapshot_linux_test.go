package snapshot

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/archive"
)

const (
	tick       = 5 * time.Millisecond
	archiveURL = snapshotapi.ArchivePath + "?sandbox=uid"
)

// container is one run of a tool server. Its only other route answers with the content of /file.
type container struct {
	*Service
	t    *testing.T
	root string
	mux  *http.ServeMux
}

func newContainer(t *testing.T, config Config) *container {
	c := &container{t: t, root: t.TempDir(), mux: http.NewServeMux()}
	require.NoError(t, os.Mkdir(filepath.Join(c.root, "volume"), 0o755))
	var err error
	config.Tree, err = archive.NewTree(c.root, []string{"/volume"}, nil)
	require.NoError(t, err)
	config.Sandbox = "uid"
	if config.StateDir == "" {
		config.StateDir = t.TempDir()
	}
	c.Service = New(config)
	c.Register(c.mux, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, c.read("file")) }))
	return c
}

func listed(t *testing.T, config Config) *container {
	c := newContainer(t, config)
	c.List()
	return c
}

func (c *container) isOpen() bool { return c.gate.current().isOpen() }

func (c *container) write(name, content string) {
	require.NoError(c.t, os.WriteFile(filepath.Join(c.root, name), []byte(content), 0o644))
}

func (c *container) read(name string) string {
	content, _ := os.ReadFile(filepath.Join(c.root, name))
	return string(content)
}

func (c *container) call(method, url string, body io.Reader) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	c.mux.ServeHTTP(answer, httptest.NewRequestWithContext(c.t.Context(), method, url, body))
	return answer
}

// begin makes a call that must be held. It needs a synctest bubble.
func (c *container) begin(method, url string, body io.Reader) <-chan *httptest.ResponseRecorder {
	answer := make(chan *httptest.ResponseRecorder, 1)
	go func() { answer <- c.call(method, url, body) }()
	synctest.Wait()
	require.Empty(c.t, answer, "%s %s was not held", method, url)
	return answer
}

func (c *container) put(query string, archive []byte) *httptest.ResponseRecorder {
	return c.call(http.MethodPut, archiveURL+query, bytes.NewReader(archive))
}

func (c *container) serve() *httptest.Server {
	server := httptest.NewServer(c.mux)
	waittest.CloseAtEnd(c.t, server)
	return server
}

// newArchive returns a snapshot in which /file and /volume/file have the content "restored".
func newArchive(t *testing.T) []byte {
	source := listed(t, Config{})
	source.write("file", "restored")
	source.write("volume/file", "restored")
	server := source.serve()
	answer, err := server.Client().Get(server.URL + archiveURL)
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.Equal(t, snapshotapi.ResultComplete, answer.Trailer.Get(snapshotapi.ResultTrailer))
	return body
}

func TestGate_HoldsRequests_UntilTheImageIsListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newContainer(t, Config{})
		command := c.begin(http.MethodPost, "/mcp", strings.NewReader("{}"))
		take := c.begin(http.MethodGet, archiveURL, nil)
		c.List()
		assert.Equal(t, http.StatusOK, (<-command).Code)
		assert.Equal(t, snapshotapi.ResultComplete, (<-take).Result().Trailer.Get(snapshotapi.ResultTrailer))
	})
}

func TestGate_HoldsRequests_UntilARestoreIsComplete(t *testing.T) {
	archive := newArchive(t)
	for _, await := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := listed(t, Config{Await: await})
			if !await {
				assert.Equal(t, http.StatusOK, c.call(http.MethodGet, "/files", nil).Code)
				assert.Equal(t, http.StatusInternalServerError, c.put("&snapshot=a", nil).Code)
			}
			command := c.begin(http.MethodGet, "/files", nil)
			take := c.begin(http.MethodGet, archiveURL, nil)
			exec := make(chan error, 1)
			go func() { exec <- AwaitOpen(c.config.StateDir) }()

			assert.Equal(t, http.StatusInternalServerError, c.put("&snapshot=a", archive[:len(archive)-1]).Code)
			assert.Equal(t, http.StatusUnprocessableEntity, c.put("&snapshot=b", archive).Code)
			synctest.Wait()
			assert.Empty(t, command)
			assert.Empty(t, take)
			assert.Empty(t, exec)

			assert.Equal(t, http.StatusNoContent, c.put("&snapshot=a", archive).Code)
			assert.Equal(t, "restored", (<-command).Body.String())
			assert.Equal(t, http.StatusOK, (<-take).Code)
			assert.NoError(t, <-exec)
		})
	}
}

func TestGate_TheCallerOfAHeldRequestHasGone_ItIsDropped(t *testing.T) {
	g := newGate(t.TempDir(), false)
	arrived := make(chan struct{})
	ended := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		close(arrived)
		defer close(ended)
		g.hold(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("it has passed") })).ServeHTTP(w, r)
	}))
	waittest.CloseAtEnd(t, server)
	connection := dial(t, server, "POST /mcp HTTP/1.1\r\nHost: sandbox\r\nContent-Length: 2\r\n\r\n{}")
	waittest.Receive(t, arrived)
	require.NoError(t, connection.Close())
	waittest.Receive(t, ended)
}

func TestRestore_ItHasSucceeded_IsNotRepeated(t *testing.T) {
	archive := newArchive(t)
	c := listed(t, Config{})
	require.Equal(t, http.StatusNoContent, c.put("&snapshot=a", archive).Code)
	c.write("file", "later")
	assert.Equal(t, http.StatusNoContent, c.put("&snapshot=a", archive).Code)
	assert.Equal(t, http.StatusUnprocessableEntity, c.put("&snapshot=b", archive).Code)
	assert.Equal(t, "later", c.call(http.MethodGet, "/files", nil).Body.String())
}

func TestRestore_ItFailsForGood_AllRequestsAreRefused(t *testing.T) {
	archive := newArchive(t)
	synctest.Test(t, func(t *testing.T) {
		c := listed(t, Config{Await: true})
		command := c.begin(http.MethodGet, "/files", nil)
		assert.Equal(t, http.StatusUnprocessableEntity, c.put("&snapshot=a", []byte("not an archive")).Code)
		const want = "its snapshot could not be restored"
		assert.Contains(t, (<-command).Body.String(), want)
		assert.Contains(t, c.call(http.MethodGet, archiveURL, nil).Body.String(), want)
		assert.ErrorContains(t, AwaitOpen(c.config.StateDir), want)
		assert.Equal(t, http.StatusUnprocessableEntity, c.put("&snapshot=a", archive).Code)
	})
}

func TestRoutes_AParameterIsWrong_NothingBegins(t *testing.T) {
	c := listed(t, Config{})
	for _, method := range []string{http.MethodGet, http.MethodPut} {
		answer := c.call(method, snapshotapi.ArchivePath+"?sandbox=other&snapshot=a", nil)
		assert.Equal(t, http.StatusMisdirectedRequest, answer.Code)
	}
	assert.Contains(t, c.put("", nil).Body.String(), "snapshot is missing")
	assert.Contains(t, c.put("&snapshot=a&keepVolumes=perhaps", nil).Body.String(), "keepVolumes is invalid")
	assert.True(t, c.isOpen())
}

func TestRestore_TheContainerHasRestarted_IsAwaitedAgain(t *testing.T) {
	archive := newArchive(t)
	for name, c := range map[string]struct {
		first      []byte
		query      string
		wantVolume string
	}{
		"after a restore":                {archive, "&keepVolumes=true", "survived"},
		"after a restore, unknown to it": {archive, "", "survived"},
		"during a restore":               {archive[:10], "&keepVolumes=true", "restored"},
	} {
		t.Run(name, func(t *testing.T) {
			pod := Config{StateDir: t.TempDir()}
			listed(t, pod).put("&snapshot=a", c.first)
			restarted := listed(t, pod)
			restarted.write("volume/file", "survived")
			assert.False(t, restarted.isOpen())
			require.Equal(t, http.StatusNoContent, restarted.put("&snapshot=a"+c.query, archive).Code)
			assert.Equal(t, "restored", restarted.read("file"))
			assert.Equal(t, c.wantVolume, restarted.read("volume/file"))
		})
	}
}

func TestRestore_KeepVolumes_LeavesThem(t *testing.T) {
	c := listed(t, Config{})
	require.Equal(t, http.StatusNoContent, c.put("&snapshot=a&keepVolumes=true", newArchive(t)).Code)
	assert.Equal(t, "restored", c.read("file"))
	assert.Empty(t, c.read("volume/file"))
}

func dial(t *testing.T, server *httptest.Server, request string) net.Conn {
	connection, err := net.Dial("tcp", server.Listener.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = connection.Close() })
	require.NoError(t, connection.SetDeadline(time.Now().Add(waittest.Patience)))
	_, err = io.WriteString(connection, request)
	require.NoError(t, err)
	return connection
}

func TestRestore_TheLastByteNeverComes_IsNotComplete(t *testing.T) {
	archive := newArchive(t)
	c := listed(t, Config{StallTimeout: 50 * time.Millisecond})
	const format = "PUT %s&snapshot=a HTTP/1.1\r\nHost: sandbox\r\nContent-Length: %d\r\n\r\n%s"
	answer, err := io.ReadAll(dial(t, c.serve(), fmt.Sprintf(format, archiveURL, len(archive)+1, archive)))
	require.NoError(t, err)
	assert.Contains(t, string(answer), "500 Internal Server Error")
	assert.False(t, c.isOpen())
	assert.Equal(t, http.StatusNoContent, c.put("&snapshot=a", archive).Code)
}

func TestTake_TheReaderGoesOrStalls_TheSandboxContinues(t *testing.T) {
	for name, timeout := range map[string]time.Duration{"goes": time.Hour, "stalls": 300 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			c := listed(t, Config{StallTimeout: timeout})
			large := make([]byte, 16<<20) // more than the buffers of a connection take
			_, _ = rand.Read(large)
			c.write("large", string(large))
			isStopped := startProcess(t)
			connection := dial(t, c.serve(), "GET "+archiveURL+" HTTP/1.1\r\nHost: sandbox\r\n\r\n")
			_, err := io.ReadFull(connection, make([]byte, 1000))
			require.NoError(t, err)
			if name == "goes" {
				assert.True(t, isStopped())
				assert.False(t, c.isOpen())
				require.NoError(t, connection.Close())
			}
			require.Eventually(t, c.isOpen, waittest.Patience, tick)
			assert.False(t, isStopped())
		})
	}
}

func startProcess(t *testing.T) (isStopped func() bool) {
	cmd := exec.CommandContext(t.Context(), "sleep", "600")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return func() bool {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
		require.NoError(t, err)
		return strings.Contains(string(status), "State:\tT")
	}
}

func TestTake_ThatDoesNotKnowOfARestart_IsRefused_AndStopsNothing(t *testing.T) {
	pod := Config{StateDir: t.TempDir()}
	for restarts := range 3 {
		c := listed(t, pod)
		for known := range restarts {
			answer := c.call(http.MethodGet, fmt.Sprint(archiveURL, "&suspension=5&restarts=", known), nil)
			assert.Equal(t, http.StatusPreconditionFailed, answer.Code, "%d of %d restarts", known, restarts)
			assert.True(t, c.isOpen())
		}
		for _, known := range []int{restarts, restarts + 1} {
			answer := c.call(http.MethodGet, fmt.Sprint(archiveURL, "&restarts=", known), nil)
			assert.Equal(t, http.StatusOK, answer.Code, "%d of %d restarts", known, restarts)
		}
	}
}

func TestTake_ItFails_TheTrailerSaysWhy(t *testing.T) {
	c := listed(t, Config{})
	require.NoError(t, os.Remove(filepath.Join(c.root, "volume")))
	trailer := c.call(http.MethodGet, archiveURL, nil).Result().Trailer
	assert.Equal(t, `"/volume": no such file or directory`, trailer.Get(snapshotapi.ResultTrailer))
	assert.True(t, c.isOpen())
}

func TestPrintable_IsOneShortLineOfASCII(t *testing.T) {
	text := printable(fmt.Errorf("a\r\nü\xff%s: %w", strings.Repeat("x", 2000), context.Canceled))
	assert.Equal(t, "a    "+strings.Repeat("x", maxMessage-5), text)
}
