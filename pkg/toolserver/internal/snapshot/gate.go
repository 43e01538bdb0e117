package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/front"
)

const (
	// gateFile exists while the gate is not open, for AwaitOpen. It has closedText, or why commands are refused.
	gateFile   = ".sandbox-snapshot-gate"
	closedText = "closed"
	// gatePoll is how often AwaitOpen looks at that file.
	gatePoll = 20 * time.Millisecond
	// maxReadAhead is the largest body that is read while its request is held.
	maxReadAhead = 64 << 10
)

// state is what decides whether a request may pass.
type state struct {
	listed bool
	// busy is true during a take, a restore, and a change of the suspension.
	busy bool
	// awaited is true while the files are not those of the snapshot that the sandbox is to start from.
	awaited bool
	// snapshot is the one that this run of the tool server has begun to restore.
	snapshot string
	// failure is why that cannot succeed.
	failure error

	suspension suspension
	// aborted is the last suspension after which the sandbox has continued.
	aborted int64
}

func (s *state) isIdle() bool     { return s.listed && !s.busy }
func (s *state) hasFiles() bool   { return s.isIdle() && !s.awaited }
func (s *state) isReadable() bool { return s.hasFiles() && !s.suspension.saving }
func (s *state) isOpen() bool     { return s.hasFiles() && s.suspension.id == 0 }
func (s *state) isRestored() bool { return s.snapshot != "" && !s.awaited }

// isPast reports whether a request about this suspension has come too late.
func (s *state) isPast(id int64) bool { return id == s.aborted || id < s.suspension.id }

// refusal returns nil unless commands will never run.
func (s *state) refusal() error {
	if s.suspension.refusal != "" {
		return front.Unavailable(s.suspension.refusal)
	}
	return s.restoreFailure()
}

func (s *state) restoreFailure() error {
	if s.failure == nil {
		return nil
	}
	return fmt.Errorf("this sandbox cannot be used, because its snapshot could not be restored: %w", s.failure)
}

// gate guards a state, and lets requests wait for its changes.
type gate struct {
	file string

	mu      sync.Mutex
	state   state
	changed chan struct{} // closed and replaced at each change
}

func newGate(stateDir string, awaited bool) *gate {
	g := &gate{file: filepath.Join(stateDir, gateFile), changed: make(chan struct{})}
	g.update(func(s *state) { s.awaited = awaited })
	return g
}

func (g *gate) update(change func(*state)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.state)
	g.announce()
}

// announce is called with the lock held.
func (g *gate) announce() {
	close(g.changed)
	g.changed = make(chan struct{})
	if g.state.isOpen() {
		_ = os.Remove(g.file) // a command may have removed it
		return
	}
	text := closedText
	if err := g.state.refusal(); err != nil {
		text = err.Error()
	}
	if err := filesystem.Replace(g.file, strings.NewReader(text), 0o600); err != nil {
		log.Printf("sandbox-tools exec will not wait for the snapshot: %v", err)
	}
}

// await calls try at each change, until it reports that it is done. try may change the state.
func (g *gate) await(ctx context.Context, try func(*state) (done bool, _ error)) error {
	for ctx.Err() == nil {
		g.mu.Lock()
		wasBusy := g.state.busy
		done, err := try(&g.state)
		if g.state.busy != wasBusy {
			g.announce()
		}
		changed := g.changed
		g.mu.Unlock()
		if done || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (g *gate) current() *state {
	g.mu.Lock()
	defer g.mu.Unlock()
	return new(g.state)
}

// hold passes requests on once the gate is open. After a suspension has failed, it passes on downloads, and the
// removals with which a retry can succeed.
func (g *gate) hold(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		passes := func(s *state) (bool, error) {
			if front.IsDownload(r) || front.IsRemoval(r) || r.URL.Path == "/mcp" { // see Refusal
				return s.isReadable(), s.restoreFailure()
			}
			return s.isOpen(), s.refusal()
		}
		var err error
		if !g.current().isOpen() {
			if err = readAhead(r); err == nil {
				err = g.await(r.Context(), passes)
			}
		}
		if err != nil {
			front.Refuse(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// readAhead reads a small body. Only after that does package http notice that the caller has gone, and a command whose
// caller has given up should not run later.
func readAhead(r *http.Request) error {
	if r.ContentLength <= 0 || r.ContentLength > maxReadAhead {
		return nil
	}
	body, err := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	return err
}

// AwaitOpen lets another process wait as a request does. It returns at once in a sandbox without snapshots.
func AwaitOpen(stateDir string) error {
	for {
		switch text := string(filesystem.ReadOwn(filepath.Join(stateDir, gateFile))); text {
		case "":
			return nil
		case closedText:
			time.Sleep(gatePoll)
		default:
			return errors.New(text)
		}
	}
}
