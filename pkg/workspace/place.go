package workspace

import (
	"cmp"
	"context"
	"iter"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// besideSuffix ends the name of a link in wasDir. Its target records where the content of a conflicting step went.
const besideSuffix = ".beside"

// placer carries out a plan. It keeps no journal: one rename completes a step, and a later run sees from newDir and wasDir whether that
// has happened. Each step looks at the project again, because a long time may have passed since the plan was made.
type placer struct {
	*plan
	project     dirfd.Cursor
	staged, was dirfd.Dir
	resumed     bool
	reader      dirfd.Reader
}

func (p *promotion) place(ctx context.Context, planned *plan, resumed bool) error {
	if !planned.needsProject() {
		return nil
	}
	project, projectErr := p.openProject(planned)
	staged, stagedErr := p.home.Open(newDir)
	was, wasErr := p.home.Open(wasDir)
	defer dirfd.Close(project, staged, was)
	if err := cmp.Or(projectErr, stagedErr, wasErr); err != nil {
		return err
	}
	pl := &placer{plan: planned, project: dirfd.Cursor{Root: project}, staged: staged, was: was, resumed: resumed}
	defer pl.project.Close()
	if err := pl.pass(ctx, slices.Backward(pl.steps), pl.takeAway); err != nil {
		return err
	}
	if err := pl.pass(ctx, slices.All(pl.steps), pl.put); err != nil {
		return err
	}
	// Conflicts come last, so that they take no name that another step needs.
	return pl.pass(ctx, slices.All(pl.steps), pl.putBeside)
}

func (p *placer) pass(ctx context.Context, steps iter.Seq2[int, *step], do func(context.Context, *step) error) error {
	for _, s := range steps {
		err := do(ctx, s)
		if faults.IsMissing(err) { // Somebody has just removed the file, or a directory that the cursor holds open.
			p.project.Close()
			err = do(ctx, s)
		}
		if faults.Is(err, dirfd.ErrChanging) {
			s.Conflict = conflictLate
		} else if err != nil {
			return err
		}
	}
	return nil
}

// takeAway removes what the project holds at a path, unless a rename can replace it.
func (p *placer) takeAway(ctx context.Context, s *step) (err error) {
	switch {
	case s.Conflict != "", s.Before.Kind == dirfd.KindNone, s.Before.IsLeaf() && s.After.IsLeaf():
		return nil
	case s.Before.Kind == dirfd.KindDir:
		return p.removeDirectory(s)
	case p.resumed:
		if s.applied, err = p.was.Has(s.slotName()); s.applied || err != nil {
			return err
		}
	}
	n, err := p.project.Find(s.Path)
	if err != nil || n.Kind == dirfd.KindNone || n.Kind == s.After.Kind {
		return err
	}
	if err := cmp.Or(p.expect(ctx, &n, s.Before), n.Confirm()); err != nil {
		return err
	}
	err = n.Parent.Rename(n.Name, p.was, s.slotName())
	s.applied = err == nil
	return err
}

// removeDirectory leaves a directory that somebody has put something into.
func (p *placer) removeDirectory(s *step) error {
	parent, err := p.project.Open(path.Dir(s.Path))
	if err == nil {
		err = parent.Rmdir(path.Base(s.Path))
	}
	if err == nil || faults.IsAbsent(err) {
		s.applied = s.After.Kind == dirfd.KindNone
		return nil
	}
	return faults.Ignore(err, unix.ENOTEMPTY, unix.EEXIST)
}

// expect fails with errChanging unless n has the content that the plan found there.
func (p *placer) expect(ctx context.Context, n *dirfd.Node, before dirfd.State) error {
	if n.UnchangedSince(before) {
		return nil
	}
	if n.MayEqual(before) {
		if err := faults.Ignore(p.reader.Sum(ctx, n), unix.EACCES); err != nil || n.Equals(before) {
			return err
		}
	}
	return dirfd.ErrChanging
}

// put gives a path its new content.
func (p *placer) put(ctx context.Context, s *step) (err error) {
	if p.resumed && s.After.IsLeaf() {
		if placed, err := p.resume(s); placed || err != nil {
			return err
		}
	}
	switch {
	case s.Conflict != "", s.After.Kind == dirfd.KindNone:
		return nil
	case s.After.Kind == dirfd.KindDir:
		err = p.addDirectory(s)
	case s.Before.IsLeaf():
		err = p.replace(ctx, s)
	default:
		err = p.add(s)
	}
	if faults.IsBlocked(err) || faults.Is(err, unix.EEXIST, unix.EISDIR) {
		return dirfd.ErrChanging
	}
	if err == nil && (s.After.IsLeaf() || !s.Before.IsLeaf()) { // Otherwise takeAway has said whether there is a file to bring back.
		s.applied = true
	}
	return err
}

// resume finds out whether an earlier run placed the step's content, and where. If not, it removes what that run had begun.
func (p *placer) resume(s *step) (placed bool, err error) {
	slot := s.slotName()
	staged, stagedErr := p.staged.Stat(slot)
	beside, besideErr := p.was.Readlink(slot + besideSuffix)
	if err := cmp.Or(stagedErr, faults.Ignore(besideErr, unix.ENOENT)); err != nil {
		return false, err
	}
	if staged.Kind != dirfd.KindNone { // It may be in the project all the same, under a second name: see renameNoReplace.
		if there, err := p.project.Find(cmp.Or(beside, s.Path)); err != nil || there.ID != staged.ID {
			return false, cmp.Or(p.was.Unlink(slot), p.was.Unlink(slot+besideSuffix))
		}
	}
	if s.beside, s.applied = beside, beside == ""; !s.applied {
		s.Conflict = cmp.Or(s.Conflict, conflictLate)
	}
	return true, p.staged.Unlink(slot)
}

func (p *placer) addDirectory(s *step) error {
	d, err := p.project.Ensure(s.Path)
	if err != nil || s.After.Mode == dirfd.DirMode {
		return err
	}
	return d.Chmod(s.After.Mode)
}

func (p *placer) add(s *step) error {
	parent, err := p.project.Ensure(path.Dir(s.Path))
	if err != nil {
		return err
	}
	return p.staged.RenameNoReplace(s.slotName(), parent, path.Base(s.Path))
}

// replace saves the project's file for an undo, and renames the new one over it. A reader sees one or the other, whole.
func (p *placer) replace(ctx context.Context, s *step) error {
	n, err := p.project.Find(s.Path)
	if err != nil {
		return err
	}
	if err := p.expect(ctx, &n, s.Before); err != nil {
		return err
	}
	slot := s.slotName()
	if err = n.Parent.Link(n.Name, p.was, slot); dirfd.CannotLink(err) {
		if err = p.reader.Copy(ctx, &n, p.was, slot, n.ExactAccess()); err == nil && n.Kind == dirfd.KindFile {
			err = p.was.Flush(slot)
		}
	}
	if err := cmp.Or(n.Confirm(), err); err != nil {
		return err
	}
	return p.staged.Rename(slot, n.Parent, n.Name)
}

// putBeside gives the content of a conflicting step the first name that is free.
func (p *placer) putBeside(_ context.Context, s *step) error {
	if s.Conflict == "" || !s.After.IsLeaf() || s.beside != "" {
		return nil
	}
	parent, at, err := p.ensureOrBeside(path.Dir(s.Path))
	if err != nil {
		return err
	}
	attempt := 1
	if at != path.Dir(s.Path) {
		attempt = 0 // The directory's name already shows the conflict.
	}
	for record := s.slotName() + besideSuffix; ; attempt++ {
		name := relpath.ConflictName(path.Base(s.Path), p.Number, attempt)
		beside := relpath.Abbreviate(path.Join(at, name), 1000) // XFS refuses a target of 1,024 bytes.
		if err := cmp.Or(p.was.Unlink(record), p.was.Symlink(beside, record)); err != nil {
			return err
		}
		if err := p.staged.RenameNoReplace(s.slotName(), parent, name); err == nil {
			s.beside = beside
			return nil
		} else if !faults.Is(err, unix.EEXIST) {
			return err
		}
	}
}

// ensureOrBeside enters a directory, and returns its path. Where a file or a link is in the way, it goes on in a directory beside that.
// So files keep their depth, and a link that begins with .. still stays inside.
func (p *placer) ensureOrBeside(wanted string) (d dirfd.Dir, at string, err error) {
	d, at = p.project.Root, "."
	for _, name := range relpath.Segments(wanted) {
		for parent, attempt := at, 0; attempt == 0 || faults.IsBlocked(err); attempt++ {
			at = path.Join(parent, relpath.ConflictName(name, p.Number, attempt))
			d, err = p.project.Ensure(at)
		}
		if err != nil {
			break
		}
	}
	return d, at, err
}
