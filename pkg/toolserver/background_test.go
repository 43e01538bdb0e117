package toolserver

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
)

func TestBackgroundTools_StartFeedAndStop(t *testing.T) {
	s := newSandbox(t)
	t.Cleanup(s.stop)
	job := succeed[mcptools.ProcessResult](s, "start_process", mcptools.StartInput{Command: "read name; echo hello $name; exit 7"})
	server := succeed[mcptools.ProcessResult](s, "start_process", mcptools.StartInput{Command: "sleep 600"})
	require.True(t, job.Running)
	assert.Len(t, succeed[mcptools.ProcessResult](s, "check_process", mcptools.CheckInput{}).Processes, 2)

	answer := httptest.NewRecorder()
	list := httptest.NewRequest(http.MethodPost, "/process.Process/List", strings.NewReader("{}"))
	list.Header.Set("Content-Type", "application/json")
	s.handler(t.Context()).ServeHTTP(answer, list)
	assert.Contains(t, answer.Body.String(), "sleep 600", "the other front has the same processes")

	ended := succeed[mcptools.ProcessResult](s, "check_process", mcptools.CheckInput{PID: job.PID, Input: "you\n", WaitSeconds: 50})
	assert.Equal(t, mcptools.ProcessResult{PID: job.PID, ExitCode: new(7), Output: "hello you\n"}, ended)
	assert.Equal(t, new(143), succeed[mcptools.ProcessResult](s, "stop_process", mcptools.StopInput{PID: server.PID}).ExitCode)
	assert.Contains(t, s.refusal("check_process", mcptools.CheckInput{PID: 1}), "was not started in the background")
}

func TestVariables_NoCommandRunsWithoutThem_AndTheyOutliveARestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "variables")
	awaits := func(s *server) {
		s.variables = environment.LoadVariables(file, true)
		s.runner.Variables = s.variables.Get
	}
	s := newSandbox(t, awaits)
	assert.Contains(t, s.refusal("run_command", mcptools.CommandInput{Command: "true"}), "has not received its environment variables")
	assert.Contains(t, s.refusal("start_process", mcptools.StartInput{Command: "true"}), "has not received its environment variables")

	s.variables.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPut, "/variables", strings.NewReader(`{"OWN": "a b"}`)))
	assert.Equal(t, "a b\n", s.sh(`echo "$OWN"`))
	assert.Equal(t, "a b\n", newSandbox(t, awaits).sh(`echo "$OWN"`))
}
