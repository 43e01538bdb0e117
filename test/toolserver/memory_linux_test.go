package toolserver

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	memoryLimit = 256
	namesLimit  = "memory limit of 256 MiB"
)

// fill is Python that takes memory until the container is within 8 MiB of its limit, and keeps it. It never reaches the
// limit, so only the tool server can kill it, and no test depends on who is faster.
var fill = fmt.Sprintf(`
import glob, time
def used():
    file, = glob.glob("/sys/fs/cgroup/memory.stat") or glob.glob("/sys/fs/cgroup/memory/memory.stat")
    stat = dict(line.split() for line in open(file))
    return int(stat["active_anon"]) + int(stat["inactive_anon"])
kept = []
while used() < %d << 20:
    kept.append(b"x" * (1 << 20))
time.sleep(600)
`, memoryLimit-8)

var greedy = "python3 -c '" + fill + "'"

func TestMemory_TheLargestCommandIsKilled_AndLearnsWhy(t *testing.T) {
	for front, exhaust := range map[string]func(*testing.T, *sandbox){
		"run_command": func(t *testing.T, s *sandbox) {
			got := s.run(greedy + "; echo the rest of the command")
			assert.Contains(t, got.Notice, namesLimit)
			assert.Equal(t, result{ExitCode: 137, OutOfMemory: true, Notice: got.Notice}, got)
			assert.Empty(t, s.run("true").Notice, "it is reported once")
		},
		"many small processes": func(t *testing.T, s *sandbox) {
			const small = `(setsid python3 -c 'import time; x = b"x" * (20 << 20); print(flush=True); time.sleep(600)' &)`
			assert.True(t, s.run("for i in {1..8}; do "+small+" | read; done; "+greedy).OutOfMemory)
			s.eventually("test $(grep -l python3 /proc/*/comm | wc -l) = 1")
		},
		"thousands of tiny processes": func(t *testing.T, s *sandbox) {
			got := s.run("for i in $(seq 5000); do sleep 200 & done")
			assert.Contains(t, got.Notice, namesLimit)
			assert.Equal(t, result{ExitCode: 137, OutOfMemory: true, Notice: got.Notice}, got)
		},
		"start_process": func(t *testing.T, s *sandbox) {
			started := s.call("start_process", object{"command": greedy})
			got := s.call("check_process", object{"pid": started.PID, "wait_seconds": 30})
			assert.Contains(t, got.Notice, namesLimit)
			assert.Equal(t, result{PID: started.PID, ExitCode: 137, OutOfMemory: true, Notice: got.Notice}, got)
		},
		"a daemon": func(t *testing.T, s *sandbox) {
			s.run("mkfifo start alive; (setsid sh -c 'read <start line; exec \"$@\" >alive' sh " + greedy + " &)")
			got := s.run("echo >start; cat alive; exit 3")
			assert.Contains(t, got.Notice, "Another command or a background process was killed")
			assert.Equal(t, result{ExitCode: 3, Notice: got.Notice}, got, "this command was not the one")
		},
		"a program's command": func(t *testing.T, s *sandbox) {
			start := object{"process": object{"cmd": "python3", "args": []string{"-c", fill}}}
			assert.Regexp(t, `"exitCode":137.*memory limit.*"outOfMemory":true`, s.stream("/process.Process/Start", start))
		},
		"a program's foreground command": func(t *testing.T, s *sandbox) {
			run := object{"process": object{"cmd": "python3", "args": []string{"-c", fill}}, "tailBytes": 100}
			assert.Regexp(t, `"exitCode":137.*"outOfMemory":true,"notice":"This command was killed.*`+namesLimit,
				s.stream("/process.Process/Run", run))
		},
		"a terminal": func(t *testing.T, s *sandbox) {
			start := object{"process": object{"cmd": "bash", "args": []string{"-ic", greedy + "; true"}}, "pty": object{}}
			assert.Regexp(t, `"exitCode":137.*memory limit.*"outOfMemory":true`, s.stream("/process.Process/Start", start))
		},
		"run_code": func(t *testing.T, s *sandbox) {
			got := s.call("run_code", object{"code": fill, "timeout_seconds": 30})
			assert.Regexp(t, "ContextDied.*variables are gone.*"+namesLimit, got.Error)
			assert.True(t, got.OutOfMemory)
			assert.Equal(t, "2\n", s.call("run_code", object{"code": "1 + 1"}).Result)
		},
		"a context, when a smaller command grows": func(t *testing.T, s *sandbox) {
			s.post("/execute", object{"code": `x = b"x" * (150 << 20)`})
			s.call("start_process", object{"command": greedy})
			assert.Regexp(t, "ContextDied.*\"out_of_memory\":true.*"+namesLimit, s.post("/execute", object{
				"code": "import time; time.sleep(30)",
			}))
		},
	} {
		t.Run(front, func(t *testing.T) {
			s := startContainer(t, limits{memoryMiB: memoryLimit})
			const holds = `python3 -c 'import time; x = b"x" * (30 << 20); open("holds", "w"); time.sleep(600)'`
			s.run(holds + " & echo $! >bystander")
			s.eventually("test -e holds")
			exhaust(t, s)
			assert.Zero(t, s.run("kill -0 $(cat bystander)").ExitCode, "a smaller command lives on")
			assert.Equal(t, "oom_kill 0\n", s.run(kernelKills).Stdout)
		})
	}
}

