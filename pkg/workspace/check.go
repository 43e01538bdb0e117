package workspace

import (
	"cmp"
	"context"
	"io/fs"
	"path"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

var serverDirectories = []string{task.Sandboxes, task.Sessions, task.Promotions}

func check(ctx context.Context, v dirfd.Volume, t task.Check) (r result) {
	var firstErr error
	for i, p := range t.Paths {
		d, err := v.Open(t.Content, p)
		d.Close()
		if faults.IsBlocked(err) {
			r.Answer.Faulty = append(r.Answer.Faulty, i)
		} else if !faults.IsMissing(err) {
			firstErr = cmp.Or(firstErr, err)
		}
	}
	if len(r.Answer.Faulty) == 0 { // A path that cannot be checked must not hide the link in another.
		r.fail(firstErr)
	}
	r.Details.Directories = listDirectories(ctx, v, t.Content)
	return r
}

// listDirectories lists what lies in the server's directories. The list is only counted, so an error shortens it and fails no task.
func listDirectories(ctx context.Context, v dirfd.Volume, content string) (found []string) {
	room := task.MaxDetails
	for _, parent := range serverDirectories {
		d, err := v.Open(content, parent)
		if err != nil {
			continue
		}
		_ = d.Each(ctx, func(name string) error {
			if room < 0 {
				return fs.SkipAll
			}
			s, err := d.Stat(name)
			if p := path.Join(parent, name); s.Kind == dirfd.KindDir && relpath.DirectlyIn(p, parent) {
				found, room = append(found, p), room-len(p)
			}
			return err
		})
		d.Close()
	}
	slices.Sort(found)
	return found
}
