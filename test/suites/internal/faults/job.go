package faults

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// Job is a script that runs in the background.
type Job struct {
	t      *testing.T
	cmd    *exec.Cmd
	output bytes.Buffer
}

func Starts(p actor.Person, script string, args ...string) *Job {
	p.T.Helper()
	j := &Job{t: p.T, cmd: p.Command(p.T.Context(), script, args...)}
	j.cmd.Stdout = &j.output
	j.cmd.Stderr = &j.output
	require.NoError(p.T, j.cmd.Start())
	p.T.Cleanup(func() {
		_ = j.cmd.Wait() // the end of the test's context kills it
		p.T.Log(j.output.String())
	})
	return j
}

// Succeeds and Fails wait for the job's end, and return its output.
func (j *Job) Succeeds() string {
	j.t.Helper()
	require.NoError(j.t, j.cmd.Wait())
	return strings.TrimSpace(j.output.String())
}

func (j *Job) Fails() string {
	j.t.Helper()
	require.Error(j.t, j.cmd.Wait())
	return j.output.String()
}
