package workspace

import (
	"cmp"
	"context"
	"iter"
	"path"
	"slices"

	"golang.org/x/sys/unix"
)

// besideSuffix ends the name of a link in wasDir. Its target records where the content of a conflicting step went.
const besideSuffix = ".beside"

// placer carries out a plan. It keeps no journal: one rename completes a step, and a later run sees from newDir and wasDir whether that
// has happened. Each step looks at the project again, because a long time may have passed since the plan was made.
type placer struct {
	*plan
	project     cursor
	staged, was dir
	resumed     bool
	reader      reader
}

func (p *promotion) place(ctx context.Context, planned *plan, resumed bool) error {
	if !planned.needsProject() {
		return nil
	}
	project, projectErr := p.openProject(planned)
	defer project.close()
	staged, stagedErr := p.home.open(newDir)
	defer staged.close()
	was, wasErr := p.home.open(wasDir)
	defer was.close()
	if err := cmp.Or(projectErr, stagedErr, wasErr); err != nil {
		return err
	}
	pl := &placer{plan: planned, project: cursor{root: project}, staged: staged, was: was, resumed: resumed}
	defer pl.project.close()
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
		if isMissing(err) { // Somebody has just removed the file, or a directory that the cursor holds open.
			p.project.close()
			err = do(ctx, s)
		}
		if is(err, errChanging) {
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
	case s.Conflict != "", s.Before.Kind == kindNone, s.Before.isLeaf() && s.After.isLeaf():
		return nil
	case s.Before.Kind == kindDir:
		return p.removeDirectory(s)
	case p.resumed:
		if s.applied, err = p.was.has(s.slotName()); s.applied || err != nil {
			return err
		}
	}
	n, err := p.project.find(s.Path)
	if err != nil || n.Kind == kindNone || n.Kind == s.After.Kind {
		return err
	}
	if err := cmp.Or(p.expect(ctx, &n, s.Before), n.confirm()); err != nil {
		return err
	}
	err = n.parent.rename(n.name, p.was, s.slotName())
	s.applied = err == nil
	return err
}

// removeDirectory leaves a directory that somebody has put something into.
func (p *placer) removeDirectory(s *step) error {
	parent, err := p.project.open(path.Dir(s.Path))
	if err == nil {
		err = parent.rmdir(path.Base(s.Path))
	}
	if err == nil || isAbsent(err) {
		s.applied = s.After.Kind == kindNone
		return nil
	}
	return ignore(err, unix.ENOTEMPTY, unix.EEXIST)
}

// expect fails with errChanging unless n has the content that the plan found there.
func (p *placer) expect(ctx context.Context, n *node, before state) error {
	if n.unchangedSince(before) {
		return nil
	}
	if n.mayEqual(before) {
		if err := ignore(p.reader.sum(ctx, n), unix.EACCES); err != nil || n.equals(before) {
			return err
		}
	}
	return errChanging
}

// put gives a path its new content.
func (p *placer) put(ctx context.Context, s *step) (err error) {
	if p.resumed && s.After.isLeaf() {
		if placed, err := p.resume(s); placed || err != nil {
			return err
		}
	}
	switch {
	case s.Conflict != "", s.After.Kind == kindNone:
		return nil
	case s.After.Kind == kindDir:
		err = p.addDirectory(s)
	case s.Before.isLeaf():
		err = p.replace(ctx, s)
	default:
		err = p.add(s)
	}
	if isBlocked(err) || is(err, unix.EEXIST, unix.EISDIR) {
		return errChanging
	}
	if err == nil && (s.After.isLeaf() || !s.Before.isLeaf()) { // Otherwise takeAway has said whether there is a file to bring back.
		s.applied = true
	}
	return err
}

// resume finds out whether an earlier run placed the step's content, and where. If not, it removes what that run had begun.
func (p *placer) resume(s *step) (placed bool, err error) {
	slot := s.slotName()
	staged, stagedErr := p.staged.stat(slot)
	beside, besideErr := p.was.readlink(slot + besideSuffix)
	if err := cmp.Or(stagedErr, ignore(besideErr, unix.ENOENT)); err != nil {
		return false, err
	}
	if staged.Kind != kindNone { // It may be in the project all the same, under a second name: see renameNoReplace.
		if there, err := p.project.find(cmp.Or(beside, s.Path)); err != nil || there.id != staged.id {
			return false, cmp.Or(p.was.unlink(slot), p.was.unlink(slot+besideSuffix))
		}
	}
	if s.beside, s.applied = beside, beside == ""; !s.applied {
		s.Conflict = cmp.Or(s.Conflict, conflictLate)
	}
	return true, p.staged.unlink(slot)
}

func (p *placer) addDirectory(s *step) error {
	d, err := p.project.ensure(s.Path)
	if err != nil || s.After.Mode == dirMode {
		return err
	}
	return d.chmod(s.After.Mode)
}

func (p *placer) add(s *step) error {
	parent, err := p.project.ensure(path.Dir(s.Path))
	if err != nil {
		return err
	}
	return p.staged.renameNoReplace(s.slotName(), parent, path.Base(s.Path))
}

// replace saves the project's file for an undo, and renames the new one over it. A reader sees one or the other, whole.
func (p *placer) replace(ctx context.Context, s *step) error {
	n, err := p.project.find(s.Path)
	if err != nil {
		return err
	}
	if err := p.expect(ctx, &n, s.Before); err != nil {
		return err
	}
	slot := s.slotName()
	if err = n.parent.link(n.name, p.was, slot); cannotLink(err) {
		if err = p.reader.copy(ctx, &n, p.was, slot, n.exactAccess()); err == nil && n.Kind == kindFile {
			err = p.was.flush(slot)
		}
	}
	if err := cmp.Or(n.confirm(), err); err != nil {
		return err
	}
	return p.staged.rename(slot, n.parent, n.name)
}

// putBeside gives the content of a conflicting step the first name that is free.
func (p *placer) putBeside(_ context.Context, s *step) error {
	if s.Conflict == "" || !s.After.isLeaf() || s.beside != "" {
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
		name := conflictName(path.Base(s.Path), p.Number, attempt)
		beside := abbreviate(path.Join(at, name), 1000) // XFS refuses a target of 1,024 bytes.
		if err := cmp.Or(p.was.unlink(record), p.was.symlink(beside, record)); err != nil {
			return err
		}
		if err := p.staged.renameNoReplace(s.slotName(), parent, name); err == nil {
			s.beside = beside
			return nil
		} else if !is(err, unix.EEXIST) {
			return err
		}
	}
}

// ensureOrBeside enters a directory, and returns its path. Where a file or a link is in the way, it goes on in a directory beside that.
// So files keep their depth, and a link that begins with .. still stays inside.
func (p *placer) ensureOrBeside(wanted string) (d dir, at string, err error) {
	d, at = p.project.root, "."
	for _, name := range segments(wanted) {
		for parent, attempt := at, 0; attempt == 0 || isBlocked(err); attempt++ {
			at = path.Join(parent, conflictName(name, p.Number, attempt))
			d, err = p.project.ensure(at)
		}
		if err != nil {
			break
		}
	}
	return d, at, err
}
