package snapshotstore

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// writers lets one order at a time change an archive.
type writers struct {
	mu    sync.Mutex
	byKey map[snapshotapi.Key]*writer
}

type writer struct {
	preempt  func()
	released chan struct{}
}

func newWriters() *writers { return &writers{byKey: map[snapshotapi.Key]*writer{}} }

// acquire preempts the order that has the key, and waits for its end. preempt is called if a later order wants the key.
func (w *writers) acquire(ctx context.Context, key snapshotapi.Key, preempt func()) (release func(), _ error) {
	own := &writer{preempt: preempt, released: make(chan struct{})}
	for holder := w.claim(key, own); holder != own; holder = w.claim(key, own) {
		holder.preempt()
		select {
		case <-holder.released:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.byKey, key)
		close(own.released)
	}, nil
}

// claim gives a free key to the candidate, and returns the key's holder.
func (w *writers) claim(key snapshotapi.Key, candidate *writer) *writer {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byKey[key] == nil {
		w.byKey[key] = candidate
	}
	return w.byKey[key]
}

// wait returns when the orders that hold a key now have ended.
func (w *writers) wait() {
	w.mu.Lock()
	holders := slices.Collect(maps.Values(w.byKey))
	w.mu.Unlock()
	for _, holder := range holders {
		<-holder.released
	}
}
