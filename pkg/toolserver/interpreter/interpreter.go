// Package interpreter runs Python code in contexts that keep their state, with the image's own Python. It knows neither HTTP nor MCP.
package interpreter

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
)

const (
	// Language is the only one that is run.
	Language = "python"
	// DefaultContext is the ID of the context for code that names none. It always exists.
	DefaultContext = "default"
	// MaxContexts is how many contexts a sandbox may have.
	MaxContexts = 16
)

var (
	// ErrNotFound means that a context does not exist.
	ErrNotFound = errors.New("no such context: it was removed, or lost when the sandbox restarted or was suspended")
	// ErrTooMany means that there are MaxContexts.
	ErrTooMany = fmt.Errorf("this sandbox has %d code contexts, which is the limit: remove one", MaxContexts)
)

// Interpreter has the contexts of a sandbox.
type Interpreter struct {
	runner *process.Runner
	memory *memory.Watch

	mu       sync.Mutex
	contexts []*Context
}

// New returns an Interpreter. It starts no Python until there is code to run.
func New(runner *process.Runner, memory *memory.Watch) *Interpreter {
	in := &Interpreter{runner: runner, memory: memory}
	in.contexts = []*Context{in.newContext(DefaultContext, "")}
	return in
}

// FindPython returns the path of the image's Python.
func (in *Interpreter) FindPython() (string, error) {
	env, _ := in.runner.Environment() // a command reports it if the claim's variables are missing
	path := env.Get("PATH")
	for _, name := range []string{"python3", "python"} {
		if program, err := process.LookPath(name, path, in.runner.Files.Workdir); err == nil {
			return program, nil
		}
	}
	return "", fmt.Errorf("code needs Python, and this image has neither python3 nor python in its PATH (%s): "+
		"use an image that has it", path)
}

// python builds the process of a context.
func (in *Interpreter) python(dir string) (*exec.Cmd, error) {
	program, err := in.FindPython()
	if err != nil {
		return nil, err
	}
	return in.runner.Default().Command(process.Command{Args: []string{program, "-"}, Dir: dir})
}

// CheckLanguage refuses every language but Python. An empty one means Python.
func CheckLanguage(language string) error {
	if slices.Contains([]string{"", Language, "python3", "py"}, strings.ToLower(language)) {
		return nil
	}
	return fmt.Errorf("the language %.40q is not supported: only Python runs in a context, so run other code as a command", language)
}

// Create adds a context whose code runs in a folder.
func (in *Interpreter) Create(dir string) (*Context, error) {
	if _, err := in.python(dir); err != nil {
		return nil, err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.contexts) >= MaxContexts {
		return nil, ErrTooMany
	}
	c := in.newContext(strings.ToLower(rand.Text()), dir)
	in.contexts = append(in.contexts, c)
	return c, nil
}

// List returns all contexts, oldest first.
func (in *Interpreter) List() []*Context {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.contexts)
}

// Find returns a context. An empty ID means DefaultContext.
func (in *Interpreter) Find(id string) (*Context, error) {
	for _, c := range in.List() {
		if c.ID == id || id == "" && c.ID == DefaultContext {
			return c, nil
		}
	}
	return nil, ErrNotFound
}

// Remove ends a context. The default one is only restarted.
func (in *Interpreter) Remove(c *Context) {
	if c.ID == DefaultContext {
		c.Restart()
		return
	}
	in.mu.Lock()
	in.contexts = slices.DeleteFunc(in.contexts, func(other *Context) bool { return other == c })
	in.mu.Unlock()
	c.close()
}

// Close ends all contexts.
func (in *Interpreter) Close() {
	for _, c := range in.List() {
		c.close()
	}
}

// Request is code to run.
type Request struct {
	Code string
	// Context is the ID of its context; empty for the default one.
	Context string
	// Env has variables for this code only.
	Env map[string]string
	// Timeout is when the code is interrupted. It includes the wait for earlier code of the context. Zero means never.
	Timeout time.Duration
	// E2B adds the forms that only E2B's SDKs get to results: JSON for a dict or a list, Data and Extra.
	E2B bool
	// Restart restarts the context first, without waiting for the code that runs in it.
	Restart bool
}

// Run runs code after the earlier code of its context, and calls emit for each event, one at a time. If ctx ends or the timeout passes, it
// interrupts the code and keeps the context. What goes wrong once the code has been sent is an event, and not an error.
func (in *Interpreter) Run(ctx context.Context, request Request, emit func(Event)) error {
	c, err := in.Find(request.Context)
	if err != nil {
		return err
	}
	if request.Restart {
		c.Restart()
	}
	return c.run(ctx, request, emit)
}
