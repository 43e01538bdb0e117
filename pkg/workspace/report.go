package workspace

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// digest identifies what the steps do to which content. Times, slots, skipped paths and the promotion's number have no part in it.
func (p *plan) digest() string {
	hash := sha256.New()
	for _, s := range p.steps {
		hash.Write([]byte(s.fingerprint()))
	}
	return hex.EncodeToString(hash.Sum(nil))
}

func (s *step) fingerprint() string {
	return fmt.Sprintln(len(s.Path), s.Path, s.Conflict != "",
		s.Before.Kind, s.Before.Executable(), s.Before.Size, s.Before.Sum,
		s.After.Kind, s.After.Executable(), s.After.Sum)
}

// report counts and lists the steps: before they are placed as they are planned, and afterwards as they turned out.
func (p *plan) report() result {
	r := result{Answer: task.Answer{
		Digest: p.Digest, Skipped: p.SkippedCount, Retriable: p.RetriableCount, LeftOut: p.LeftOutCount,
		Ignored: p.IgnoredCount, Supersedes: p.Supersedes,
	}}
	var conflicts, changes []task.Change
	for _, s := range p.steps {
		if s.applied {
			r.Applied = append(r.Applied, s.Slot)
		}
		r.Answer.Bytes += s.After.Size
		list := func(to *[]task.Change, count *int32) {
			if *count++; len(*to) < task.MaxChanges {
				*to = append(*to, task.Change{Path: relpath.Printable(s.Path), Action: s.action(), Note: s.note()})
			}
		}
		switch s.action() {
		case task.ActionConflict:
			list(&conflicts, &r.Answer.Conflicts)
		case task.ActionChanged:
			list(&changes, &r.Answer.Changed)
			if s.Merged {
				r.Answer.Merged++
			}
		case task.ActionAdded:
			list(&changes, &r.Answer.Added)
		case task.ActionRemoved:
			list(&changes, &r.Answer.Removed)
		}
	}
	r.Details.Changes = byImportance(conflicts, p.Skipped, changes)
	return r
}

// action returns how the step is listed, or "" if it only creates or removes a directory.
func (s *step) action() string {
	switch {
	case s.Conflict != "":
		return task.ActionConflict
	case s.Before.IsLeaf() && s.After.IsLeaf():
		return task.ActionChanged
	case s.After.IsLeaf():
		return task.ActionAdded
	case s.Before.IsLeaf():
		return task.ActionRemoved
	}
	return ""
}

// byImportance orders a list whose end may be cut off, by count or by size. Neither conflicts nor skipped paths can crowd out the other.
func byImportance(conflicts, skipped, changes []task.Change) []task.Change {
	c, s := min(len(conflicts), 16), min(len(skipped), task.MaxChanges/2)
	return slices.Concat(conflicts[:c], skipped[:s], conflicts[c:], skipped[s:], changes)
}

func (s *step) note() string {
	if s.beside != "" {
		return s.Conflict + "; the promoted version is " + relpath.Printable(s.beside)
	}
	if s.Merged && s.Conflict == "" {
		return noteMerged
	}
	return s.Conflict
}

// refuseConflicts returns nil if the plan has no conflict.
func (p *plan) refuseConflicts() error {
	const named = 10
	var names []string
	for _, s := range p.steps {
		if s.Conflict != "" {
			names = append(names, relpath.Quote(s.Path))
		}
	}
	if len(names) == 0 {
		return nil
	} else if len(names) > named {
		names = append(names[:named], fmt.Sprintf("and %d more", len(names)-named))
	}
	return faults.Refuse(task.ReasonConflicts, "nothing was changed, because the project has conflicting changes to %s: "+
		"set conflicts to KeepBoth to keep both versions, or exclude these paths", strings.Join(names, ", "))
}
