package workspace

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// Why a path is left out. The texts are the notes of the listed changes.
var (
	errGit     = errors.New(".git is never promoted, since its hooks would run as whoever uses git there next: push commits instead")
	errSpecial = errors.New("pipes, sockets and devices are left out")
	errName    = errors.New("the name is not UTF-8 or holds control characters: rename it")
	errLink    = errors.New("the link may lead outside the project or into .git: give it a relative target with .. only at the start")
	// errDeclined is for a change that a reviewer has decided against.
	errDeclined = errors.New("this change was rejected or left out before")
)

// skipNote returns the note for an error that leaves out one path, and "" for any other error.
func skipNote(err error) string {
	switch {
	case faults.Is(err, errGit, errRepository, errSpecial, errName, errLink, errDeclined, errLeftOut):
		return err.Error()
	case faults.Is(err, dirfd.ErrChanging):
		return "it kept changing while it was read: stop the process that writes to it, and try again"
	case faults.Is(err, unix.EACCES):
		return "user 65532 may not read it: change its mode"
	}
	return ""
}

func skippedChange(p, note string) task.Change {
	return task.Change{Path: relpath.Printable(p), Action: task.ActionSkipped, Note: note}
}

// omissions describes what a plan or a proposal leaves out.
type omissions struct {
	// Skipped lists the first of SkippedCount paths.
	Skipped      []task.Change `json:"skipped,omitempty"`
	SkippedCount int32         `json:"skippedCount,omitempty"`
	// RetriableCount is how many of them a retry could promote, and LeftOutCount how many an approval does not select.
	RetriableCount int32 `json:"retriableCount,omitempty"`
	LeftOutCount   int32 `json:"leftOutCount,omitempty"`
	IgnoredCount   int32 `json:"ignoredCount,omitempty"`
	// Ignored summarizes the IgnoredCount paths. Earlier versions did not write it.
	Ignored []task.Change `json:"ignored,omitempty"`
}

// add adds skipped paths, beginning with those that a retry could promote.
func (o *omissions) add(causes map[string]error) {
	var first, rest []string
	for _, at := range slices.Sorted(maps.Keys(causes)) {
		if faults.Is(causes[at], dirfd.ErrChanging, unix.EACCES) {
			first = append(first, at)
		} else {
			rest = append(rest, at)
		}
		if faults.Is(causes[at], errLeftOut) {
			o.LeftOutCount++
		}
	}
	for _, at := range slices.Concat(first, rest)[:min(len(causes), task.MaxChanges-len(o.Skipped))] {
		o.Skipped = append(o.Skipped, skippedChange(at, skipNote(causes[at])))
	}
	o.SkippedCount += int32(len(causes))
	o.RetriableCount += int32(len(first))
}

// linkCheck finds out where a link would lead, without following it. After a promotion each path on its way can hold what the
// directory has there or what the project has, so the link must stay inside with either.
type linkCheck struct {
	trees []*dirfd.Cursor
	hops  int
}

// maxHops is how many links Linux follows for one path.
const maxHops = 40

// staysInside reports whether the link at p, with rest appended to its target, stays inside the project and outside .git.
func (c *linkCheck) staysInside(p, target, rest string) bool {
	up, down := splitTarget(target)
	// Where a/.. leads depends on what a is, which can change later.
	if c.hops++; c.hops > maxHops || !relpath.IsPlain(target) || path.IsAbs(target) || slices.Contains(down, "..") {
		return false
	}
	start, resolved := path.Join(path.Dir(p), up), path.Join(path.Dir(p), target, rest)
	if names := relpath.Segments(resolved); !fs.ValidPath(resolved) || len(names) > maxDepth || slices.ContainsFunc(names, relpath.IsGit) {
		return false
	}
	for via := range relpath.Upwards(resolved) {
		if via == start { // The directories above a link are real ones, wherever it is placed.
			break
		}
		checked := ""
		for _, tree := range c.trees {
			n, err := tree.Find(via)
			if err != nil || n.Kind == dirfd.KindLink && n.Target != checked && !c.staysInside(via, n.Target, resolved[len(via):]) {
				return false
			}
			checked = n.Target
		}
	}
	return true
}

// splitTarget returns the .. segments with which a target begins, and the segments that follow them.
func splitTarget(target string) (up string, down []string) {
	for down = strings.Split(target, "/"); len(down) > 0 && (down[0] == ".." || down[0] == "."); down = down[1:] {
		up = path.Join(up, down[0])
	}
	return up, down
}

// isUnusedBaseline reports whether the tool server has made a repository, and it has none of the agent's commits.
func isUnusedBaseline(repository dirfd.Node) (unused bool) {
	_ = repository.Inside(func(d dirfd.Dir) error { // if this fails, it is listed as skipped
		marker, markerErr := d.Find(task.BaselineMarker)
		reflog, reflogErr := d.Find("logs")
		unused = markerErr == nil && reflogErr == nil && marker.Kind == dirfd.KindFile && reflog.Kind == dirfd.KindNone
		return nil
	})
	return unused
}

// gitFingerprint changes when an agent commits, or edits hooks or configuration, but not when it only looks at the repository. It decides
// no more than whether .git is listed as skipped, so it ignores errors and looks at a bounded number of names.
func gitFingerprint(ctx context.Context, parent dirfd.Dir, name string) string {
	var sum, count uint32
	var visit func(d dirfd.Dir, name string, depth int) error
	visit = func(d dirfd.Dir, name string, depth int) error {
		if count++; count > 10000 || depth > maxDepth {
			return fs.SkipAll
		}
		n, err := d.Find(name)
		if err != nil || name == "objects" || name == "index" {
			return err
		}
		sum += crc32.ChecksumIEEE(fmt.Append(nil, name, n.Size, n.Modified, n.Sum)) // A sum does not depend on the order of the names.
		if n.Kind != dirfd.KindDir {
			return nil
		}
		return n.Inside(func(sub dirfd.Dir) error {
			return sub.Each(ctx, func(name string) error { return visit(sub, name, depth+1) })
		})
	}
	_ = visit(parent, name, 0)
	return fmt.Sprint(sum)
}
