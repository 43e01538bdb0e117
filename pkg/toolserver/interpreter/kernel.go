package interpreter

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
)

//go:embed kernel.py
var kernelSource string

// bootstrap keeps the working folder out of Python's path while the kernel imports its modules, so that a user's json.py cannot break it.
const bootstrap = `import sys; sys.path[:] = filter(None, sys.path); exec(compile(sys.argv.pop(), "<kernel>", "exec"))`

// maxEvent is more than kernel.py lets one event have.
const maxEvent = 9 << 20

// killedCode is the exit code after SIGKILL.
const killedCode = 128 + int(syscall.SIGKILL)

// kernel is a Python process that runs kernel.py. It reads requests from file descriptor 3, and writes events to 4. Its stdout and stderr are
// pipes, so that the output of C libraries and of subprocesses is seen too.
type kernel struct {
	child    *process.Child
	memory   *memory.Watch
	requests *os.File
	events   chan Event // closed when no more can be read
	outputs  []*outputPipe
	killed   chan struct{}
	kill     func()

	// Only the caller of execute uses these. killsWhenAlive is the count of kills for memory when Python last answered.
	ignoredInterrupt bool
	killsWhenAlive   int

	mu   sync.Mutex  // held while output is read and emitted, which keeps it in order with events
	emit func(Event) // nil between executions
}

// outputPipe turns the bytes of stdout or stderr into events. The kernel's lock guards it.
type outputPipe struct {
	kernel    *kernel
	file      *os.File
	eventType string
	partial   string // the first bytes of a character
}

func startKernel(launch Launcher, memory *memory.Watch, dir string) (*kernel, error) {
	cmd, err := launch(dir, "-c", bootstrap, kernelSource)
	if err != nil {
		return nil, err
	}
	var readers, writers [4]*os.File // of stdout, stderr, events and requests
	for i := range readers {
		if err == nil {
			readers[i], writers[i], err = os.Pipe()
		}
	}
	ofChild := []*os.File{writers[0], writers[1], readers[3], writers[2]}
	own := []*os.File{readers[0], readers[1], readers[2], writers[3]}
	k := &kernel{memory: memory, requests: writers[3], events: make(chan Event), killed: make(chan struct{})}
	if err == nil {
		cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = ofChild[0], ofChild[1], ofChild[2:]
		k.child, err = process.StartChild(cmd)
	}
	closeAll(ofChild)
	if err != nil {
		closeAll(own)
		return nil, fmt.Errorf("starting Python: %w", err)
	}
	k.killsWhenAlive = memory.KernelKills()
	k.kill = sync.OnceFunc(func() {
		close(k.killed)
		k.child.Kill()
		closeAll(own)
	})
	k.outputs = []*outputPipe{{kernel: k, file: readers[0], eventType: EventStdout}, {kernel: k, file: readers[1], eventType: EventStderr}}
	for _, pipe := range k.outputs {
		go pipe.follow()
	}
	go k.readEvents(readers[2])
	go func() { // A forked child may hold the pipe of events open.
		k.child.Wait()
		_ = readers[2].SetReadDeadline(time.Now().Add(process.OutputGrace))
	}()
	return k, nil
}

func closeAll(files []*os.File) {
	for _, file := range files {
		_ = file.Close() // it may be nil
	}
}

func (k *kernel) readEvents(from *os.File) {
	defer close(k.events)
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, maxEvent)
	for lines.Scan() {
		var event Event
		if json.Unmarshal(lines.Bytes(), &event) != nil {
			return
		}
		select {
		case k.events <- event:
		case <-k.killed:
			return
		}
	}
}

// follow reads whenever there is something to read, until the pipe ends.
func (p *outputPipe) follow() {
	raw, err := p.file.SyscallConn()
	if err != nil {
		return
	}
	for ended := false; !ended; {
		if raw.Read(func(uintptr) bool {
			var copied int
			copied, ended = p.copyBuffered()
			return ended || copied > 0
		}) != nil {
			return
		}
	}
}

