package toolserver

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

func TestPython_PrintsAndThenWaits_TheLineArrives(t *testing.T) {
	t.Setenv("PYTHONUNBUFFERED", "") // so that the test restores it
	require.NoError(t, os.Unsetenv("PYTHONUNBUFFERED"))
	s := newSandbox(t)
	t.Cleanup(s.stop)
	const line = `python3 -c 'import time; print("ready"); time.sleep(600)'`

	job := succeed[processResult](s, "start_process", startInput{Command: line})
	output := job.Output
	assert.Eventually(t, func() bool {
		output += succeed[processResult](s, "check_process", checkInput{PID: job.PID}).Output
		return output == "ready\n"
	}, patience, tick)

	assert.Contains(t, string(s.begin(shell(line)).awaitOutput().stdout), "ready")

	// This is the signal of a timeout, without the race between the timeout and the start of Python.
	const killed = `python3 -c 'import os; print("so far"); os.kill(os.getpid(), 9)'`
	assert.Equal(t, "so far\n", succeed[commandResult](s, "run_command", commandInput{Command: killed}).Stdout)

	buffered := commandInput{Command: killed, Env: []string{"PYTHONUNBUFFERED="}}
	assert.Empty(t, succeed[commandResult](s, "run_command", buffered).Stdout, "the caller's empty value wins")
	image := process.Environment{"PYTHONUNBUFFERED="}
	assert.Empty(t, account{}.complete(image).Get("PYTHONUNBUFFERED"), "so does that of the image or the class")
}
