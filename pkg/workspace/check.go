package workspace

import (
	"cmp"
	"context"
	"io/fs"
	"path"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

var serverDirectories = []string{task.Sandboxes, task.Sessions, task.Promotions}

func check(ctx context.Context, v volume, t task.Check) (r result) {
	var firstErr error
	for i, p := range t.Paths {
		d, err := v.open(t.Content, p)
		d.close()
		if isBlocked(err) {
			r.Answer.Faulty = append(r.Answer.Faulty, i)
		} else if !isMissing(err) {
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
func listDirectories(ctx context.Context, v volume, content string) (found []string) {
	room := task.MaxDetails
	for _, parent := range serverDirectories {
		d, err := v.open(content, parent)
		if err != nil {
			continue
		}
		_ = d.each(ctx, func(name string) error {
			if room < 0 {
				return fs.SkipAll
			}
			s, err := d.stat(name)
			if p := path.Join(parent, name); s.Kind == kindDir && directlyIn(p, parent) {
				found, room = append(found, p), room-len(p)
			}
			return err
		})
		d.close()
	}
	slices.Sort(found)
	return found
}
