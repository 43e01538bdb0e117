package workspace

import (
	"bytes"
	"context"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/merge"
)

const noteMerged = "it was merged with the project's changes"

// merge tries to resolve the conflict of a step whose source is theirs. If it can, it makes the merged file the step's
// result, and returns its content.
func (w *stager) merge(ctx context.Context, s *step, theirs *node) (merged []byte, err error) {
	if !w.merges() || s.Conflict != conflictChanged || !mayMerge(s.Before) || !mayMerge(theirs.state) {
		return nil, nil
	}
	baseText, saved := w.texts.get(s.base)
	if !saved {
		return nil, nil
	}
	ours, err := w.to.find(s.Path)
	if err != nil || !ours.sameVersion(s.Before) {
		return nil, ignore(err, errChanging)
	}
	ourText, err := w.projectReader.content(ctx, &ours)
	if err != nil {
		return nil, ignore(err, errChanging, unix.EACCES)
	}
	theirText, err := w.sourceReader.content(ctx, theirs)
	if err != nil {
		return nil, err
	}
	w.merging.Lock()
	merged, s.Merged = merge.Text(baseText, ourText, theirText)
	w.merging.Unlock()
	if !s.Merged {
		return nil, nil
	}
	if theirs.executable() == s.base.executable() {
		s.After.Mode = ours.accessReplacing(ours.state).mode
	}
	s.Conflict = ""
	s.Before.Sum = ours.Sum
	s.After.Size = int64(len(merged))
	s.After.Sum = checksum(string(merged))
	return merged, nil
}

// merges is false while a proposal is stored. That keeps the agent's own files, which each review merges anew.
func (p *promotion) merges() bool { return p.Merge && (p.Preview || !p.proposes()) }

func mayMerge(s state) bool { return s.Kind == kindFile && s.Size <= merge.MaxSize }

// stageMerged stages the result of a merge. A preview keeps it in memory instead, as far as its diff could show it.
func (w *stager) stageMerged(s *step, merged []byte, group int) error {
	if !w.Preview {
		return w.staged.create(s.slotName(), bytes.NewReader(merged), access{s.After.Mode, group})
	}
	if w.DiffFor != "" && w.mergedBytes.Add(s.After.Size) <= diff.MaxPatch {
		s.merged = merged
	}
	return nil
}
