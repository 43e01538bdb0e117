package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/transfer"
)

const stagingDirectory = stateDirectory + "/incoming"

// ErrConflicts is the error of a pull that has changed nothing, because both sides have changed the same files.
var ErrConflicts = errors.New("both sides have changed these files")

// Pull is the download of what has changed in a project since the folder's last exchange.
type Pull struct {
	*Folder
	// MayRemoveMost lets Apply remove most of the folder's files.
	MayRemoveMost bool

	listed        *listing
	local, remote map[string]transfer.File
	staged        map[string]string // where the content of a remote file is
	skipped       map[string]string // with the reason
	// kept has the files that the project has removed, and that git ignores.
	kept []string
}

// NewPull prepares a pull. Call Discard when it is no longer needed.
func (f *Folder) NewPull(ctx context.Context) (*Pull, error) {
	listed, err := f.list(ctx)
	if err != nil {
		return nil, err
	}
	local, err := listed.describeAll(ctx)
	if err != nil {
		return nil, err
	}
	pull := &Pull{Folder: f, listed: listed, local: local, remote: map[string]transfer.File{},
		staged: map[string]string{}, skipped: map[string]string{}}
	pull.Discard() // An earlier one may have been killed.
	return pull, errors.Join(f.prepareState(), f.root.MkdirAll(stagingDirectory, 0o700))
}

// Discard removes what was downloaded and not applied.
func (p *Pull) Discard() {
	_ = p.root.RemoveAll(stagingDirectory)
	_ = p.root.Remove(stateDirectory) // only if it is empty
}

// Decline changes no file, and lets the next push undo the project's changes.
func (p *Pull) Decline() error {
	p.base = p.remote
	return p.saveState()
}

// Send writes what the folder has, so that only the other files are downloaded.
func (p *Pull) Send(to io.Writer) error {
	stream := transfer.NewWriter(to)
	for _, at := range union(p.local, p.base) {
		if err := stream.Begin(transfer.Entry{Path: at, File: p.local[at], Base: p.base[at]}); err != nil {
			return err
		}
	}
	return stream.End()
}

// Receive reads the project's files, and does not change the folder's yet.
func (p *Pull) Receive(from io.Reader) error {
	return transfer.Read(from, func(entry transfer.Entry, content io.Reader) error {
		_, err := filepath.Localize(entry.Path)
		switch {
		case !fs.ValidPath(entry.Path) && entry.Skipped == "" || entry.Path == ".":
			return fmt.Errorf("the server has sent the invalid path %q", entry.Path)
		case isPrivate(entry.Path):
		case entry.Skipped != "":
			p.skipped[entry.Path] = entry.Skipped
		case err != nil:
			p.skipped[entry.Path] = "this operating system does not allow the name"
		default:
			p.remote[entry.Path] = entry.File
			return p.stage(entry, content)
		}
		return nil
	})
}

