package filesystem

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

const (
	// maxWatchedFolders is how many folders one recursive watcher follows.
	maxWatchedFolders = 8192

	watchedEvents = unix.IN_CREATE | unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_DELETE | unix.IN_DELETE_SELF |
		unix.IN_MOVED_FROM | unix.IN_MOVED_TO | unix.IN_MOVE_SELF
)

var (
	errTooManyFolders = refuse("one watcher follows at most %d folders: watch a smaller part of the tree",
		maxWatchedFolders)

	opsByEvent = map[uint32]Op{
		unix.IN_CREATE: OpCreate, unix.IN_MOVED_TO: OpCreate, unix.IN_MODIFY: OpWrite, unix.IN_ATTRIB: OpChmod,
		unix.IN_MOVED_FROM: OpRename, unix.IN_MOVE_SELF: OpRename,
		unix.IN_DELETE: OpRemove, unix.IN_DELETE_SELF: OpRemove,
	}
)

// notifier follows a tree with inotify. It does not use fsnotify, which identifies a watch by its path and so loses
// folders that move. All names are relative to the root, which is ".".
//
// The tree may have changed again by the time an event is read. So the events say what to report, and after each event
// about a folder, add looks up which folders really are at that name.
type notifier struct {
	inotify   *os.File
	root      string
	recursive bool
	user      *users.User
	report    func(name string, op Op) error

	// folders has the name for each watch descriptor.
	folders map[int32]string
	// moving has the folders that the last event took from their place, with their names below the one that was moved.
	moving       map[int32]string
	movingCookie uint32
	// arrived is where a folder was moved to, if that was the last change.
	arrived string
	// staged has the cookies of staged files that are being renamed, and whether each replaces a file.
	staged map[uint32]bool
}

func newNotifier(root string, recursive bool, user *users.User, report func(string, Op) error) (*notifier, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("starting a watcher: %w: the node's fs.inotify.max_user_instances may be too low", err)
	}
	n := &notifier{
		inotify: os.NewFile(uintptr(fd), "inotify"), root: root, recursive: recursive, user: user, report: report,
		folders: map[int32]string{}, moving: map[int32]string{}, staged: map[uint32]bool{},
	}
	if err := n.add(".", false); err != nil {
		n.close()
		return nil, err
	}
	return n, nil
}

func (n *notifier) close() { _ = n.inotify.Close() }

// control keeps close from freeing the descriptor while it is in use.
func (n *notifier) control(use func(fd int)) error {
	raw, err := n.inotify.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) { use(int(fd)) })
}

// watch returns the watch descriptor of a folder. A folder that is watched already keeps its own.
func (n *notifier) watch(name string) (int32, error) {
	mask := uint32(watchedEvents | unix.IN_ONLYDIR)
	if name != "." {
		mask |= unix.IN_DONT_FOLLOW
	}
	path := filepath.Join(n.root, name)
	var watch int
	var err error
	closedErr := n.control(func(fd int) { watch, err = unix.InotifyAddWatch(fd, path, mask) })
	if errors.Is(err, unix.ENOSPC) {
		return 0, fmt.Errorf("watching %s: %w: the node's fs.inotify.max_user_watches may be too low", path, err)
	}
	if err := cmp.Or(closedErr, err); err != nil {
		return 0, fmt.Errorf("watching %s: %w", path, err)
	}
	return int32(watch), nil
}

// add watches a folder, and if the notifier is recursive those within it. The content of a folder that was not watched
// has caused no events, so announce reports it as created.
func (n *notifier) add(name string, announce bool) error {
	watch, err := n.watch(name)
	if err == nil && n.folders[watch] != "." { // a mount can show the root again within itself
		err = n.addWatched(watch, name, announce)
	}
	if name != "." && (vanished(err) || errors.Is(err, fs.ErrPermission)) {
		return nil
	}
	return err
}

func (n *notifier) addWatched(watch int32, name string, announce bool) error {
	_, known := n.folders[watch]
	_, moving := n.moving[watch]
	n.folders[watch] = name
	if len(n.folders) > maxWatchedFolders {
		return errTooManyFolders
	}
	if !n.recursive {
		return nil
	}
	return eachEntry(filepath.Join(n.root, name), name == ".", func(entry fs.FileInfo) error {
		if isTemporary(entry.Name()) {
			return nil
		}
		child := filepath.Join(name, entry.Name())
		if announce && !known && !moving {
			if err := n.report(child, OpCreate); err != nil {
				return err
			}
		}
		if !entry.IsDir() {
			return nil
		}
		return n.add(child, announce)
	})
}

