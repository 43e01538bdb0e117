package toolserver

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
)

func TestPython_PrintsAndThenWaits_TheLineArrives(t *testing.T) {
	t.Setenv("PYTHONUNBUFFERED", "") // so that the test restores it
	require.NoError(t, os.Unsetenv("PYTHONUNBUFFERED"))
	s := newSandbox(t)
	t.Cleanup(s.stop)
	const line = `python3 -c 'import time; print("ready"); time.sleep(600)'`

	job := succeed[mcptools.ProcessResult](s, "start_process", mcptools.StartInput{Command: line})
	output := job.Output
	assert.Eventually(t, func() bool {
		output += succeed[mcptools.ProcessResult](s, "check_process", mcptools.CheckInput{PID: job.PID}).Output
		return output == "ready\n"
	}, patience, tick)

	assert.Contains(t, string(s.begin(shell(line)).awaitOutput().stdout), "ready")

	// This is the signal of a timeout, without the race between the timeout and the start of Python.
	const killed = `python3 -c 'import os; print("so far"); os.kill(os.getpid(), 9)'`
	assert.Equal(t, "so far\n", succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: killed}).Stdout)

	buffered := mcptools.CommandInput{Command: killed, Env: []string{"PYTHONUNBUFFERED="}}
	assert.Empty(t, succeed[mcptools.CommandResult](s, "run_command", buffered).Stdout, "the caller's empty value wins")
}
