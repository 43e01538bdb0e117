package filesystem

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/fsnotify/fsnotify"
)

const (
	// MaxWatchers is how many watchers a sandbox may have. Each takes one of the inotify instances that a node's sandboxes may share.
	MaxWatchers = 16
	// maxWatchedFolders is how many folders one recursive watcher follows.
	maxWatchedFolders = 8192
	// maxPendingEvents is how many events a watcher keeps for its reader.
	maxPendingEvents = 4096
)

var (
	// ErrTooManyWatchers means that the sandbox has MaxWatchers.
	ErrTooManyWatchers = fmt.Errorf("this sandbox has %d watchers, which is the limit: stop one", MaxWatchers)
	// ErrEventsLost ends a watcher whose events were not read in time.
	ErrEventsLost = fmt.Errorf("more than %d events were not read, so some are lost: list the folder, and watch it again", maxPendingEvents)

	errTooManyFolders = refuse("one watcher follows at most %d folders: watch a smaller part of the tree", maxWatchedFolders)
)

// Event is a change of a file. Name is relative to the folder that is watched, and Op is a single operation.
type Event struct {
	Name string
	Op   fsnotify.Op
}

// Watcher reports the changes in a folder.
type Watcher struct {
	// Close ends the watcher. It may be called again.
	Close func()

	folder    string
	recursive bool
	notify    *fsnotify.Watcher
	folders   int // how many are watched, or more if some have gone since they were counted
	events    chan Event
	err       error // set before events is closed
}

// Watch starts a watcher, which must be closed.
func (f *Files) Watch(folder string, recursive bool) (*Watcher, error) {
	defer awaitTurn().end()
	folder = f.Resolve(folder)
	if err := checkFolder(folder, ": watch the folder that it is in"); err != nil {
		return nil, err
	}
	if f.watchers.Add(1) > MaxWatchers {
		f.watchers.Add(-1)
		return nil, ErrTooManyWatchers
	}
	notify, err := fsnotify.NewWatcher()
	if err != nil {
		f.watchers.Add(-1)
		return nil, fmt.Errorf("starting a watcher: %w: the node's fs.inotify.max_user_instances may be too low", err)
	}
	w := &Watcher{folder: folder, recursive: recursive, notify: notify, events: make(chan Event, maxPendingEvents)}
	w.Close = sync.OnceFunc(func() {
		_ = notify.Close()
		f.watchers.Add(-1)
	})
	if err := w.add(folder, func(string) error { return nil }); err != nil {
		w.Close()
		return nil, err
	}
	go func() {
		defer close(w.events)
		defer w.Close()
		w.err = w.run()
	}()
	return w, nil
}

// add watches a folder, and if the watcher is recursive those within it. It calls found for all that is in them already.
func (w *Watcher) add(folder string, found func(path string) error) error {
	if w.folders >= maxWatchedFolders {
		if w.folders = len(w.notify.WatchList()); w.folders >= maxWatchedFolders {
			return errTooManyFolders
		}
	}
	w.folders++
	err := w.notify.Add(folder)
	if err == nil && w.recursive {
		err = eachEntry(folder, func(path string, entry fs.FileInfo) error {
			if err := found(path); err != nil || !entry.IsDir() {
				return err
			}
			return w.add(path, found)
		})
	}
	if folder != w.folder && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)) {
		return nil
	}
	return err
}

func (w *Watcher) run() error {
	replacing := false // the last event was the rename of a temporary file
	for {
		select {
		case err, open := <-w.notify.Errors:
			if !open {
				return fs.ErrClosed
			}
			if errors.Is(err, fsnotify.ErrEventOverflow) {
				return ErrEventsLost
			}
			return err
		case event, open := <-w.notify.Events:
			if !open {
				return fs.ErrClosed
			}
			if strings.Contains(strings.TrimPrefix(event.Name, w.folder), "/"+temporaryPrefix) {
				replacing = event.Has(fsnotify.Rename)
				continue
			}
			if replacing && event.Has(fsnotify.Create) { // to the caller, Write has written the file
				event.Op |= fsnotify.Write
			}
			replacing = false
			if err := w.handle(event); err != nil {
				return err
			}
		}
	}
}

func (w *Watcher) handle(event fsnotify.Event) error {
	for _, op := range []fsnotify.Op{fsnotify.Create, fsnotify.Write, fsnotify.Chmod, fsnotify.Rename, fsnotify.Remove} {
		if !event.Has(op) {
			continue
		}
		if err := w.report(event.Name, op); err != nil {
			return err
		}
	}
	if !w.recursive || !event.Has(fsnotify.Create) {
		return nil
	}
	if info, _ := os.Lstat(event.Name); info == nil || !info.IsDir() {
		return nil
	}
	// What was created in the new folder before it was watched has caused no event.
	return w.add(event.Name, func(path string) error { return w.report(path, fsnotify.Create) })
}

func (w *Watcher) report(path string, op fsnotify.Op) error {
	name, err := filepath.Rel(w.folder, path)
	if err != nil {
		return err
	}
	select {
	case w.events <- Event{name, op}:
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
