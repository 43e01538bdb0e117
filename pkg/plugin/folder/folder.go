// Package folder is the local side of kubectl sandbox project push and pull. A folder remembers what both sides had at
// its last exchange with a project. So it can tell who has changed a file, and never overwrites a change unless it is
// asked to.
package folder

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/transfer"
)

// stateDirectory holds that memory. It is inside the folder, so that it goes when the folder does: otherwise the next
// push from a new folder at the same path would remove every file that this lacks.
const stateDirectory = ".omnia-sandboxes"

// Folder is a directory that exchanges files with one project.
type Folder struct {
	root      *os.Root
	stateFile string
	// stateRoot is root, unless the state is kept outside the folder.
	stateRoot *os.Root
	base      map[string]transfer.File
	// pulled has the paths of base that came from the project, and that this folder has never pushed.
	pulled map[string]bool
	// Progress is told how many files and bytes have been transferred. It may be nil.
	Progress func(files int, bytes int64)

	files int
	bytes int64
}

// recorded is what the state file has for a path.
type recorded struct {
	transfer.File
	Pulled bool `json:"pulled,omitempty"`
}

// Open opens an existing directory. project identifies the other side.
func Open(directory, project string) (*Folder, error) {
	sum := sha256.Sum256([]byte(project))
	return open(directory, directory, path.Join(stateDirectory, hex.EncodeToString(sum[:8])+".json"))
}

// OpenWithState is Open for a project that only mirrors the directory. The state is kept in a file outside it, so a
// push writes nothing to the directory.
func OpenWithState(directory, stateFile string) (*Folder, error) {
	return open(directory, filepath.Dir(stateFile), filepath.Base(stateFile))
}

func open(directory, stateIn, stateFile string) (_ *Folder, err error) {
	f := &Folder{stateFile: stateFile, base: map[string]transfer.File{}, pulled: map[string]bool{}}
	if f.root, err = os.OpenRoot(directory); err != nil {
		return nil, err
	}
	f.stateRoot = f.root
	if stateIn != directory {
		if f.stateRoot, err = os.OpenRoot(stateIn); err != nil {
			return nil, errors.Join(err, f.root.Close())
		}
	}
	var state map[string]recorded
	stored, err := f.stateRoot.ReadFile(f.stateFile)
	if err == nil {
		err = json.Unmarshal(stored, &state)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.Close()
		return nil, fmt.Errorf("reading %s: %w: delete that file", filepath.Join(stateIn, f.stateFile), err)
	}
	for at, entry := range state {
		f.base[at] = entry.File
		f.pulled[at] = entry.Pulled
	}
	return f, nil
}

// Close closes the directory.
func (f *Folder) Close() { _, _ = f.root.Close(), f.stateRoot.Close() }

// prepareState creates the state's directory, which hides itself from git.
func (f *Folder) prepareState() error {
	if f.stateRoot != f.root {
		return nil
	}
	if err := f.root.MkdirAll(stateDirectory, 0o755); err != nil {
		return err
	}
	return f.root.WriteFile(path.Join(stateDirectory, ".gitignore"), []byte("*\n"), 0o644)
}

func (f *Folder) saveState() error {
	state := map[string]recorded{}
	for at, file := range f.base {
		state[at] = recorded{file, f.pulled[at]}
	}
	encoded, err := json.Marshal(state)
	if err != nil {
		return err
	}
	if err := f.stateRoot.WriteFile(f.stateFile+".new", encoded, 0o644); err != nil {
		return err
	}
	return f.stateRoot.Rename(f.stateFile+".new", f.stateFile)
}

func (f *Folder) setBase(at string, file transfer.File) {
	if file == (transfer.File{}) {
		delete(f.base, at)
	} else {
		f.base[at] = file
	}
}

func (f *Folder) count(bytes int64) {
	f.files++
	f.bytes += bytes
	if f.Progress != nil {
		f.Progress(f.files, f.bytes)
	}
}

// isPrivate reports whether a path belongs to git or to this package. Such paths are never exchanged.
func isPrivate(at string) bool {
	for name := range strings.SplitSeq(at, "/") {
		if strings.EqualFold(name, ".git") || strings.EqualFold(name, stateDirectory) {
			return true
		}
	}
	return false
}

// isBelow reports whether the set has the path, or a directory above it.
func isBelow[V any](at string, set map[string]V) bool {
	for ; at != "."; at = path.Dir(at) {
		if _, found := set[at]; found {
			return true
		}
	}
	return false
}

// obstacleAbove returns the file or link that is where a directory of the path should be; empty if there is none. Such
// a link is never followed.
func (f *Folder) obstacleAbove(at string) string {
	parent := path.Dir(at)
	if parent == "." {
		return ""
	}
	if obstacle := f.obstacleAbove(parent); obstacle != "" {
		return obstacle
	}
	if info, err := f.root.Lstat(parent); err == nil && !info.IsDir() {
		return parent
	}
	return ""
}

// describe returns the file or link at a path, and the zero File for anything else.
func (f *Folder) describe(at string) (transfer.File, error) {
	info, err := f.root.Lstat(at)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return transfer.File{}, nil
	case err != nil:
		return transfer.File{}, err
	case info.Mode()&fs.ModeSymlink != 0:
		target, err := f.root.Readlink(at)
		return transfer.File{Target: filepath.ToSlash(target)}, err
	case !info.Mode().IsRegular():
		return transfer.File{}, nil
	}
	hash := sha256.New()
	size, err := f.copyTo(hash, at, info.Size())
	file := transfer.File{Sum: hex.EncodeToString(hash.Sum(nil)), Size: size, Executable: info.Mode()&0o100 != 0}
	if runtime.GOOS == "windows" { // It has no executable bit.
		file.Executable = f.base[at].Executable
	}
	return file, err
}

func (f *Folder) copyTo(to io.Writer, at string, size int64) (int64, error) {
	file, err := f.root.Open(at)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }()
	return io.Copy(to, io.LimitReader(file, size))
}