func (p *outputPipe) copyBuffered() (copied int, ended bool) {
	p.kernel.mu.Lock()
	defer p.kernel.mu.Unlock()
	return process.CopyBuffered(p, p.file)
}

// Write drops what threads and subprocesses write between two executions.
func (p *outputPipe) Write(data []byte) (int, error) {
	text := p.partial + string(data)
	end := max(0, len(text)-utf8.UTFMax)
	for utf8.FullRuneInString(text[end:]) {
		end++
	}
	p.partial = text[end:]
	if emit := p.kernel.emit; emit != nil && end > 0 {
		emit(Event{Type: p.eventType, Text: strings.ToValidUTF8(text[:end], string(utf8.RuneError))})
	}
	return len(data), nil
}

// setEmit first passes on the output that was written so far.
func (k *kernel) setEmit(emit func(Event)) {
	for _, pipe := range k.outputs {
		pipe.copyBuffered()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.emit = emit
}

// execute runs code, and returns false if the kernel has died.
func (k *kernel) execute(ctx context.Context, request Request, emit func(Event)) bool {
	k.setEmit(emit)
	defer k.setEmit(nil)
	go func() { // If it fails, the events end too.
		_ = json.NewEncoder(k.requests).Encode(map[string]any{"code": request.Code, "env": request.Env})
	}()
	var interrupt <-chan struct{} // An interrupt would be lost, or end Python, before the code has begun.
	var giveUp <-chan time.Time
	for ended := ctx.Done(); ; {
		select {
		case event, open := <-k.events:
			if !open {
				return false
			}
			if event.Type == eventDone {
				k.killsWhenAlive = k.memory.KernelKills()
				return true
			}
			if event.Type == EventBegun {
				interrupt, giveUp = ctx.Done(), nil
			}
			if event.Name == "KeyboardInterrupt" && errors.Is(context.Cause(ctx), errTimeout) {
				event = interruptedByTimeout(event, request.Timeout)
			}
			k.pass(event)
		case <-ended: // This bounds a Python that never begins.
			ended = nil
			if giveUp == nil {
				giveUp = time.After(startGrace)
			}
		case <-interrupt:
			interrupt, ended = nil, nil
			giveUp = time.After(interruptGrace)
			_ = syscall.Kill(-k.child.PID, syscall.SIGINT) // as Ctrl-C does, so it reaches subprocesses
		case <-giveUp:
			k.ignoredInterrupt = true
			return false
		}
	}
}

// startGrace is how long Python may still take to start when its caller has given up.
const startGrace = 30 * time.Second

// pass emits an event after the output that preceded it.
func (k *kernel) pass(event Event) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if event.Type != EventBegun {
		for _, pipe := range k.outputs {
			process.CopyBuffered(pipe, pipe.file)
		}
	}
	k.emit(event)
}

func interruptedByTimeout(interrupt Event, timeout time.Duration) Event {
	event := timedOut(failure(ErrorTimeout, "the code was interrupted after %s; the context keeps its variables", timeout))
	event.Traceback = interrupt.Traceback + "\n" + event.Traceback
	return event
}

// outOfMemory reports whether a kernel that has died was killed for memory. Linux only counts its kills, so one of
// those is a good guess.
func (k *kernel) outOfMemory() bool {
	killed := k.child.Wait() == killedCode && !k.ignoredInterrupt
	return k.child.KilledForMemory() || killed && k.memory.KernelKills() > k.killsWhenAlive
}

// likelyCause is a sentence about a kernel that has died.
func (k *kernel) likelyCause() string {
	switch {
	case k.outOfMemory():
		return "It was killed because " + k.memory.Cause()
	case k.ignoredInterrupt:
		return "It was killed, because the code did not stop when it was interrupted."
	case k.child.Wait() == killedCode:
		return "It was killed: by a restart of the context, or by a command."
	}
	return "It exited or crashed, while running this code or since the previous run."
}
