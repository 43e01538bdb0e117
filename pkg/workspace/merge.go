package workspace

import (
	"bytes"
	"context"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/merge"
)

const noteMerged = "it was merged with the project's changes"

// merge tries to resolve the conflict of a step whose source is theirs. If it can, it makes the merged file the step's
// result, and returns its content.
func (w *stager) merge(ctx context.Context, s *step, theirs *dirfd.Node) (merged []byte, err error) {
	if !w.merges() || s.Conflict != conflictChanged || !mayMerge(s.Before) || !mayMerge(theirs.State) {
		return nil, nil
	}
	baseText, saved := w.texts.get(s.base)
	if !saved {
		return nil, nil
	}
	ours, err := w.to.Find(s.Path)
	if err != nil || !ours.SameVersion(s.Before) {
		return nil, faults.Ignore(err, dirfd.ErrChanging)
	}
	ourText, err := w.projectReader.Content(ctx, &ours)
	if err != nil {
		return nil, faults.Ignore(err, dirfd.ErrChanging, unix.EACCES)
	}
	theirText, err := w.sourceReader.Content(ctx, theirs)
	if err != nil {
		return nil, err
	}
	w.merging.Lock()
	merged, s.Merged = merge.Text(baseText, ourText, theirText)
	w.merging.Unlock()
	if !s.Merged {
		return nil, nil
	}
	if theirs.Executable() == s.base.Executable() {
		s.After.Mode = ours.AccessReplacing(ours.State).Mode
	}
	s.Conflict = ""
	s.Before.Sum = ours.Sum
	s.After.Size = int64(len(merged))
	s.After.Sum = dirfd.Checksum(string(merged))
	return merged, nil
}

// merges is false while a proposal is stored. That keeps the agent's own files, which each review merges anew.
func (p *promotion) merges() bool { return p.Merge && (p.Preview || !p.proposes()) }

func mayMerge(s dirfd.State) bool { return s.Kind == dirfd.KindFile && s.Size <= merge.MaxSize }

// stageMerged stages the result of a merge. A preview keeps it in memory instead, as far as its diff could show it.
func (w *stager) stageMerged(s *step, merged []byte, group int) error {
	if !w.Preview {
		return w.staged.Create(s.slotName(), bytes.NewReader(merged), dirfd.Access{Mode: s.After.Mode, Group: group})
	}
	if w.DiffFor != "" && w.mergedBytes.Add(s.After.Size) <= diff.MaxPatch {
		s.merged = merged
	}
	return nil
}
