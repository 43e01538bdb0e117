package workspace

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

const (
	maxDepth = 64
	// maxPathBytes bounds all paths of a tree together, because a promotion holds them in memory.
	maxPathBytes = 64 << 20
	// maxIgnored bounds the ignored paths that a promotion holds in memory.
	maxIgnored = 1_000_000
	// maxRanked bounds how many directories compete for being named as the largest.
	maxRanked = 4096
)

// quota is one limit. It knows which top-level directories use the most of it.
type quota struct {
	limit       int64 // zero for none
	unit, flag  string
	used        int64
	byDirectory map[string]int64
}

func (q *quota) add(p string, amount int64) error {
	amount = min(amount, math.MaxInt64-q.used) // A sparse file can have any size.
	q.used += amount
	if q.byDirectory == nil {
		q.byDirectory = map[string]int64{}
	}
	top, _, nested := strings.Cut(p, "/")
	if !nested {
		top = "."
	}
	if amount > 0 && (len(q.byDirectory) < maxRanked || q.byDirectory[top] > 0) {
		q.byDirectory[top] += amount
	}
	if q.limit == 0 || q.used <= q.limit {
		return nil
	}
	advice := "delete what is not needed, or exclude it from a sync"
	if q.flag != "" {
		advice += ", or raise the server's " + q.flag
	}
	return faults.Refuse(task.ReasonTooLarge, "there are more than %d %s; counting stopped at %s, and the largest directories were %s: %s",
		q.limit, q.unit, relpath.Quote(p), q.largest(), advice)
}

func (q *quota) largest() string {
	names := slices.SortedFunc(maps.Keys(q.byDirectory), func(a, b string) int {
		return cmp.Or(cmp.Compare(q.byDirectory[b], q.byDirectory[a]), cmp.Compare(a, b))
	})
	names = names[:min(3, len(names))]
	for i, name := range names {
		names[i] = fmt.Sprintf("%s (%d)", relpath.Quote(name), q.byDirectory[name])
	}
	return strings.Join(names, ", ")
}

// quotas are all limits of a task. Directories are counted apart, so that a project can have as many files as its limit says.
type quotas struct{ files, dirs, bytes, pathBytes, changedFiles, changedDirs, listed, ignored quota }

func newQuotas(l task.Limits) *quotas {
	return &quotas{
		files:        quota{limit: l.Files, unit: "files", flag: "--project-max-files"},
		dirs:         quota{limit: l.Files, unit: "directories", flag: "--project-max-files"},
		bytes:        quota{limit: l.Bytes, unit: "bytes", flag: "--project-max-bytes"},
		pathBytes:    quota{limit: maxPathBytes, unit: "bytes of path names"},
		ignored:      quota{limit: maxIgnored, unit: "ignored paths"},
		changedFiles: quota{limit: l.Changes, unit: "changed files", flag: "--promotion-max-files"},
		changedDirs:  quota{limit: l.Changes, unit: "changed directories", flag: "--promotion-max-files"},
		listed:       quota{limit: l.Files, unit: "files in the client's folder", flag: "--project-max-files"},
	}
}

// addPath counts one path of a tree. It is called before anything of that path is read.
func (q *quotas) addPath(p string, s dirfd.State) error {
	if isTooLong(p) {
		return faults.Refuse(task.ReasonTooLarge, "the path %s has more than %d bytes or %d levels: shorten it, or exclude it from a sync",
			relpath.Quote(p), relpath.MaxPath, maxDepth)
	}
	count := &q.files
	if s.Kind == dirfd.KindDir {
		count = &q.dirs
	}
	return cmp.Or(count.add(p, 1), q.bytes.add(p, s.Size), q.pathBytes.add(p, int64(len(p))))
}

func isTooLong(p string) bool { return len(p) > relpath.MaxPath || strings.Count(p, "/") >= maxDepth }

func (q *quotas) addIgnored(p string) error {
	return cmp.Or(q.ignored.add(p, 1), q.pathBytes.add(p, int64(len(p))))
}

func (q *quotas) addStep(s *step) error {
	if s.Before.IsLeaf() || s.After.IsLeaf() {
		return q.changedFiles.add(s.Path, 1)
	}
	return q.changedDirs.add(s.Path, 1)
}
