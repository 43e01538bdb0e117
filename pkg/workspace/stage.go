package workspace

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
)

const (
	workers  = 2
	minBatch = 64
)

// stageAll turns the candidates into steps, and the base into the manifest that holds after them.
func (p *planner) stageAll(ctx context.Context) error {
	slices.SortFunc(p.candidates, func(a, b candidate) int { return cmp.Compare(a.path, b.path) })
	// A name that is replaced while its directory is listed can be listed twice.
	p.candidates = slices.CompactFunc(p.candidates, func(a, b candidate) bool { return a.path == b.path })
	p.candidates = slices.DeleteFunc(p.candidates, func(c candidate) bool { return p.isSkipped(c.path) })

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var running sync.WaitGroup
	for batch := range slices.Chunk(p.candidates, max(minBatch, len(p.candidates)/workers+1)) {
		firstSlot := p.slots
		p.slots += len(batch)
		running.Go(func() {
			w := &stager{planner: p, from: dirfd.Cursor{Root: p.source}, to: dirfd.Cursor{Root: p.project.Root}, heads: map[string]headState{}}
			defer w.from.Close()
			defer w.to.Close()
			for i := 0; i < len(batch) && ctx.Err() == nil; i++ {
				err := dirfd.RetryChanging(func() error { return w.stage(ctx, &batch[i], firstSlot+i) })
				if err := p.skipOn(batch[i].path, err); err != nil {
					stop(err)
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// stager is one of the workers that read the candidates.
type stager struct {
	*planner
	from, to                    dirfd.Cursor
	sourceReader, projectReader dirfd.Reader
	heads                       map[string]headState // by directory of the project
}

// stage compares one path in the source, the base and the project. If the project has to change, it copies the new content.
func (w *stager) stage(ctx context.Context, c *candidate, slot int) error {
	n, err := w.findSource(c)
	if err != nil {
		return err
	}
	w.mutex.Lock()
	base, err := w.base.Get(c.path), w.quotas.bytes.add(c.path, n.Size-c.size) // The file may have grown since it was counted.
	w.mutex.Unlock()
	if c.size = n.Size; err != nil {
		return err
	}
	if err := w.sourceReader.Sum(ctx, &n); err != nil {
		return err
	}
	if n.Equals(base) {
		return w.record(c.path, n.State, nil)
	}
	now, err := w.readProject(ctx, c.path, base, n.State)
	if err != nil {
		return err
	}
	if now.Equals(n.State) {
		return w.record(c.path, n.State, nil)
	}
	if w.isDeclined(c.path, n.State) {
		if n.IsLeaf() || base.IsLeaf() {
			return errDeclined
		}
		return nil
	}
	a := n.AccessReplacing(now)
	if c.undoes != nil {
		a = n.ExactAccess()
	} else if err := w.checkRepository(ctx, c.path, &n); err != nil {
		return err
	}
	s := &step{Path: c.path, Slot: slot, Before: now, After: dirfd.State{Kind: n.Kind, Mode: a.Mode, Size: n.Size, Sum: n.Sum},
		base: base, undoes: c.undoes}
	if !w.Overwrite {
		s.Conflict = conflictOf(base, now, n.State)
	}
	merged, err := w.merge(ctx, s, &n)
	switch {
	case err != nil:
	case s.Merged && s.After.Equals(s.Before): // The project has the agent's changes, and more.
		s = nil
	case s.Merged:
		err = w.stageMerged(s, merged, a.Group)
	case n.IsLeaf() && !w.Preview:
		err = w.sourceReader.Copy(ctx, &n, w.staged, s.slotName(), a)
	}
	if err != nil {
		return err
	}
	return w.record(c.path, n.State, s)
}

func (w *stager) findSource(c *candidate) (dirfd.Node, error) {
	if c.undoes != nil {
		return c.undoes.findReplaced(w.source)
	}
	return c.find(&w.from)
}

// isDeclined reports whether a reviewer has decided against exactly this state of a path in the work directory.
func (p *planner) isDeclined(at string, source dirfd.State) bool {
	if p.Directory == "" || p.proposes() && p.IncludeDeclined || p.undecided[at] {
		return false
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	declined := p.base.Proposed[at]
	return declined != nil && declined.Equals(source)
}

// readProject returns what the project holds at a path. A file that cannot be read, or is being written, gets no checksum. It then
// equals nothing, and is a conflict.
func (w *stager) readProject(ctx context.Context, at string, base, wanted dirfd.State) (dirfd.State, error) {
	n, err := w.to.Find(at)
	if faults.IsDenied(err) {
		return dirfd.State{}, projectNotWritable(err)
	}
	if err == nil && (n.MayEqual(base) || n.MayEqual(wanted)) {
		err = w.projectReader.Sum(ctx, &n)
	}
	n.Verified = w.began
	return n.State, faults.Ignore(err, dirfd.ErrChanging, unix.EACCES)
}

// record notes what the source holds at a path, and the step that brings it into the project, if one is needed.
func (p *planner) record(at string, source dirfd.State, s *step) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	source.Verified = p.began
	if p.Directory != "" {
		delete(p.base.Proposed, at)
	}
	if p.base.Set(at, source); s == nil {
		return nil
	}
	p.steps[at] = s
	return p.quotas.addStep(s)
}

// The kinds of conflict. The texts are the notes of the listed changes.
const (
	conflictChanged  = "it was changed in the project too"
	conflictAdded    = "it was added to the project too"
	conflictRemoved  = "it was removed from the project"
	conflictStays    = "it was changed in the project, so it is not removed"
	conflictBlocked  = "the project has a file or a link where its directory should be"
	conflictNotEmpty = "the project has a directory of that name, which holds other files"
	conflictLate     = "it was changed in the project during the promotion"
)

// conflictOf says why the project may not go from now to wanted, or returns "".
func conflictOf(base, now, wanted dirfd.State) string {
	switch {
	case now.Equals(base):
		return ""
	case now.Kind == dirfd.KindNone && base.IsLeaf() && wanted.IsLeaf():
		return conflictRemoved
	case now.Kind == dirfd.KindNone: // Both sides removed it, and the source has something of another kind there now.
		return ""
	case wanted.Kind == dirfd.KindNone:
		return conflictStays
	case base.Kind == dirfd.KindNone:
		return conflictAdded
	}
	return conflictChanged
}
