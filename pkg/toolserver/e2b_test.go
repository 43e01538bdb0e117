package toolserver

import (
	"bufio"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const printE2B = "echo $E2B_SANDBOX $E2B_SANDBOX_ID $E2B_TEMPLATE_ID"

// runAsE2B runs a command with the headers that the gateway adds for E2B's SDKs, and returns the answer.
func (s *sandbox) runAsE2B(line string) string {
	body, header := plainCall("", line)
	header.Set("E2b-Sandbox-Id", "0123")
	header.Set("E2b-Template-Id", "shell")
	status, answer, _ := s.post(body, header)
	require.Equal(s.t, http.StatusOK, status)
	return answer
}

func TestE2BVariables_AreSetFromTheFirstRequestOfAnSDKOn(t *testing.T) {
	file := filepath.Join(t.TempDir(), "e2b")
	s := newSandbox(t, func(s *server) { s.e2bVariables.File = file })
	assert.Equal(t, "\n", s.sh(printE2B))
	assert.Contains(t, s.runAsE2B(printE2B), "true 0123 shell")
	assert.Equal(t, "true 0123 shell\n", s.sh(printE2B))

	restarted, err := environment.NewRunner(t.TempDir(), &environment.Variables{}, environment.LoadVariables(file, false)).Environment()
	require.NoError(t, err)
	assert.Equal(t, "0123", restarted.Get("E2B_SANDBOX_ID"))
}

func TestE2BVariables_YieldToTheImageAndTheCaller(t *testing.T) {
	t.Setenv("E2B_TEMPLATE_ID", "image")
	s := newSandbox(t)
	s.variables.Set(process.Environment{"E2B_SANDBOX_ID=claim"})
	assert.Contains(t, s.runAsE2B(printE2B), "true claim image")
	own := mcptools.CommandInput{Command: printE2B, Env: []string{"E2B_SANDBOX=command"}}
	assert.Equal(t, "command claim image\n", succeed[mcptools.CommandResult](s, "run_command", own).Stdout)
}

func TestExecute_ForE2B_AnswersBeforeTheCodeBegins(t *testing.T) {
	s := newPythonSandbox(t)
	header := http.Header{"E2b-Sandbox-Id": {"0123"}}
	answer := s.request(http.MethodPost, "/execute", header, strings.NewReader(`{"code": "1"}`))
	first, err := bufio.NewReader(answer.Body).ReadString('\n')
	require.NoError(t, err)
	assert.Contains(t, first, "keepalive")
}
