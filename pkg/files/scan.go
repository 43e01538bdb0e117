package files

import (
	"context"
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
)

// candidate is a path that may have changed, and what is expected at its source.
type candidate struct {
	path    string
	kind    kind
	size    int64
	linkSum string // of the target that was found to stay inside
	undoes  *step
}

// scanner finds the candidates in a directory. It reads no file, so a tree that is too large is refused before anything is copied.
type scanner struct {
	*planner
	trees   []*cursor
	present map[*state]bool // the states of the base whose paths are not to be removed
}

func (p *planner) scan(ctx context.Context) (err error) {
	if p.source, err = p.volume.open(p.Content, p.Directory); isAbsent(err) {
		return p.directoryGone()
	} else if err != nil {
		return err
	}
	manifests, err := p.volume.open(p.Content, manifestsOf(p.Directory))
	if err == nil {
		defer manifests.close()
		err = p.base.read(manifests, path.Base(p.Directory), p.Project)
	}
	if ignore(err, unix.ENOENT) != nil {
		return err
	}
	source := &cursor{root: p.source}
	defer source.close()
	s := scanner{p, []*cursor{source, &p.project}, make(map[*state]bool, len(p.base.states))}
	if err := s.walk(ctx, p.source, ".", false); err != nil {
		return err
	}
	s.findRemoved()
	return nil
}

func (p *promotion) directoryGone() error {
	return refuse(task.ReasonFilesGone, "the directory %s is no longer on the workspace volume: acquire a new sandbox", quote(p.Directory))
}

// walk visits what is in a directory. If that may have moved, no file in it is judged by its times.
func (s *scanner) walk(ctx context.Context, d dir, at string, moved bool) error {
	return d.each(ctx, func(name string) error {
		p := path.Join(at, name)
		if isExcluded(p, s.Exclude) {
			return nil
		}
		return s.skipOn(p, s.visit(ctx, d, name, p, moved))
	})
}

func (s *scanner) visit(ctx context.Context, d dir, name, p string, moved bool) error {
	n, err := d.find(name)
	if err != nil || n.Kind == kindNone {
		return err
	}
	if err := s.quotas.addPath(p, n.state); err != nil {
		return err
	}
	s.present[s.base.states[p]] = true
	base := s.base.get(p)
	moved = moved || n.mayHaveMoved(base)
	switch {
	case isGit(name):
		if gitFingerprint(ctx, d, name) == base.Sum {
			return nil
		}
		return errGit
	case !isPlain(name):
		return errName
	case n.Kind == kindSpecial:
		return errSpecial
	case n.unchangedSince(base) && (!moved || n.Kind == kindLink):
	case n.Kind == kindLink && !(&linkCheck{trees: s.trees}).staysInside(p, n.target, ""):
		return errLink
	default:
		s.candidates = append(s.candidates, candidate{path: p, kind: n.Kind, size: n.Size, linkSum: n.Sum})
	}
	if n.Kind != kindDir {
		return nil
	}
	return n.inside(func(sub dir) error { return s.walk(ctx, sub, p, moved) })
}

// findRemoved adds the paths of the base that the walk would have seen, if they were still there.
func (s *scanner) findRemoved() {
	for p, base := range s.base.states {
		if !s.present[base] && (isGit(path.Base(p)) || isExcluded(p, s.Exclude) || s.isSkipped(p)) {
			base.Verified = unverified // Its directory may have moved, which the next manifest no longer shows.
			for above := range upwards(p) {
				s.present[s.base.states[above]] = true
			}
		}
	}
	for p, base := range s.base.states {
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
	for above := range upwards(at) {
		if p.skipped[above] != nil {
			return true
		}
	}
	return false
}
