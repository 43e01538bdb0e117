package interpreter

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// startServers starts a child and a daemon, and appends their PIDs to a file. The daemon ignores interrupts.
const startServers = `import os, signal, subprocess, time
print(subprocess.Popen(["sleep", "600"]).pid, file=open("%[1]s", "a"), flush=True)
os.system("setsid sleep 600 & echo $! >>%[1]s")
`

// running returns how many of the processes in a file of startServers are alive, and have no signal pending.
func (p python) running(file string) (count int) {
	pids, _ := os.ReadFile(p.runner.Files.Resolve(file))
	for pid := range strings.FieldsSeq(string(pids)) {
		status, err := os.ReadFile("/proc/" + pid + "/status")
		if err == nil && !strings.Contains(string(status), "State:\tZ") &&
			strings.Contains(string(status), "ShdPnd:\t0000000000000000") {
			count++
		}
	}
	return count
}

func (p python) awaitEnd(file string) {
	p.t.Helper()
	require.FileExists(p.t, p.runner.Files.Resolve(file))
	require.Eventually(p.t, func() bool { return p.running(file) == 0 }, waittest.Patience, 5*time.Millisecond, file)
}

func TestTimeoutOrCrash_EndsOnlyTheProcessesOfItsCall(t *testing.T) {
	const wait = "print('time is up')\nwhile True: time.sleep(0.01)"
	for name, c := range map[string]struct {
		code, failure string
		wrapped       bool
	}{
		"the interrupt works":      {code: wait, failure: ErrorTimeout},
		"Python is behind a shell": {code: wait, failure: ErrorTimeout, wrapped: true},
		"a shell command":          {code: "!echo time is up; exec sleep 600\ntime.sleep(600)", failure: ErrorTimeout},
		"os.system":                {code: "os.system('echo time is up; exec sleep 600')", failure: ErrorTimeout},
		"the interrupt causes an error": {
			code: "assert os.system('echo time is up; exec sleep 600') == 0", failure: ErrorTimeout,
		},
		"the interrupt is ignored": {code: "signal.signal(signal.SIGINT, signal.SIG_IGN)\n" + wait, failure: ErrorDied},
		"Python exits":             {code: "os._exit(1)", failure: ErrorDied},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPython(t)
			if c.wrapped {
				program, _ := exec.LookPath("python3")
				folder := t.TempDir()
				script := "#!/bin/sh\ntrap : INT\nPATH='" + os.Getenv("PATH") + "' '" + program + "' \"$@\"\nexit\n"
				require.NoError(t, os.WriteFile(filepath.Join(folder, "python3"), []byte(script), 0o700))
				p.runner.Env.Set("PATH", folder)
			}
			p.succeed(fmt.Sprintf(startServers, "earlier"))
			assert.Equal(t, c.failure, p.run(fmt.Sprintf(startServers, "own")+c.code).failure.Name)
			p.awaitEnd("own")
			p.succeed(fmt.Sprintf(startServers, "later"))
			assert.Equal(t, 2, p.running("earlier"))

			p.List()[0].Restart()
			p.awaitEnd("earlier")
			p.awaitEnd("later")
		})
	}
}

func TestKernel_HasNoSourceInItsCommandLine_AndNoInput(t *testing.T) {
	p := newPython(t)
	assert.Equal(t, "['-', '']", p.succeed(`open("/proc/self/cmdline").read().split("\0")[1:]`))
	assert.Equal(t, "/dev/null\n", p.succeed("!readlink /proc/self/fd/0"))
}
