package filesystem

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
)

const (
	// MaxWatchers is how many watchers a sandbox may have. Each takes one of the inotify instances that a node's sandboxes may share.
	MaxWatchers = 16
	// maxPendingEvents is how many events a watcher keeps for its reader.
	maxPendingEvents = 4096
)

var (
	// ErrTooManyWatchers means that the sandbox has MaxWatchers.
	ErrTooManyWatchers = fmt.Errorf("this sandbox has %d watchers, which is the limit: stop one", MaxWatchers)
	// ErrEventsLost ends a watcher whose events were not read in time.
	ErrEventsLost = fmt.Errorf("more than %d events were not read, so some are lost: list the folder, and watch it again", maxPendingEvents)
)

// watchers counts those of all users.
var watchers atomic.Int32

// Op is the kind of a change.
type Op string

// A rename is reported as OpRename of the old name, and OpCreate of the new one.
const (
	OpCreate Op = "CREATE"
	OpWrite  Op = "WRITE"
	OpChmod  Op = "CHMOD"
	OpRename Op = "RENAME"
	OpRemove Op = "REMOVE"
)

// Event is a change of a file. Name is relative to the folder that is watched.
type Event struct {
	Name string
	Op   Op
	// Entry is set for WatchOptions.IncludeEntry, unless the file no longer has this name.
	Entry *Entry
}

// WatchOptions select what a Watcher reports.
type WatchOptions struct {
	// Recursive includes the folders within the folder. IncludeEntry describes the file in each event.
	Recursive, IncludeEntry bool
}

// Watcher reports the changes in a folder.
type Watcher struct {
	// Close ends the watcher. It may be called again.
	Close func()

	folder  string
	options WatchOptions
	events  chan Event
	err     error // set before events is closed
}

// Watch starts a watcher, which must be closed.
func (f *Files) Watch(folder string, options WatchOptions) (*Watcher, error) {
	defer awaitTurn(f.User).end()
	folder = f.Resolve(folder)
	if err := checkFolder(folder, ": watch the folder that it is in"); err != nil {
		return nil, err
	}
	if watchers.Add(1) > MaxWatchers {
		watchers.Add(-1)
		return nil, ErrTooManyWatchers
	}
	w := &Watcher{folder: folder, options: options, events: make(chan Event, maxPendingEvents)}
	notifier, err := newNotifier(folder, options.Recursive, f.User, w.report)
	if err != nil {
		watchers.Add(-1)
		return nil, err
	}
	w.Close = sync.OnceFunc(func() {
		notifier.close()
		watchers.Add(-1)
	})
	go func() {
		defer close(w.events)
		defer w.Close()
		w.err = notifier.run()
	}()
	return w, nil
}

func (w *Watcher) report(name string, op Op) error {
	event := Event{Name: name, Op: op}
	if w.options.IncludeEntry && op != OpRename && op != OpRemove { // what has the name now is another file
		path := filepath.Join(w.folder, name)
		if info, err := os.Lstat(path); err == nil {
			event.Entry = new(describe(path, info, accountNames{}))
		}
	}
	select {
	case w.events <- event:
		return nil
	default:
		return ErrEventsLost
	}
}

// Next waits for the next event. An event that is already there is returned even if ctx has ended.
func (w *Watcher) Next(ctx context.Context) (Event, error) {
	var event Event
	var open bool
	select {
	case event, open = <-w.events:
	default:
		select {
		case event, open = <-w.events:
		case <-ctx.Done():
			return Event{}, ctx.Err()
		}
	}
	if !open {
		return Event{}, w.err
	}
	return event, nil
}
