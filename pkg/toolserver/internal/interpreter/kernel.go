package interpreter

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/clip"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// maxEvent is more than a kernel lets one event have.
const maxEvent = 9 << 20

// killedCode is the exit code after SIGKILL.
const killedCode = 128 + int(syscall.SIGKILL)

// kernel is the process of a context. It reads requests from file descriptor 3, and writes events to 4. Its stdout and
// stderr are pipes, so that the output of C libraries and of subprocesses is seen too.
type kernel struct {
	program  *program
	process  *process.Process
	memory   *memory.Watch
	requests *os.File
	events   chan Event // closed when no more can be read
	closed   chan struct{}
	close    func()
	exit     func() process.Exit // waits until the process has ended

	// Only the caller of execute uses these.
	calls            int
	lastCall         process.Call
	ignoredInterrupt bool

	mu      sync.Mutex  // held while an event is emitted
	emit    func(Event) // nil between executions
	partial [2]string   // the first bytes of a character, by stream
}

var outputEvents = map[process.Stream]string{process.Stdout: EventStdout, process.Stderr: EventStderr}

func (in *Interpreter) startKernel(p *program, dir string) (*kernel, error) {
	cmd, err := in.command(p, dir)
	if err != nil {
		return nil, err
	}
	k := &kernel{program: p, memory: in.memory, events: make(chan Event), closed: make(chan struct{})}
	requestsIn, requestsOut, requestsErr := os.Pipe()
	eventsIn, eventsOut, eventsErr := os.Pipe()
	cmd.ExtraFiles = []*os.File{requestsIn, eventsOut}
	if err = errors.Join(requestsErr, eventsErr); err == nil {
		k.process, err = in.runner.Start(process.Spec{Cmd: cmd, Stdin: strings.NewReader(p.stdin), Output: k.output})
	}
	closeAll(cmd.ExtraFiles...)
	if err != nil {
		closeAll(requestsOut, eventsIn)
		return nil, fmt.Errorf("starting %s: %w", p.title, err)
	}
	k.requests = requestsOut
	k.close = sync.OnceFunc(func() {
		close(k.closed)
		closeAll(requestsOut, eventsIn)
	})
	k.exit = sync.OnceValue(func() process.Exit { return k.process.Wait(context.Background()) })
	go k.readEvents(eventsIn)
	go func() { // A forked child may hold the pipe of events open.
		k.exit()
		_ = eventsIn.SetReadDeadline(time.Now().Add(process.OutputGrace))
	}()
	return k, nil
}

// kill ends the kernel and all its descendants.
func (k *kernel) kill() {
	k.process.Kill()
	k.close()
}

// killLastCall ends the kernel and what its last execution has started. It returns a function that kills what earlier
// ones have started; nil if nothing is left.
func (k *kernel) killLastCall() (killRest func()) {
	defer k.close()
	return k.lastCall.KillWithProcess()
}

func closeAll(files ...*os.File) {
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
		case <-k.closed:
			return
		}
	}
}

// output turns the bytes of stdout or stderr into an event. It drops what threads and subprocesses write between two
// executions.
func (k *kernel) output(stream process.Stream, data []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	text := k.partial[stream] + string(data)
	end := clip.WholeCharacters(text)
	k.partial[stream] = text[end:]
	if k.emit != nil && end > 0 {
		k.emit(Event{Type: outputEvents[stream], Text: strings.ToValidUTF8(text[:end], string(utf8.RuneError))})
	}
}

// setEmit first passes on the output that was written so far.
func (k *kernel) setEmit(emit func(Event)) {
	k.process.Drain()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.emit = emit
}

// send begins a call.
func (k *kernel) send(request Request) process.Call {
	k.calls++
	if k.program.marksCalls {
		k.lastCall = k.process.Call(k.calls)
	} else {
		k.lastCall = k.process.UnmarkedCall()
	}
	message := k.program.encode(execution{Request: request, count: k.calls, mark: k.lastCall.Mark()})
	go func() { _, _ = k.requests.Write(message) }() // If it fails, the events end too.
	return k.lastCall
}

// execute runs code, and returns false if the kernel has died.
func (k *kernel) execute(ctx context.Context, request Request, emit func(Event)) bool {
	k.setEmit(emit)
	defer k.setEmit(nil)
	call := k.send(request)
	var interrupted, failed bool
	var interrupt <-chan struct{} // An interrupt would be lost, or end the kernel, before the code has begun.
	var giveUp <-chan time.Time
	for ended := ctx.Done(); ; {
		select {
		case event, open := <-k.events:
			if !open {
				return false
			}
			if event.Type == eventDone {
				k.process.IgnoreEarlierKills()
				if interrupted {
					call.KillDescendants()
				}
				if interrupted && !failed && hasTimedOut(ctx) { // the code has caught the interrupt, as os.system does
					k.pass(interruptedByTimeout("", request.Timeout))
				}
				return true
			}
			if event.Type == EventBegun {
				interrupt, giveUp = ctx.Done(), nil
			}
			if event.Type == EventError && interrupted && hasTimedOut(ctx) {
				event = interruptedByTimeout(event.Traceback+"\n", request.Timeout)
			}
			failed = failed || event.Type == EventError
			k.pass(event)
		case <-ended: // This bounds a kernel that never begins.
			ended = nil
			if giveUp == nil {
				giveUp = time.After(startGrace)
			}
		case <-interrupt:
			interrupt, ended = nil, nil
			giveUp = time.After(interruptGrace)
			interrupted = true
			call.Interrupt()
		case <-giveUp:
			k.ignoredInterrupt = true
			return false
		}
	}
}

// startGrace is how long a kernel may still take to start when its caller has given up.
const startGrace = 30 * time.Second

// pass emits an event after the output that preceded it.
func (k *kernel) pass(event Event) {
	if event.Type != EventBegun {
		k.process.Drain()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.emit(event)
}

func hasTimedOut(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errTimeout) }

func interruptedByTimeout(traceback string, timeout time.Duration) Event {
	event := timedOut(failure(ErrorTimeout, "the code was interrupted after %s; the context keeps its variables", timeout))
	event.Traceback = traceback + event.Traceback
	return event
}

// outOfMemory reports whether a kernel that has died was killed for memory. Linux only counts its kills, so one of
// those is a good guess.
func (k *kernel) outOfMemory() bool {
	exit := k.exit()
	return exit.KilledByGuard || exit.KernelKill && exit.Code == killedCode && !k.ignoredInterrupt
}

// likelyCause is a sentence about a kernel that has died.
func (k *kernel) likelyCause() string {
	switch {
	case k.outOfMemory():
		return "It was killed because " + k.memory.Cause()
	case k.ignoredInterrupt:
		return "It was killed, because the code did not stop when it was interrupted."
	case k.exit().Code == killedCode:
		return "It was killed: by a restart of the context, by a command, or for writing to a full disk."
	}
	return "It exited or crashed, while running this code or since the previous run."
}
