package toolserver

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func (s *sandbox) bootID() string {
	return s.request(http.MethodGet, "/health", nil, nil).Header.Get("Omnia-Boot-Id")
}

func TestBootID_OfAnotherStart_IsRefusedBeforeAnythingIsDone(t *testing.T) {
	earlier := newSandbox(t).bootID()
	s := newSandbox(t)
	require.NotEmpty(t, earlier)
	for route, body := range map[string]string{
		"GET /health?":                         "",
		"POST /files?path=made&":               "text",
		"POST /filesystem.Filesystem/MakeDir?": `{"path":"made"}`,
		"POST /process.Process/Run?":           string(envelope(t, shell("touch made"))),
		"POST /process.Process/Start?":         string(envelope(t, shell("touch made"))),
		"POST /execute?":                       `{"code":"open('made', 'w')"}`,
	} {
		status, answer := s.fileCall(route+"bootID="+earlier, body)
		assert.Equal(t, http.StatusGone, status, route)
		var refusal struct {
			Code    int
			Message string
		}
		require.NoError(t, json.Unmarshal([]byte(answer), &refusal))
		assert.Equal(t, http.StatusGone, refusal.Code)
		assert.Contains(t, refusal.Message, "has restarted")
	}
	assert.NoFileExists(t, s.files.Resolve("made"))
	s.mustFileCall("POST /files?path=made&bootID="+s.bootID(), "text")
}

// serveUntil serves the sandbox at a new address, until shutDown begins a shutdown that closes no connection.
func (s *sandbox) serveUntil() (shutDown func()) {
	serving, shutDown := context.WithCancel(s.t.Context())
	backend := httptest.NewServer(s.handler(serving))
	waittest.CloseAtEnd(s.t, backend)
	s.t.Cleanup(s.stop)
	s.address = backend.Listener.Addr().String()
	s.url = backend.URL + "/mcp"
	return shutDown
}

func TestShutdown_ABackgroundProcess_EndsWithAnError(t *testing.T) {
	s := newSandbox(t)
	shutDown := s.serveUntil()
	running := s.start(shell("echo begun; sleep 600")).awaitOutput()
	shutDown()
	s.stop()
	assert.Nil(t, running.finish().end)
	assert.Equal(t, rpcError{Code: "unavailable", Message: "the sandbox is ending"}, running.err)
	assert.Contains(t, s.refusal("check_process", object{"pid": running.pid}), "the sandbox is ending")
}

func TestShutdown_Code_BreaksOff(t *testing.T) {
	s := newSandbox(t)
	if _, err := s.interpreter.FindPython(); err != nil {
		t.Skip(err)
	}
	shutDown := s.serveUntil()
	running := s.request(http.MethodPost, "/execute", nil, strings.NewReader(`{"code":"import time; time.sleep(600)"}`))
	shutDown()
	s.stop()
	events, err := io.ReadAll(running.Body)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	assert.NotContains(t, string(events), "end_of_execution")
}

func TestDownload_OfAFileThatShrinks_BreaksOff(t *testing.T) {
	s := newSandbox(t)
	for _, route := range []string{"/files?path=large", "/archive?path=."} {
		s.sh("truncate -s 1G large")
		download := s.request(http.MethodGet, route, nil, nil)
		require.NoError(t, os.Truncate(s.files.Resolve("large"), 0))
		_, err := io.Copy(io.Discard, download.Body)
		assert.ErrorIs(t, err, io.ErrUnexpectedEOF, route)
	}
}

func TestRun_CannotStart_HasAnErrno_UnlessTheSandboxIsToBlame(t *testing.T) {
	s := newSandbox(t)
	s.sh("echo text >data; chmod +x data")
	for _, tt := range []struct {
		errno   string
		process object
	}{
		{"ENOENT", object{"cmd": "none"}},
		{"ENOENT", object{"cmd": "./none"}},
		{"ENOENT", object{"cmd": "true", "cwd": "none"}},
		{"EACCES", object{"cmd": os.DevNull}},
		{"ENOEXEC", object{"cmd": "./data"}},
		{"E2BIG", object{"cmd": "true", "args": []string{strings.Repeat("x", 1<<20)}}},
		{"EINVAL", object{}},
	} {
		assert.Equal(t, tt.errno, s.begin(object{"process": tt.process}).finish().err.Errno, tt.process["cmd"])
	}
	s.variables.Awaited = true
	got := s.begin(shell("true")).finish().err
	assert.Contains(t, got.Message, "has not received its environment variables")
	assert.Empty(t, got.Errno)
}
