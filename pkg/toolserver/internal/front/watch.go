package front

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

// pollTimeout ends a watcher whose events nobody asks for. Its client may have died, and a sandbox has few watchers.
const pollTimeout = 10 * time.Minute

var errNoWatcher = errors.New("no such watcher: it was removed, or was not polled for 10 minutes")

// watchRequest leaves out allowNetworkMounts: a folder on any file system may be watched.
type watchRequest struct {
	Path         string
	Recursive    bool
	IncludeEntry bool
	WatcherID    string
}

func (r *watchRequest) begin(ctx context.Context) (*filesystem.Watcher, error) {
	return atPath(ctx, r.Path, listWords, func(path string) (*filesystem.Watcher, error) {
		return filesOf(ctx).Watch(path, filesystem.WatchOptions{Recursive: r.Recursive, IncludeEntry: r.IncludeEntry})
	})
}

type fileEvent struct {
	Name  string     `json:"name"`
	Type  string     `json:"type"`
	Entry *entryInfo `json:"entry,omitempty"`
}

func fileEventOf(ctx context.Context, event filesystem.Event) fileEvent {
	out := fileEvent{Name: event.Name, Type: "EVENT_TYPE_" + string(event.Op)}
	if event.Entry != nil {
		out.Entry = new(infoOf(ctx, *event.Entry))
	}
	return out
}

type watchResponse struct {
	Start      *empty     `json:"start,omitempty"`
	Filesystem *fileEvent `json:"filesystem,omitempty"`
	KeepAlive  *empty     `json:"keepalive,omitempty"`
}

func (f *Front) watch(ctx context.Context, request *connect.Request[watchRequest], stream *connect.ServerStream[watchResponse]) error {
	watcher, err := request.Msg.begin(ctx)
	if err != nil {
		return err
	}
	defer watcher.Close()
	if err := stream.Send(&watchResponse{Start: &empty{}}); err != nil {
		return err
	}
	send := func(event filesystem.Event) error {
		return stream.Send(&watchResponse{Filesystem: new(fileEventOf(ctx, event))})
	}
	return relay(ctx, request.Header(), watcher.Next, send, func() error { return stream.Send(&watchResponse{KeepAlive: &empty{}}) })
}

// polledWatchers are the watchers of clients that ask for events instead of keeping a stream open.
type polledWatchers struct {
	byID sync.Map // of *polledWatcher
}

type polledWatcher struct {
	*filesystem.Watcher
	expiry *time.Timer
}

func (p *polledWatchers) remove(id string) bool {
	found, exists := p.byID.LoadAndDelete(id)
	if exists {
		found.(*polledWatcher).expiry.Stop()
		found.(*polledWatcher).Close()
	}
	return exists
}

type watcherCreated struct {
	WatcherID string `json:"watcherId"`
}

func (f *Front) createWatcher(ctx context.Context, in *watchRequest) (*watcherCreated, error) {
	watcher, err := in.begin(ctx)
	if err != nil {
		return nil, err
	}
	id := rand.Text()
	f.polled.byID.Store(id, &polledWatcher{watcher, time.AfterFunc(pollTimeout, func() { f.polled.remove(id) })})
	return &watcherCreated{id}, nil
}

type watcherEvents struct {
	Events []fileEvent `json:"events,omitempty"`
}

// maxPolledEvents is how many events one answer has.
const maxPolledEvents = 4096

func (f *Front) watcherEvents(ctx context.Context, in *watchRequest) (*watcherEvents, error) {
	found, exists := f.polled.byID.Load(in.WatcherID)
	if !exists {
		return nil, errNoWatcher
	}
	watcher, out := found.(*polledWatcher), &watcherEvents{}
	watcher.expiry.Reset(pollTimeout)
	now, cancel := context.WithCancel(ctx)
	cancel()
	for len(out.Events) < maxPolledEvents {
		event, err := watcher.Next(now)
		if err != nil && len(out.Events) == 0 && !errors.Is(err, context.Canceled) {
			f.polled.remove(in.WatcherID)
			return nil, err
		}
		if err != nil {
			break
		}
		out.Events = append(out.Events, fileEventOf(ctx, event))
	}
	return out, nil //nolint:nilerr // the next call gets the error, after these events
}

func (f *Front) removeWatcher(_ context.Context, in *watchRequest) (*empty, error) {
	if !f.polled.remove(in.WatcherID) {
		return nil, errNoWatcher
	}
	return &empty{}, nil
}
