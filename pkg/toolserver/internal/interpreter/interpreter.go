// Package interpreter runs code in contexts that keep their state, with the image's own Python, bash or Node.js. It
// knows neither HTTP nor MCP.
package interpreter

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// Language is the language of code that names none.
	Language = "python"
	// DefaultContext is the ID of the context for Python code that names none. It always exists.
	DefaultContext = "default"
	// MaxContexts is how many contexts a sandbox may have. The default ones of other languages may exceed that.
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

// New returns an Interpreter. It starts no process until there is code to run.
func New(runner *process.Runner, memory *memory.Watch) *Interpreter {
	in := &Interpreter{runner: runner, memory: memory}
	in.contexts = []*Context{in.newContext(DefaultContext, languages[0], "")}
	return in
}

// Create adds a context whose Python code runs in a folder.
func (in *Interpreter) Create(dir string) (*Context, error) { return in.CreateFor(Language, dir) }

// CreateFor is Create for any language.
func (in *Interpreter) CreateFor(name, dir string) (*Context, error) {
	language, err := languageNamed(name)
	if err != nil {
		return nil, err
	}
	if _, err := in.command(language.program, dir); err != nil {
		return nil, err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.contexts) >= MaxContexts {
		return nil, ErrTooMany
	}
	c := in.newContext(strings.ToLower(rand.Text()), language, dir)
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

// Remove ends a context. DefaultContext is only restarted.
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
	// Context is the ID of its context; empty for the default one of the language.
	Context string
	// Language is empty for that of the context.
	Language string
	// Dir is where a context without a folder of its own starts, if it does not run yet; empty for the working folder.
	Dir string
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
	c, language, err := in.contextFor(request)
	if err != nil {
		return err
	}
	request.Language = language.name
	if request.Restart {
		c.Restart()
	}
	return c.run(ctx, request, emit)
}

// contextFor returns the context and the language of a request.
func (in *Interpreter) contextFor(request Request) (*Context, language, error) {
	if request.Context == "" {
		asked, err := languageNamed(request.Language)
		if err != nil {
			return nil, asked, err
		}
		return in.defaultContext(asked), asked, nil
	}
	c, err := in.Find(request.Context)
	if err != nil {
		return nil, language{}, err
	}
	asked, err := languageNamed(cmp.Or(request.Language, c.Language))
	if err == nil && asked.program != c.program {
		err = fmt.Errorf("%w: the context %s runs %s, and not %s: leave out the context or the language",
			ErrLanguage, c.ID, c.Language, asked.name)
	}
	return c, asked, err
}

// defaultContext returns the context for code that names only its language, and adds it if it is missing.
func (in *Interpreter) defaultContext(asked language) *Context {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, c := range in.contexts {
		if c.ID == asked.program.defaultContext {
			return c
		}
	}
	first := slices.IndexFunc(languages, func(l language) bool { return l.program == asked.program })
	c := in.newContext(asked.program.defaultContext, languages[first], "")
	in.contexts = append(in.contexts, c)
	return c
}
