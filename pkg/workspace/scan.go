package workspace

import (
	"context"
	"path"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// candidate is a path that may have changed, and what is expected at its source.
type candidate struct {
	path    string
	kind    dirfd.Kind
	size    int64
	linkSum string // of the target that was found to stay inside
	undoes  *step
}

// find returns the candidate's node. It fails with errChanging unless that is what the scan has checked.
func (c *candidate) find(in *dirfd.Cursor) (dirfd.Node, error) {
	n, err := in.Find(c.path)
	if err == nil && (n.Kind != c.kind || n.Sum != c.linkSum) {
		err = dirfd.ErrChanging
	}
	return n, err
}

// scanner finds the candidates in a directory. It reads none of its files, so a tree that is too large is refused
// before anything is copied.
type scanner struct {
	*planner
	trees   []*dirfd.Cursor
	ignorer *ignorer
	present map[*dirfd.State]bool // the states of the base whose paths are not to be removed
	kept    map[string]bool       // not ignored, whatever the rules say
	// ignored has the paths that the rules match. collapsed has the same, except that a new directory with nothing else
	// stands for all that is in it. A directory's path ends with a slash.
	ignored, collapsed []string
}

// openWork makes a work directory the source, and its manifest the base.
func (p *planner) openWork() (err error) {
	if p.source, err = p.volume.Open(p.Content, p.Directory); faults.IsAbsent(err) {
		return p.directoryGone()
	} else if err != nil {
		return err
	}
	if err := p.readManifestOf(p.Directory, p.base); err != nil {
		return err
	}
	p.texts = p.openTexts(textsOf(p.Directory, p.base.Header))
	if p.earlier, err = p.readEarlier(p.base.Revision); err != nil || !p.proposes() {
		return err
	}
	for at := range p.earlier {
		addWithParents(p.undecided, at)
	}
	return nil
}

// walkSource finds the paths in which the source may differ from the base.
func (p *planner) walkSource(ctx context.Context) error {
	s, err := p.scan(ctx, nil)
	if err != nil {
		return err
	}
	kept, err := s.findMoves(ctx)
	if err == nil && len(kept) > 0 {
		p.candidates = nil
		p.quotas = newQuotas(p.Limits)
		s, err = p.scan(ctx, kept)
	}
	if err != nil {
		return err
	}
	p.ignoredCount = int32(len(s.ignored))
	p.ignoredSummary = summarizeIgnored(s.collapsed)
	return nil
}

func (p *planner) scan(ctx context.Context, kept map[string]bool) (*scanner, error) {
	ignorer, err := p.newIgnorer(ctx)
	if err != nil {
		return nil, err
	}
	defer ignorer.close()
	source := &dirfd.Cursor{Root: p.source}
	defer source.Close()
	s := &scanner{
		planner: p, trees: []*dirfd.Cursor{source, &p.project}, ignorer: ignorer, kept: kept,
		present: make(map[*dirfd.State]bool, len(p.base.States)),
	}
	if err := s.walk(ctx, p.source, ".", false); err != nil {
		return nil, err
	}
	s.findRemoved()
	return s, nil
}

// excludes reports whether the caller has asked to leave out a path.
func (p *planner) excludes(at string) bool {
	if p.selected != nil {
		return !p.selected[at]
	}
	return relpath.IsExcluded(at, p.Exclude) && !p.undecided[at]
}

func (p *promotion) directoryGone() error {
	return faults.Refuse(task.ReasonFilesGone, "the directory %s is no longer on the workspace volume: acquire a new sandbox", relpath.Quote(p.Directory))
}

// walk visits what is in a directory. If that may have moved, no file in it is judged by its times.
func (s *scanner) walk(ctx context.Context, d dirfd.Dir, at string, moved bool) error {
	return d.Each(ctx, func(name string) error {
		p := path.Join(at, name)
		if s.excludes(p) {
			return nil
		}
		return s.skipOn(p, s.visit(ctx, d, name, p, moved))
	})
}

func (s *scanner) visit(ctx context.Context, d dirfd.Dir, name, p string, moved bool) error {
	n, err := d.Find(name)
	if err != nil || n.Kind == dirfd.KindNone {
		return err
	}
	base := s.base.Get(p)
	if base.Kind == dirfd.KindNone && !s.undecided[p] && !s.kept[p] {
		if ignored, err := s.ignorer.ignores(p, n.State); err != nil {
			return err
		} else if ignored {
			return s.addIgnored(p, n.Kind)
		}
	}
	if err := s.quotas.addPath(p, n.State); err != nil {
		return err
	}
	s.present[s.base.States[p]] = true
	moved = moved || n.MayHaveMoved(base)
	switch {
	case relpath.IsGit(name):
		if isUnusedBaseline(n) || gitFingerprint(ctx, d, name) == base.Sum {
			return nil
		}
		return errGit
	case !relpath.IsPlain(name):
		return errName
	case n.Kind == dirfd.KindSpecial:
		return errSpecial
	case n.UnchangedSince(base) && (!moved || n.Kind == dirfd.KindLink):
	case n.Kind == dirfd.KindLink && !(&linkCheck{trees: s.trees}).staysInside(p, n.Target, ""):
		return errLink
	default:
		s.candidates = append(s.candidates, candidate{path: p, kind: n.Kind, size: n.Size, linkSum: n.Sum})
	}
	if n.Kind != dirfd.KindDir {
		return nil
	}
	found, ignored := len(s.candidates), len(s.collapsed)
	err = n.Inside(func(sub dirfd.Dir) error { return s.walk(ctx, sub, p, moved) })
	if base.Kind == dirfd.KindNone && len(s.candidates) == found && len(s.collapsed) > ignored {
		s.candidates = s.candidates[:found-1] // A new directory with nothing but ignored files is left out with them.
		s.collapsed = append(s.collapsed[:ignored], p+"/")
	}
	return err
}

func (s *scanner) addIgnored(p string, k dirfd.Kind) error {
	if k == dirfd.KindDir {
		p += "/"
	}
	s.ignored = append(s.ignored, p)
	s.collapsed = append(s.collapsed, p)
	return s.quotas.addIgnored(p)
}

// findRemoved adds the paths of the base that the walk would have seen, if they were still there.
func (s *scanner) findRemoved() {
	for p, base := range s.base.States {
		if !s.present[base] && (relpath.IsGit(path.Base(p)) || s.excludes(p) || s.isSkipped(p)) {
			base.Verified = dirfd.Unverified // Its directory may have moved, which the next manifest no longer shows.
			for above := range relpath.Upwards(p) {
				s.present[s.base.States[above]] = true
			}
		}
	}
	for p, base := range s.base.States {
		if !s.present[base] {
			s.candidates = append(s.candidates, candidate{path: p})
		}
	}
}

// skipOn notes that a path is left out, if that is what err means. It returns any other error.
func (p *planner) skipOn(at string, err error) error {
	if skipNote(err) == "" {
		return err
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.skipped[at] = err
	return nil
}

func (p *planner) isSkipped(at string) bool {
	for above := range relpath.Upwards(at) {
		if p.skipped[above] != nil {
			return true
		}
	}
	return false
}