func (p *Pull) stage(entry transfer.Entry, content io.Reader) error {
	if !entry.HasContent {
		return nil
	}
	name := path.Join(stagingDirectory, strconv.Itoa(len(p.staged)))
	file, err := p.root.Create(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	p.staged[entry.Path] = name
	p.count(entry.File.Size)
	return errors.Join(err, file.Close())
}

// Apply makes the project's changes in the folder, and returns them, also with an error. With ErrConflicts it returns
// the conflicts.
func (p *Pull) Apply(policy v1alpha1.ConflictPolicy) (done []task.Change, err error) {
	changes, err := p.Changes()
	if err != nil {
		return nil, err
	}
	if err := p.checkRemovals(changes); err != nil && policy != v1alpha1.ConflictsOverwrite {
		return nil, err
	}
	refused, err := p.refused(changes, policy)
	if err != nil {
		return nil, err
	}
	if len(refused) > 0 {
		return refused, ErrConflicts
	}
	// Removals come first, because a new file or directory may need the name.
	for _, removals := range []bool{true, false} {
		for _, change := range changes {
			if p.isRemoved(change.Path) != removals {
				continue
			}
			if err := p.apply(&change, policy); err != nil {
				return done, errors.Join(err, p.saveState())
			}
			p.accept(change.Path)
			done = append(done, change)
		}
	}
	for _, at := range p.kept {
		p.skipped[at] = "it was removed from the project, but git ignores it, so yours is kept"
	}
	for at, note := range p.skipped {
		done = append(done, task.Change{Path: at, Action: task.ActionSkipped, Note: note})
	}
	slices.SortFunc(done, func(a, b task.Change) int { return strings.Compare(a.Path, b.Path) })
	return done, p.saveState()
}

// accept records that the folder has got the project's version of a path.
func (p *Pull) accept(at string) {
	if _, known := p.base[at]; !known {
		p.pulled[at] = true
	}
	p.setBase(at, p.remote[at])
}

func (p *Pull) isRemoved(at string) bool { return p.remote[at] == transfer.File{} }

// checkRemovals refuses to remove most of the folder. The project may have been lost, and created again.
func (p *Pull) checkRemovals(changes []task.Change) error {
	var gone, added []string
	for _, change := range changes {
		switch change.Action {
		case task.ActionRemoved:
			gone = append(gone, change.Path)
		case task.ActionAdded:
			added = append(added, change.Path)
		}
	}
	// A file has only moved if a new one has its content, or else its name.
	gone, added = unpaired(gone, added, func(at string) transfer.File { return cmp.Or(p.remote[at], p.base[at]) })
	gone, _ = unpaired(gone, added, path.Base)
	removed := len(gone)
	if removed > max(1, len(p.base)/2) && !p.MayRemoveMost {
		return fmt.Errorf("nothing was pulled, because that would remove %d of %d files: "+
			"add --force if the project has removed them, or delete %s and push again if it has lost them",
			removed, len(p.base), stateDirectory)
	}
	return nil
}

// unpaired pairs paths from two lists that have the same key, and returns what is left of each list.
func unpaired[K comparable](a, b []string, key func(string) K) (restOfA, restOfB []string) {
	surplus := map[K]int{}
	for _, at := range a {
		surplus[key(at)]++
	}
	for _, at := range b {
		if surplus[key(at)]--; surplus[key(at)] < 0 {
			restOfB = append(restOfB, at)
		}
	}
	for _, at := range a {
		if surplus[key(at)]--; surplus[key(at)] >= 0 {
			restOfA = append(restOfA, at)
		}
	}
	return restOfA, restOfB
}

// localFile returns what the folder has at a path of the project. Some file systems ignore case, and would also find a
// file whose name the project has changed to this one. removed has the project's removals by their names in lower case.
func (p *Pull) localFile(at string, removed map[string]string) (transfer.File, error) {
	if p.obstacleAbove(at) != "" {
		return transfer.File{}, nil
	}
	if old := removed[strings.ToLower(at)]; old != "" && !p.isRemoved(at) {
		oldInfo, oldErr := p.root.Lstat(old)
		if info, err := p.root.Lstat(at); err == nil && oldErr == nil && os.SameFile(info, oldInfo) {
			return transfer.File{}, nil
		}
	}
	local, err := p.describe(at)
	if runtime.GOOS == "windows" && local.Sum == p.remote[at].Sum { // It has no executable bit.
		local.Executable = p.remote[at].Executable
	}
	return local, err
}

// Changes returns the project's changes that the folder lacks. It reads the folder again, since the download took time.
func (p *Pull) Changes() (changes []task.Change, err error) {
	removed := map[string]string{}
	for at := range p.base {
		if p.isRemoved(at) {
			removed[strings.ToLower(at)] = at
		}
	}
	isIgnored := p.ignoredNowOrAfterwards()
	for _, at := range union(p.remote, p.base) {
		remote, base := p.remote[at], p.base[at]
		if remote == base || isBelow(at, p.skipped) {
			continue
		}
		local, err := p.localFile(at, removed)
		if err != nil {
			return nil, err
		}
		var stays bool
		if p.isRemoved(at) {
			if stays, err = isIgnored(at); err != nil {
				return nil, err
			}
		}
		change := task.Change{Path: at}
		switch {
		case local == remote:
			p.accept(at)
			continue
		case stays:
			p.kept = append(p.kept, at)
			p.accept(at)
			continue
		case local != base:
			change.Action = task.ActionConflict
		case p.isRemoved(at):
			change.Action = task.ActionRemoved
		case local == transfer.File{}:
			change.Action = task.ActionAdded
		default:
			change.Action = task.ActionChanged
		}
		changes = append(changes, change)
	}
	return changes, nil
}

// obstacleTo returns a file or link that keeps a path from being written: one above it, or one in a directory of that
// name that is not about to go. It is empty if there is none.
func (p *Pull) obstacleTo(name string, goes map[string]bool) (obstacle string, err error) {
	obstacle = p.obstacleAbove(name)
	if info, missing := p.root.Lstat(name); obstacle == "" && missing == nil && info.IsDir() {
		err = fs.WalkDir(p.root.FS(), name, func(at string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && !goes[at] {
				obstacle = at
			}
			return err
		})
	}
	return obstacle, err
}

func nameClash(obstacle string) error {
	return fmt.Errorf("%q is in the way: on this file system, the project's names must differ by more than case",
		obstacle)
}

// refused returns the conflicts that the policy does not resolve, and the new files for which there will be no place.
func (p *Pull) refused(changes []task.Change, policy v1alpha1.ConflictPolicy) (refused []task.Change, err error) {
	goes := map[string]bool{}
	for _, change := range changes {
		goes[change.Path] = change.Action == task.ActionRemoved || p.isRemoved(change.Path) &&
			policy == v1alpha1.ConflictsOverwrite
	}
	for _, change := range changes {
		obstacle, err := p.obstacleTo(change.Path, goes)
		if err != nil {
			return nil, err
		}
		switch {
		case obstacle != "" && !goes[obstacle] && !p.isRemoved(change.Path):
			refused = append(refused, task.Change{Path: change.Path, Action: task.ActionConflict,
				Note: "move " + obstacle + " out of its way"})
		case change.Action == task.ActionConflict && policy == v1alpha1.ConflictsRefuse:
			refused = append(refused, change)
		}
	}
	return refused, nil
}

func (p *Pull) apply(change *task.Change, policy v1alpha1.ConflictPolicy) error {
	at, conflict := change.Path, change.Action == task.ActionConflict
	switch {
	case conflict && policy == v1alpha1.ConflictsKeepBoth && p.isRemoved(at):
		change.Note = "it was removed from the project, and yours is kept"
		return nil
	case conflict && policy == v1alpha1.ConflictsKeepBoth:
		beside := p.freeName(at)
		change.Note = "the project's version is " + beside
		return p.write(at, beside)
	case conflict:
		change.Note = "your change was overwritten"
	case change.Action == task.ActionAdded:
		if info, err := p.root.Lstat(at); err == nil && !info.IsDir() {
			return nameClash(at)
		}
	}
	if !p.isRemoved(at) {
		return p.write(at, at)
	}
	err := p.root.Remove(at)
	for parent := path.Dir(at); parent != "." && p.root.Remove(parent) == nil; { // Like git, leave no empty directory.
		parent = path.Dir(parent)
	}
	return err
}

func (p *Pull) freeName(at string) string {
	for n := 1; ; n++ {
		name := at + ".conflict-" + strconv.Itoa(n)
		if _, err := p.root.Lstat(name); err != nil {
			return name
		}
	}
}

// write gives the project's version of a path a name in the folder, by a rename.
func (p *Pull) write(at, name string) error {
	// This pull may have just written a link or a directory whose name the file system takes for one in this path.
	obstacle, err := p.obstacleTo(name, nil)
	if err != nil {
		return err
	}
	if obstacle != "" {
		return nameClash(obstacle)
	}
	remote, staged := p.remote[at], p.staged[at]
	old, missing := p.root.Lstat(name)
	switch {
	case remote.Target != "":
		staged = path.Join(stagingDirectory, "link")
		err = p.root.Symlink(filepath.FromSlash(remote.Target), staged)
	case staged == "":
		err = fmt.Errorf("%q was changed during the pull: pull again", at)
	default:
		err = p.setMode(staged, old, remote.Executable)
	}
	if err == nil && missing == nil && old.IsDir() { // It has nothing but empty directories by now.
		err = p.root.RemoveAll(name)
	}
	if err != nil {
		return err
	}
	if err := p.root.MkdirAll(path.Dir(name), 0o777); err != nil {
		return err
	}
	return p.root.Rename(staged, name)
}

// setMode gives a staged file the permissions of the one that it replaces, which may be nil, or else those of the
// umask.
func (p *Pull) setMode(staged string, old fs.FileInfo, executable bool) (err error) {
	if old == nil || !old.Mode().IsRegular() {
		if old, err = p.root.Lstat(staged); err != nil {
			return err
		}
	}
	mode := old.Mode().Perm() &^ 0o111
	if executable {
		mode |= mode & 0o444 >> 2
	}
	return p.root.Chmod(staged, mode)
}
