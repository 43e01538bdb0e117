package workspace

import (
	"bytes"
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/gitpatch"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// differ reads both sides of a plan's steps.
type differ struct {
	project, source dirfd.Cursor
	reader          dirfd.Reader
	budget          diff.Budget
}

// diff describes a plan that was just made. It shows only content that has the checksums from which the plan's digest was computed.
func (p *promotion) diff(ctx context.Context, planned *plan) (*diff.Diff, error) {
	project, err := p.volume.Open(p.Content, p.Project)
	if err != nil && !faults.IsMissing(err) {
		return nil, err
	}
	defer project.Close()
	source, err := p.volume.Open(p.Content, p.sourcePath())
	if err != nil {
		return nil, err
	}
	defer source.Close()
	d := &differ{project: dirfd.Cursor{Root: project}, source: dirfd.Cursor{Root: source}}
	defer d.project.Close()
	defer d.source.Close()

	steps := listedSteps(planned)
	listed := steps[:min(len(steps), diff.MaxFiles)]
	// The smallest files come first, so that a large one cannot use up the budget and hide the rest.
	described := map[*step]diff.File{}
	for _, s := range slices.SortedStableFunc(slices.Values(listed), func(a, b *step) int { return cmp.Compare(a.size(), b.size()) }) {
		described[s] = d.describe(ctx, s)
	}
	out := &diff.Diff{Digest: planned.Digest, Unlisted: len(steps) - len(listed)}
	for _, s := range listed {
		out.Files = append(out.Files, described[s])
	}
	for _, skipped := range planned.Skipped[:min(len(planned.Skipped), diff.MaxFiles-len(out.Files))] {
		out.Files = append(out.Files, diff.File{Path: skipped.Path, Action: skipped.Action, Note: skipped.Note})
	}
	for _, ignored := range planned.Ignored {
		out.Ignored = append(out.Ignored, diff.File{Path: ignored.Path, Action: ignored.Action, Note: ignored.Note})
	}
	if p.Patch {
		out.Patch, out.PatchOmitted = d.patch(ctx, planned.steps)
	}
	return out, ctx.Err()
}

// patch returns all steps but the conflicts in git's format, or the reason why it cannot.
func (d *differ) patch(ctx context.Context, steps []*step) (patch []byte, omitted string) {
	var out bytes.Buffer
	for _, s := range steps {
		if s.Conflict != "" || s.action() == "" {
			continue
		}
		if s.size() > diff.MaxPatch {
			return nil, diff.OmittedLargePatch
		}
		before, after, omitted := d.sides(ctx, s)
		if omitted != "" {
			return nil, relpath.Quote(s.Path) + ": " + omitted
		}
		if err := gitpatch.Write(&out, s.Path, blobOf(s.Before, before), blobOf(s.After, after)); err != nil {
			return nil, err.Error()
		}
		if out.Len() > diff.MaxPatch {
			return nil, diff.OmittedLargePatch
		}
	}
	return out.Bytes(), ""
}

func blobOf(s dirfd.State, content string) gitpatch.Blob {
	switch {
	case s.Kind == dirfd.KindLink:
		return gitpatch.Blob{Mode: gitpatch.Link, Content: []byte(strings.TrimSuffix(content, "\n"))}
	case s.Executable():
		return gitpatch.Blob{Mode: gitpatch.Executable, Content: []byte(content)}
	case s.Kind == dirfd.KindFile:
		return gitpatch.Blob{Mode: gitpatch.Regular, Content: []byte(content)}
	}
	return gitpatch.Blob{}
}

// listedSteps returns the conflicts, the other steps that change a file or a link, and the directories that no other step implies.
func listedSteps(planned *plan) []*step {
	parents := map[string]bool{}
	for _, s := range planned.steps {
		parents[path.Dir(s.Path)] = true
	}
	var conflicts, files, directories []*step
	for _, s := range planned.steps {
		switch {
		case s.Conflict != "":
			conflicts = append(conflicts, s)
		case s.action() != "":
			files = append(files, s)
		case !parents[s.Path]:
			directories = append(directories, s)
		}
	}
	if len(conflicts)+len(files) > diff.MaxFiles { // New files must not crowd out what happens to the existing ones.
		rank := map[string]int{task.ActionChanged: 0, task.ActionRemoved: 1, task.ActionAdded: 2}
		slices.SortStableFunc(files, func(a, b *step) int { return cmp.Compare(rank[a.action()], rank[b.action()]) })
	}
	return slices.Concat(conflicts, files, directories)
}

func (s *step) size() int64 { return max(s.Before.Size, s.After.Size) }

func (d *differ) describe(ctx context.Context, s *step) diff.File {
	file := diff.File{Path: s.Path, Action: s.action(), Note: s.remarks()}
	if file.Action == "" {
		file.Action, file.Note = task.ActionAdded, "it is an empty directory"
		if s.After.Kind == dirfd.KindNone {
			file.Action = task.ActionRemoved
		}
		return file
	}
	if s.size() > diff.MaxFileSize {
		file.Omitted = diff.OmittedLarge
		return file
	}
	before, after, omitted := d.sides(ctx, s)
	if omitted != "" {
		file.Omitted = omitted
		return file
	}
	file.Patch, file.Omitted = d.budget.Patch(before, after)
	if diff.HasHidden(file.Patch) {
		file.Note = strings.TrimPrefix(file.Note+"; it has control characters or invisible ones, which are shown as escapes", "; ")
	}
	return file
}

// sides returns the content before and after a step, or the reason why it cannot.
func (d *differ) sides(ctx context.Context, s *step) (before, after, omitted string) {
	before, beforeErr := d.content(ctx, &d.project, s.Path, s.Before)
	var afterErr error
	switch {
	case s.Merged && int64(len(s.merged)) != s.After.Size:
		return "", "", diff.OmittedOverLimit
	case s.Merged:
		after = string(s.merged)
	case s.undoes != nil:
		after, afterErr = d.content(ctx, &d.source, s.undoes.slotName(), s.After)
	default:
		after, afterErr = d.content(ctx, &d.source, s.Path, s.After)
	}
	if beforeErr != nil || afterErr != nil {
		return "", "", diff.OmittedUnreadable
	}
	return before, after, ""
}

// content returns a file's bytes or a link's target. It fails with errChanging unless they are what the plan saw.
func (d *differ) content(ctx context.Context, tree *dirfd.Cursor, at string, planned dirfd.State) (string, error) {
	if !planned.IsLeaf() {
		return "", nil
	}
	n, err := tree.Find(at)
	if err != nil {
		return "", err
	}
	if n.Kind != planned.Kind || n.Size != planned.Size {
		return "", dirfd.ErrChanging
	}
	content := []byte(n.Target + "\n")
	if n.Kind != dirfd.KindLink {
		content, err = d.reader.Content(ctx, &n)
	}
	// The project's side of a conflict may have no checksum. No promotion replaces it.
	if err == nil && n.Sum != planned.Sum && (planned.Sum != "" || !n.SameVersion(planned)) {
		return "", dirfd.ErrChanging
	}
	return string(content), err
}

// remarks returns what a reviewer cannot see in the step's lines.
func (s *step) remarks() string {
	var remarks []string
	if note := s.note(); note != "" {
		remarks = append(remarks, note)
	}
	if s.After.Kind == dirfd.KindLink {
		remarks = append(remarks, "it is a symbolic link")
	} else if s.Before.Kind == dirfd.KindLink {
		remarks = append(remarks, "it was a symbolic link")
	}
	if s.After.Executable() && !s.Before.Executable() {
		remarks = append(remarks, "it becomes executable")
	} else if s.After.Kind == dirfd.KindFile && s.Before.Executable() && !s.After.Executable() {
		remarks = append(remarks, "it is no longer executable")
	}
	return strings.Join(remarks, "; ")
}
