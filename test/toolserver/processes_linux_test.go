package toolserver

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

var processLimits = map[string]limits{"RLIMIT_NPROC": {nproc: 64}, "the pod's cgroup": {pids: 64}}

// spawns starts daemons until that fails, and writes the file full. It takes every process ID that becomes free.
const spawns = `exec python3 -c '
import os, time
while True:
    try:
        if os.fork() == 0:
            os.setsid()
            os.execvp("sleep", ["sleep", "600"])
    except BlockingIOError:
        open("full", "w").close()
        time.sleep(0.01)
'`

func (s *sandbox) awaitFile(path string) {
	s.t.Helper()
	require.Eventually(s.t, func() bool {
		_, err := s.try("read_file", object{"path": path})
		return err == nil
	}, waittest.Patience, tick)
}

// stress calls tools that need no process from many callers at once, which makes a Go program ask for more threads.
func (s *sandbox) stress() {
	var callers sync.WaitGroup
	for i := range 48 {
		callers.Go(func() {
			_, listErr := s.try("list_files", object{"path": "/usr/lib", "depth": 2, "max_output_bytes": 20000})
			_, writeErr := s.try("write_file", object{"path": fmt.Sprint("/mnt/", i), "content": "text"})
			_, uploadErr := s.send(fmt.Sprint("/files?path=/mnt/upload", i), "text/plain", make([]byte, 1<<20))
			assert.NoError(s.t, errors.Join(listErr, writeErr, uploadErr))
		})
	}
	waittest.Call(s.t, callers.Wait)
}

const noSleeps = "! grep -qsx sleep /proc/*/comm"

func TestProcessLimit_TheServerGoesOn_AndStopsTheOffender(t *testing.T) {
	for name, limit := range processLimits {
		t.Run(name, func(t *testing.T) {
			s := startContainer(t, limit)
			offender := s.call("start_process", object{"command": spawns})
			s.awaitFile("full")
			s.stress()
			assert.False(t, s.call("stop_process", object{"pid": offender.PID}).Running)
			s.eventually(noSleeps)
		})
	}
}

func TestProcessLimit_ManyCommands_AreRefusedAtTheLimit(t *testing.T) {
	s := startContainer(t, limits{nproc: 64})
	var callers sync.WaitGroup
	var refused atomic.Int32
	for range 60 {
		callers.Go(func() {
			if _, err := s.try("start_process", object{"command": "exec sleep 600"}); err != nil {
				assert.ErrorContains(t, err, "limit on processes")
				refused.Add(1)
			}
		})
	}
	waittest.Call(t, callers.Wait)
	assert.Positive(t, refused.Load())
	assert.Less(t, refused.Load(), int32(40), "a command does not also cost a thread of the server")
}

func TestProcessLimit_WhatACommandLeftBehind_IsNamedAndCanBeStopped(t *testing.T) {
	for front, stop := range map[string]func(*sandbox, int){
		"stop_process": func(s *sandbox, pid int) { s.call("stop_process", object{"pid": pid}) },
		"SendSignal": func(s *sandbox, pid int) {
			signal := object{"process": object{"pid": pid}, "signal": "SIGNAL_SIGKILL"}
			assert.Equal(s.t, "{}", s.post("/process.Process/SendSignal", signal))
		},
	} {
		t.Run(front, func(t *testing.T) {
			s := startContainer(t, limits{pids: 64})
			s.run("(" + spawns + ") &")
			var refusal error
			require.Eventually(t, func() bool {
				_, refusal = s.try("run_command", object{"command": "true"})
				return refusal != nil
			}, waittest.Patience, tick)
			named := regexp.MustCompile(`limit on processes.* pid (\d+)`).FindStringSubmatch(refusal.Error())
			require.NotNil(t, named, refusal)
			pid, err := strconv.Atoi(named[1])
			require.NoError(t, err)
			stop(s, pid)
			s.eventually(noSleeps)
		})
	}
}
