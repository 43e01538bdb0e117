package filesystem

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// streamsSaved is how many streams of the largest size are kept.
const streamsSaved = 4

var errFull = errors.New("no more is saved")

// SavedOutputs are the files with the output that did not fit into results. Together they stay within a limit, because
// a full volume evicts the pod. The oldest are removed first.
type SavedOutputs struct {
	folder string
	limit  int64
	// owner is the only user who can read them. It is nil in a sandbox that has no other.
	owner *users.User

	counted  sync.Once
	mu       sync.Mutex
	used     int64
	finished []savedFile // oldest first
}

type savedFile struct {
	path string
	size int64
}

// NewSavedOutputs does not touch the folder until the first output is saved.
func NewSavedOutputs(folder string, limit int64, owner *users.User) *SavedOutputs {
	return &SavedOutputs{folder: folder, limit: limit, owner: owner}
}

// countEarlier counts the files that are from a snapshot, or from before a restart of the container.
func (s *SavedOutputs) countEarlier() {
	if s.owner != nil && !s.hasPrivateFolder() {
		return
	}
	entries, _ := os.ReadDir(s.folder) // usually there is no such folder
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			s.used += info.Size()
			s.finished = append(s.finished, savedFile{filepath.Join(s.folder, entry.Name()), info.Size()})
		}
	}
}

func (s *SavedOutputs) hasPrivateFolder() bool {
	info, err := os.Lstat(s.folder)
	return err == nil && info.IsDir() && info.Mode().Perm() == 0o700 && ownerOf(info) == s.owner.UID
}

// create makes a new file. Any user can take the folder's name in /tmp, so whatever else has it is removed first.
func (s *SavedOutputs) create(pattern string) (*os.File, error) {
	s.counted.Do(s.countEarlier)
	if s.owner == nil {
		if err := os.MkdirAll(s.folder, 0o755); err != nil {
			return nil, err
		}
		return os.CreateTemp(s.folder, pattern)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	exists := s.hasPrivateFolder()
	if !exists {
		_ = os.RemoveAll(s.folder) // what stays makes Mkdir fail
	}
	defer s.owner.Assume()()
	if !exists {
		if err := os.Mkdir(s.folder, 0o700); err != nil {
			return nil, err
		}
	}
	return os.CreateTemp(s.folder, pattern)
}

// reserve makes room for up to this many bytes, and returns for how many.
func (s *SavedOutputs) reserve(size int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.used+size > s.limit && len(s.finished) > 0 {
		restore := s.owner.Assume()
		_ = os.Remove(s.finished[0].path) // the agent may have removed it
		restore()
		s.used -= s.finished[0].size
		s.finished = slices.Delete(s.finished, 0, 1)
	}
	size = max(min(size, s.limit-s.used), 0)
	s.used += size
	return size
}

func (s *SavedOutputs) finish(file savedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finished = append(s.finished, file)
}

// Spool saves the bytes of one stream. It holds the beginning in memory, so that short output needs no file.
type Spool struct {
	store    *SavedOutputs
	stream   string
	headSize int

	head            []byte
	file            *os.File
	reserved, saved int64
	err             error // why the file ends early, or why there is none
}

// Spool returns a Spool for the stream with this name, which must be closed.
func (s *SavedOutputs) Spool(stream string, headSize int) *Spool {
	return &Spool{store: s, stream: stream, headSize: headSize}
}

// Head returns the beginning of the stream.
func (s *Spool) Head() []byte { return s.head }

// Add takes the next bytes of the stream.
func (s *Spool) Add(data []byte) {
	n := min(len(data), s.headSize-len(s.head))
	s.head = append(s.head, data[:n]...)
	if n < len(data) && s.err == nil {
		defer awaitTurn(nil).end()
		s.open()
		s.append(data[n:])
	}
}

func (s *Spool) open() {
	if s.file != nil || s.err != nil {
		return
	}
	s.file, s.err = s.store.create("*." + s.stream)
	s.append(s.head)
}

func (s *Spool) append(data []byte) {
	if s.err != nil {
		return
	}
	room := s.store.reserve(min(int64(len(data)), s.store.limit/streamsSaved-s.reserved))
	n, err := s.file.Write(data[:room])
	s.reserved += room
	s.saved += int64(n)
	if s.err = err; err == nil && n < len(data) {
		s.err = errFull
	}
}

// Save makes sure that there is a file. It returns its path, and a clause that says what is in it.
func (s *Spool) Save() (path, where string) {
	defer awaitTurn(nil).end()
	s.open()
	switch {
	case s.file == nil:
		return "", fmt.Sprintf("they could not be saved: %.150s", s.err)
	case s.err != nil:
		return s.file.Name(), fmt.Sprintf("only the first %d bytes of %s are in %s", s.saved, s.stream, s.file.Name())
	}
	return s.file.Name(), fmt.Sprintf("all of %s is in %s", s.stream, s.file.Name())
}

// Close allows the file to be removed when its room is needed.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // nothing is buffered
		s.store.finish(savedFile{s.file.Name(), s.reserved})
	}
}