func TestMemory_ForEvaluations_OnlyTheLargestProcessIsKilled(t *testing.T) {
	s := startFullRoot(t, image{memoryMiB: memoryLimit}, "--evaluations")
	got := s.run(greedy + "; echo $?")
	assert.Equal(t, "137\n", got.Stdout)
	assert.True(t, got.OutOfMemory)
	assert.Regexp(t, "While this command ran, a process was killed.*"+namesLimit, got.Notice)

	s.run("mkfifo start alive; (read <start; " + greedy + " >alive; sleep 600) &")
	assert.True(t, s.run("echo >start; cat alive").OutOfMemory, "a background command has lost a process")
	assert.False(t, s.run("true").OutOfMemory)
}

func TestMemory_ForEvaluations_ThousandsOfProcesses_EndOnlyTheirCommand(t *testing.T) {
	s := startFullRoot(t, image{memoryMiB: memoryLimit}, "--evaluations")
	s.run("sleep 600 & echo $! >/tmp/bystander")
	assert.True(t, s.run("for i in $(seq 5000); do sleep 200 & done").OutOfMemory)
	assert.Zero(t, s.run("kill -0 $(cat /tmp/bystander)").ExitCode)
}

func TestMemory_ForkedWorkers_DoNotMultiplyTheirParentsMemory(t *testing.T) {
	t.Run("one user", func(t *testing.T) { killsBesideWorkers(t, startContainer(t, limits{memoryMiB: memoryLimit})) })
	t.Run("another user than the tool server's", func(t *testing.T) {
		killsBesideWorkers(t, startFullRoot(t, image{memoryMiB: memoryLimit}, "--user=alice").sandbox)
	})
}

func killsBesideWorkers(t *testing.T, s *sandbox) {
	const pool = `import os, time
x = b"x" * (40 << 20)
for _ in range(8):
    if os.fork() == 0:
        time.sleep(600)`
	require.Empty(t, s.call("run_code", object{"code": pool}).Error)
	assert.True(t, s.run(greedy).OutOfMemory)
	assert.Equal(t, "True\n", s.call("run_code", object{"code": "len(x) > 0"}).Result)
}

const kernelKills = "cd /sys/fs/cgroup; grep -hs '^oom_kill ' memory.events memory/memory.oom_control"

func TestMemory_CachedFilesDoNotCount(t *testing.T) {
	s := startContainer(t, limits{memoryMiB: memoryLimit})
	got := s.run(fmt.Sprintf("truncate -s %dM /mnt/file && cat /mnt/file /mnt/file | wc -c", 2*memoryLimit))
	assert.Equal(t, result{Stdout: fmt.Sprintln(4 * memoryLimit << 20)}, got)
}

func TestMemory_FilesInMemoryFillTheSandbox_TheyCanStillBeRemoved(t *testing.T) {
	s := startContainer(t, limits{memoryMiB: memoryLimit})
	const writes = `file = open("/dev/shm/file", "wb", 0)`
	got := s.run("python3 -c '" + writes + strings.Replace(fill, "kept.append", "file.write", 1) + "'")
	require.True(t, got.OutOfMemory)
	assert.Equal(t, result{Stdout: "removed\n"}, s.run("rm /dev/shm/file && echo removed"))
	assert.True(t, s.run(greedy).OutOfMemory, "and the usual margin applies again")
}