// run reports events until the notifier is closed or fails.
func (n *notifier) run() error {
	buffer := make([]byte, 16<<10)
	for {
		size, err := n.inotify.Read(buffer)
		if err != nil {
			return err
		}
		if err := n.handleAll(buffer[:size]); err != nil {
			return err
		}
	}
}

func (n *notifier) handleAll(events []byte) error {
	defer awaitTurn(n.user).end()
	for len(events) > 0 {
		var event unix.InotifyEvent
		start, err := binary.Decode(events, binary.NativeEndian, &event)
		if err != nil {
			return err
		}
		end := start + int(event.Len)
		if err := n.handle(event, unix.ByteSliceToString(events[start:end])); err != nil {
			return err
		}
		events = events[end:]
	}
	return nil
}

// handle takes an event about the entry base of a watched folder, or about that folder itself if base is empty.
func (n *notifier) handle(event unix.InotifyEvent, base string) error {
	kind := event.Mask &^ unix.IN_ISDIR
	folder, watched := n.folders[event.Wd]
	name := filepath.Join(folder, base)
	if watched && kind == unix.IN_MOVED_TO && event.Cookie == n.movingCookie && !isTemporary(base) {
		n.finishMove(name)
	}
	n.dropMoving()
	switch {
	case kind == unix.IN_Q_OVERFLOW:
		return ErrEventsLost
	case kind == unix.IN_IGNORED:
		delete(n.folders, event.Wd)
		return nil
	case !watched, opsByEvent[kind] == "", base == "" && folder != ".": // its parent reports the change of a folder
		return nil
	case isTemporary(base):
		delete(n.staged, event.Cookie)
		if kind == unix.IN_MOVED_FROM {
			n.staged[event.Cookie] = strings.HasSuffix(base, replacementSuffix)
		}
		return nil
	case kind == unix.IN_MOVE_SELF: // the whole tree has left the path that was asked for
		clear(n.folders)
		return n.report(name, OpRename)
	case n.recursive && event.Mask&unix.IN_ISDIR != 0:
		return n.handleFolder(kind, event.Cookie, name)
	default:
		return n.handleFile(kind, event.Cookie, name)
	}
}

// handleFile reports the rename of a staged file as what it means to the caller: a write.
func (n *notifier) handleFile(kind, cookie uint32, name string) error {
	n.arrived = ""
	replaces, staged := n.staged[cookie]
	if !staged {
		return n.report(name, opsByEvent[kind])
	}
	delete(n.staged, cookie)
	if !replaces {
		if err := n.report(name, OpCreate); err != nil {
			return err
		}
	}
	return n.report(name, OpWrite)
}

func (n *notifier) handleFolder(kind, cookie uint32, name string) error {
	justArrived := name == n.arrived
	n.arrived = ""
	if err := n.report(name, opsByEvent[kind]); err != nil {
		return err
	}
	switch kind {
	case unix.IN_CREATE:
		return n.add(name, true)
	case unix.IN_MOVED_TO:
		n.arrived = name
		return n.add(name, true)
	case unix.IN_MOVED_FROM:
		n.startMove(name, cookie)
		// An atomic swap of a and b looks like a move from a to b and one from b to a, but leaves a folder at b.
		if justArrived && checkFolder(filepath.Join(n.root, name), "") == nil {
			return cmp.Or(n.report(name, OpCreate), n.add(name, true))
		}
	}
	return nil
}

func (n *notifier) startMove(from string, cookie uint32) {
	n.movingCookie = cookie
	for watch, name := range n.folders {
		if below, found := strings.CutPrefix(name, from); found && (below == "" || below[0] == '/') {
			n.moving[watch] = below
			delete(n.folders, watch)
		}
	}
}

func (n *notifier) finishMove(to string) {
	for watch, below := range n.moving {
		if _, placed := n.folders[watch]; !placed {
			n.folders[watch] = to + below
		}
	}
}

// dropMoving stops watching the folders that have left the tree. The kernel sends IN_MOVE_SELF after each move, so that
// does not wait for another change.
func (n *notifier) dropMoving() {
	for watch := range n.moving {
		if _, placed := n.folders[watch]; !placed {
			_ = n.control(func(fd int) { _, _ = unix.InotifyRmWatch(fd, uint32(watch)) }) // it may have been removed
		}
	}
	clear(n.moving)
}
