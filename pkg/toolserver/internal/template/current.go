package template

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// defaultReadyTimeout lets a failure reach callers who wait for 50 seconds, as E2B's do.
	defaultReadyTimeout = 40 * time.Second
	readyInterval       = 100 * time.Millisecond
	// maxQuote is how much of the start command's last output an error has.
	maxQuote = 500
	// startTag finds the start command among the background processes.
	startTag = "start"
)

// Current is the template of a running sandbox. It implements snapshot.Template.
type Current struct {
	// Base is the Runner of the class's user.
	Base      *process.Runner
	Processes *process.Table
	// File is where Adopt stores the settings for Load; empty if it does not.
	File string
	// OnAdopt is called with the Runner that later requests must use.
	OnAdopt func(*process.Runner)
	// ReadyTimeout is how long a sandbox may take to become ready. Zero means 40 seconds.
	ReadyTimeout time.Duration

	mu       sync.Mutex
	settings *Settings // nil if the sandbox is not from a template
	failure  error     // of the start command, until a caller has been told
}

// Get returns the settings, which are empty if the sandbox is not from a template.
func (c *Current) Get() Settings {
	c.mu.Lock()
	defer c.mu.Unlock()
	return *cmp.Or(c.settings, &Settings{})
}

// Set chooses the settings of later archives. It does not apply them to this sandbox.
func (c *Current) Set(settings Settings) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settings = &settings
}

// Encoded returns the settings as an archive has them.
func (c *Current) Encoded() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.settings == nil {
		return ""
	}
	encoded, _ := json.Marshal(c.settings) // strings cannot fail
	return string(encoded)
}

// Adopt applies the settings of an archive. A start command that fails is an error only for the archive of a build. Any
// other has somebody's work, which must stay within reach.
func (c *Current) Adopt(encoded string, start bool) error {
	var settings Settings
	if err := json.Unmarshal([]byte(encoded), &settings); err != nil {
		return fmt.Errorf("reading the settings of its template: %w", err)
	}
	built := settings.Built
	settings.Built = false
	c.Set(settings)
	if c.File != "" {
		if err := filesystem.Replace(c.File, strings.NewReader(encoded), 0o600); err != nil {
			log.Printf("sandbox-tools exec will not have the settings of the template: %v", err)
		}
	}
	var err error
	if start {
		err = c.start(settings)
	}
	c.OnAdopt(settings.Runner(c.Base))
	if err != nil && !built {
		c.noteFailure(err)
		return nil
	}
	return err
}

func (c *Current) noteFailure(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failure == nil {
		log.Printf("the sandbox runs without the start command of its template: %q", err)
	}
	c.failure = err
}

// AddFailure adds a failure of the start command to a notice, which may be empty. It reports each failure once.
func (c *Current) AddFailure(notice string) string {
	if c == nil {
		return notice
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failure != nil {
		notice = strings.TrimSpace(notice + " The sandbox runs, but " + strings.ToValidUTF8(c.failure.Error(), ""))
		c.failure = nil
	}
	return notice
}

// start runs the start command, and waits until the ready command succeeds.
func (c *Current) start(settings Settings) error {
	runner := settings.Runner(c.Base)
	// The claim's variables arrive only once the sandbox is ready.
	runner.Variables = func() (process.Environment, error) { return settings.StartEnv, nil }
	timeout := cmp.Or(c.ReadyTimeout, defaultReadyTimeout)
	late := fmt.Errorf("the ready command of its template has not succeeded within %s", timeout)
	waiting, stop := context.WithTimeoutCause(context.Background(), timeout, late)
	defer stop()
	if len(settings.Start) == 0 {
		return awaitReady(waiting, runner, settings.Ready)
	}
	job, err := c.startJob(runner, settings.Start)
	if err != nil {
		return fmt.Errorf("the start command of its template cannot run: %w", err)
	}
	ctx, fail := context.WithCancelCause(waiting)
	defer fail(nil)
	go func() {
		exit := job.Exit()
		if exit.Code == 0 { // it may have left a server running
			return
		}
		err := fmt.Errorf("the start command of its template has exited with %d: %s", exit.Code, job.Tail(maxQuote))
		if !wasStopped(exit) {
			c.noteFailure(err)
		}
		fail(err)
	}()
	return awaitReady(ctx, runner, settings.Ready)
}

func (c *Current) startJob(runner *process.Runner, args []string) (*process.Job, error) {
	cmd, err := runner.Command(process.Command{Args: args})
	if err != nil {
		return nil, err
	}
	asked := process.Description{Program: args[0], Args: args[1:], Tag: startTag}
	job, output, err := c.Processes.Start(process.Spec{Cmd: cmd}, asked)
	if err == nil {
		output.Close()
	}
	return job, err
}

// wasStopped reports whether somebody has ended a process on purpose.
func wasStopped(exit process.Exit) bool {
	stops := []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL}
	return slices.Contains(stops, syscall.Signal(exit.Code-128)) && !exit.OutOfMemory()
}

func awaitReady(ctx context.Context, runner *process.Runner, ready []string) error {
	for len(ready) > 0 {
		cmd, err := runner.Command(process.Command{Args: ready})
		var p *process.Process
		if err == nil {
			p, err = runner.Start(process.Spec{Cmd: cmd, Output: func(process.Stream, []byte) {}})
		}
		if err != nil {
			return fmt.Errorf("the ready command of its template cannot run: %w", err)
		}
		if p.Wait(ctx).Code == 0 {
			break
		}
		if await.Timer(ctx, time.After(readyInterval)) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}
