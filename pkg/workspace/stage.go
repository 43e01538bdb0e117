package workspace

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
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
			w := &stager{planner: p, from: cursor{root: p.source}, to: cursor{root: p.project.root}, heads: map[string]headState{}}
			defer w.from.close()
			defer w.to.close()
			for i := 0; i < len(batch) && ctx.Err() == nil; i++ {
				err := retryChanging(func() error { return w.stage(ctx, &batch[i], firstSlot+i) })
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
	from, to                    cursor
	sourceReader, projectReader reader
	heads                       map[string]headState // by directory of the project
}

// stage compares one path in the source, the base and the project. If the project has to change, it copies the new content.
func (w *stager) stage(ctx context.Context, c *candidate, slot int) error {
	n, err := w.findSource(c)
	if err != nil {
		return err
	}
	w.mutex.Lock()
	base, err := w.base.get(c.path), w.quotas.bytes.add(c.path, n.Size-c.size) // The file may have grown since it was counted.
	w.mutex.Unlock()
	if c.size = n.Size; err != nil {
		return err
	}
	if err := w.sourceReader.sum(ctx, &n); err != nil {
		return err
	}
	if n.equals(base) {
		return w.record(c.path, n.state, nil)
	}
	now, err := w.readProject(ctx, c.path, base, n.state)
	if err != nil {
		return err
	}
	if now.equals(n.state) {
		return w.record(c.path, n.state, nil)
	}
	if w.isDeclined(c.path, n.state) {
		if n.isLeaf() || base.isLeaf() {
			return errDeclined
		}
		return nil
	}
	a := n.accessReplacing(now)
	if c.undoes != nil {
		a = n.exactAccess()
	} else if err := w.checkRepository(ctx, c.path, &n); err != nil {
		return err
	}
	s := &step{Path: c.path, Slot: slot, Before: now, After: state{Kind: n.Kind, Mode: a.mode, Size: n.Size, Sum: n.Sum},
		base: base, undoes: c.undoes}
	if !w.Overwrite {
		s.Conflict = conflictOf(base, now, n.state)
	}
	merged, err := w.merge(ctx, s, &n)
	switch {
	case err != nil:
	case s.Merged && s.After.equals(s.Before): // The project has the agent's changes, and more.
		s = nil
	case s.Merged:
		err = w.stageMerged(s, merged, a.group)
	case n.isLeaf() && !w.Preview:
		err = w.sourceReader.copy(ctx, &n, w.staged, s.slotName(), a)
	}
	if err != nil {
		return err
	}
	return w.record(c.path, n.state, s)
}

func (w *stager) findSource(c *candidate) (node, error) {
	if c.undoes != nil {
		return c.undoes.findReplaced(w.source)
	}
	return c.find(&w.from)
}

// isDeclined reports whether a reviewer has decided against exactly this state of a path in the work directory.
func (p *planner) isDeclined(at string, source state) bool {
	if p.Directory == "" || p.proposes() && p.IncludeDeclined || p.undecided[at] {
		return false
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	declined := p.base.proposed[at]
	return declined != nil && declined.equals(source)
}

// readProject returns what the project holds at a path. A file that cannot be read, or is being written, gets no checksum. It then
// equals nothing, and is a conflict.
func (w *stager) readProject(ctx context.Context, at string, base, wanted state) (state, error) {
	n, err := w.to.find(at)
	if isDenied(err) {
		return state{}, projectNotWritable(err)
	}
	if err == nil && (n.mayEqual(base) || n.mayEqual(wanted)) {
		err = w.projectReader.sum(ctx, &n)
	}
	n.Verified = w.began
	return n.state, ignore(err, errChanging, unix.EACCES)
}

// record notes what the source holds at a path, and the step that brings it into the project, if one is needed.
func (p *planner) record(at string, source state, s *step) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	source.Verified = p.began
	if p.Directory != "" {
		delete(p.base.proposed, at)
	}
	if p.base.set(at, source); s == nil {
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
func conflictOf(base, now, wanted state) string {
	switch {
	case now.equals(base):
		return ""
	case now.Kind == kindNone && base.isLeaf() && wanted.isLeaf():
		return conflictRemoved
	case now.Kind == kindNone: // Both sides removed it, and the source has something of another kind there now.
		return ""
	case wanted.Kind == kindNone:
		return conflictStays
	case base.Kind == kindNone:
		return conflictAdded
	}
	return conflictChanged
}
