package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// padded returns a command line of exactly this size, which ends in a comment.
func padded(line string, size int) string {
	line += "\n#"
	return line + strings.Repeat("x", size-len(line))
}

func TestStart_LongLine_BehavesLikeAShortOne(t *testing.T) {
	busybox, err := filepath.Abs("../../../.cluster/bin/busybox") // make test-prepare installs it
	require.NoError(t, err)
	for name, path := range map[string]string{"bash": "bash", "dash": "dash", "busybox": busybox} {
		t.Run(name, func(t *testing.T) {
			program, err := exec.LookPath(path)
			if err != nil {
				t.Skip(err)
			}
			shell := filepath.Join(t.TempDir(), strings.Replace(name, "busybox", "sh", 1))
			require.NoError(t, os.Symlink(program, shell))
			run := func(line string) (string, Exit) {
				cmd, err := runner.Command(Command{Args: []string{shell, "-c", line, "name", "first"}})
				require.NoError(t, err)
				var outputs [2][]byte
				collect := func(stream Stream, data []byte) { outputs[stream] = append(outputs[stream], data...) }
				p, err := runner.Start(Spec{Cmd: cmd, Stdin: strings.NewReader("input\n"), Output: collect})
				require.NoError(t, err)
				exit := p.Wait(waittest.Context(t))
				return string(outputs[Stdout]), exit
			}
			lines := []string{
				`echo "$0" "$#" "$1"; cat; exit 7`, "ls /proc/self/fd", "exec 3>&1; echo own >&3", "false", "missing",
				"set -e; false; echo no", "trap 'echo last' EXIT", "echo first\nfi", "exec echo replaced",
				"#!/bin/sh\nPATH=/none; echo 'é\\'",
			}
			if name != "busybox" { // It counts the lines of an argument from zero.
				lines = append(lines, "\necho $LINENO")
			}
			for _, line := range lines {
				want, wantExit := run(padded(line, maxArgument))
				for _, size := range []int{maxArgument + 1, 1 << 20} {
					got, gotExit := run(padded(line, size))
					assert.Equal(t, want, got, line)
					assert.Equal(t, wantExit, gotExit, line)
				}
			}
		})
	}
}

func TestLineIndex(t *testing.T) {
	for args, want := range map[string]int{
		"sh -c LINE": 2, "/bin/bash -l -c LINE name": 3, "bash -lc LINE": 2, "bash -c -- LINE": 3,
		"bash --norc -euo pipefail -c LINE": 5, "bash -c LINE -c other": 2,
		"bash script -c other": 0, "bash --norc script": 0, "python3 -c code": 0, "sh -c": 0, "sh": 0,
		"bash -n -c LINE": 0,
	} {
		assert.Equal(t, want, lineIndex(strings.Fields(args)), args)
	}
}

func TestStart_LongLineThatAChildKeepsUnread_ItsWriterEnds(t *testing.T) {
	job, reader := sh(t, newTable(t), padded("(sleep 600; :) & exit 7", 1<<20))
	reader.Close()
	defer job.Stop(0)
	assert.Equal(t, 7, waittest.Result(t, job.Exit).Code)
	assert.ErrorIs(t, job.line.Close(), os.ErrClosed)
}

func TestStart_TooLong_NamesTheCause(t *testing.T) {
	long := strings.Repeat("x", 3<<20)
	many := strings.Fields("true" + strings.Repeat(" "+long[:100_000], 100))
	for want, c := range map[string]Command{
		"argument 2 has 3145728 bytes, and Linux allows 131071": {Args: []string{"true", "-c", long}},
		"argument 3 has 3145728 bytes":                          {Args: []string{"sh", "-c", long, long}},
		`the variable "BIG" has 3145732 bytes`:                  {Line: "true", Env: Environment{"BIG=" + long}},
		"bytes together, more than Linux allows":                {Args: many},
	} {
		cmd, err := runner.Command(c)
		require.NoError(t, err)
		_, err = runner.Start(Spec{Cmd: cmd})
		require.ErrorIs(t, err, syscall.E2BIG, want)
		assert.ErrorContains(t, err, want)
	}
	_, err := runner.Start(Spec{Cmd: command(t, long+"\x00")})
	assert.ErrorIs(t, err, syscall.EINVAL)
}
