package interpreter

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"
)

// interruptGrace is how long code may take to stop after an interrupt. Then its context is killed.
const interruptGrace = 5 * time.Second

// The types of an Event.
const (
	EventBegun  = "number_of_executions"
	EventStdout = "stdout"
	EventStderr = "stderr"
	EventResult = "result"
	EventError  = "error"

	eventDone = "done"
)

// The names of the errors that are not the language's own.
const (
	ErrorTimeout = "TimeoutError"
	ErrorDied    = "ContextDied"
)

var errTimeout = errors.New("timed out")

// Event is something that code has done. Its JSON is a line of the answer to /execute.
type Event struct {
	Type string `json:"type"`
	// Count numbers the executions of a context.
	Count int `json:"execution_count,omitempty"`
	// Text is output, or the plain form of a result.
	Text string `json:"text,omitempty"`

	// Main is true for the value of the last expression. PNG, JPEG and PDF are in base64.
	Main       bool   `json:"is_main_result"`
	HTML       string `json:"html,omitempty"`
	Markdown   string `json:"markdown,omitempty"`
	SVG        string `json:"svg,omitempty"`
	PNG        string `json:"png,omitempty"`
	JPEG       string `json:"jpeg,omitempty"`
	PDF        string `json:"pdf,omitempty"`
	LaTeX      string `json:"latex,omitempty"`
	JavaScript string `json:"javascript,omitempty"`
	// These stay encoded, which keeps the order of keys and the precision of numbers. Extra is by MIME type.
	JSON  json.RawMessage            `json:"json,omitempty"`
	Data  json.RawMessage            `json:"data,omitempty"`
	Extra map[string]json.RawMessage `json:"extra,omitzero"`

	Name      string `json:"name,omitempty"`
	Value     string `json:"value,omitempty"`
	Traceback string `json:"traceback,omitempty"`
	TimedOut  bool   `json:"timed_out,omitempty"`
	// OutOfMemory is true for an ErrorDied at the sandbox's memory limit.
	OutOfMemory bool `json:"out_of_memory,omitempty"`
}

func failure(name, format string, args ...any) Event {
	value := fmt.Sprintf(format, args...)
	return Event{Type: EventError, Name: name, Value: value, Traceback: name + ": " + value}
}

// Context is one process, which is started when it is needed.
type Context struct {
	ID string
	// Dir is empty for the working folder.
	Dir string
	// Language is that of code which names only the context.
	Language string

	program     *program
	interpreter *Interpreter
	turn        chan struct{} // full while code runs

	mu     sync.Mutex
	kernel *kernel // nil until code is run, and after a restart
	// killSurvivors kill what earlier code has started in kernels that have died.
	killSurvivors []func()
	closed        bool
}

func (in *Interpreter) newContext(id string, of language, dir string) *Context {
	return &Context{
		ID: id, Dir: dir, Language: of.name, program: of.program, interpreter: in, turn: make(chan struct{}, 1),
	}
}

// Restart drops the context's state, and ends the code that runs in it and all processes that its code has started.
func (c *Context) Restart() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.kernel != nil {
		c.kernel.kill()
		c.kernel = nil
	}
	for _, kill := range c.killSurvivors {
		kill()
	}
	c.killSurvivors = nil
}

// dropKernel ends a kernel that has died or does not respond. What earlier code has started keeps running.
func (c *Context) dropKernel() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.kernel == nil { // it was restarted
		return
	}
	if kill := c.kernel.killLastCall(); kill != nil {
		c.killSurvivors = append(c.killSurvivors, kill)
	}
	c.kernel = nil
}

func (c *Context) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.Restart()
}

func (c *Context) ensureKernel(defaultDir string) (_ *kernel, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, ErrNotFound
	}
	if c.kernel == nil {
		c.kernel, err = c.interpreter.startKernel(c.program, cmp.Or(c.Dir, defaultDir))
	}
	return c.kernel, err
}

func (c *Context) run(ctx context.Context, request Request, emit func(Event)) error {
	limited := ctx
	if request.Timeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeoutCause(ctx, request.Timeout, errTimeout)
		defer cancel()
	}
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-limited.Done():
		emit(timedOut(failure(ErrorTimeout, "the code did not run, because earlier code of its context was still running")))
		return ctx.Err()
	}
	k, err := c.ensureKernel(request.Dir)
	if err != nil {
		return err
	}
	if !k.execute(limited, request, emit) {
		c.dropKernel()
		died := failure(ErrorDied, "%s ended with exit code %d, and the context's variables are gone. "+
			"The next code runs in an empty context. %s", c.program.title, k.exit().Code, k.likelyCause())
		died.TimedOut = hasTimedOut(limited)
		died.OutOfMemory = k.outOfMemory()
		emit(died)
	}
	return ctx.Err()
}

func timedOut(event Event) Event {
	event.TimedOut = true
	return event
}
