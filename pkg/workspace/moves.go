package workspace

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// A file that was moved to an ignored path must not be ignored, or a promotion would only remove it. Nothing records a
// move, so it is recognised by the file's name, by its content, or by where its neighbours have gone.

// arrival is a new file or link that may be a removed one.
type arrival struct {
	path string
	// name is how the path of a removed file must end. It includes the ignored directory that the file is in, so that
	// node_modules/a/index.js is not taken for src/index.js.
	name string
	// sum is empty if the content is no evidence of a move.
	sum     string
	ignored bool
}

// stamp is what a rename preserves. modified is zero if it is not known, as after an approval.
type stamp struct{ size, modified int64 }

// moveFinder looks for the files and links that a scan has found to be removed.
type moveFinder struct {
	*scanner
	source dirfd.Cursor
	reader dirfd.Reader

	// names, sizes and stamps are those of the removed files. Only a file that shares one is worth a closer look.
	names  map[string]bool
	sizes  map[int64]bool
	stamps map[stamp]bool

	arrivals []*arrival
	// kept has the ignored paths to which files were moved, and their parents.
	kept map[string]bool
	// directories maps the old directories of those files to the new ones.
	directories map[string]string
}

// findMoves returns the ignored paths to which files were moved, with their parents.
func (s *scanner) findMoves(ctx context.Context) (map[string]bool, error) {
	m := &moveFinder{
		scanner: s, source: dirfd.Cursor{Root: s.source}, names: map[string]bool{}, sizes: map[int64]bool{},
		stamps: map[stamp]bool{}, kept: map[string]bool{}, directories: map[string]string{},
	}
	defer m.source.Close()
	var removed []string
	for _, c := range s.candidates {
		if base := s.base.Get(c.path); base.IsLeaf() && c.kind != base.Kind {
			removed = append(removed, c.path)
			m.names[path.Base(c.path)] = true
			m.sizes[base.Size] = true
			m.stamps[stamp{base.Size, base.Modified}] = true
		}
	}
	if len(removed) == 0 || len(s.ignored) == 0 {
		return nil, nil
	}
	if err := m.findArrivals(ctx); err != nil {
		return nil, err
	}
	slices.Sort(removed)
	removed = m.matchNames(removed)
	removed = m.matchContents(removed)
	return m.kept, m.followDirectories(removed)
}

// findArrivals lists the files that are promoted anyway first, and then the ignored ones from the top down.
func (m *moveFinder) findArrivals(ctx context.Context) error {
	for _, c := range m.candidates {
		if c.kind == dirfd.KindDir || m.base.Get(c.path).IsLeaf() {
			continue
		}
		if err := m.search(ctx, arrival{path: c.path, name: path.Base(c.path)}); err != nil {
			return err
		}
	}
	promoted := len(m.arrivals)
	for _, at := range m.ignored {
		if err := m.search(ctx, arrival{path: path.Clean(at), name: path.Base(at), ignored: true}); err != nil {
			return err
		}
	}
	slices.SortFunc(m.arrivals[promoted:], func(a, b *arrival) int { return relpath.CompareDepths(a.path, b.path) })
	return nil
}

// search adds the arrivals at a path and below it.
func (m *moveFinder) search(ctx context.Context, a arrival) error {
	n, err := m.source.Find(a.path)
	switch {
	case err != nil, relpath.IsGit(n.Name), isTooLong(a.path):
	case n.Kind == dirfd.KindDir:
		err = n.Inside(func(d dirfd.Dir) error {
			return d.Each(ctx, func(name string) error {
				return m.search(ctx, arrival{path: a.path + "/" + name, name: a.name + "/" + name, ignored: a.ignored})
			})
		})
	case n.IsLeaf():
		if m.comparesContent(a, n.State) {
			err = m.reader.Sum(ctx, &n)
			a.sum = n.Sum
		}
		if a.sum != "" || m.names[n.Name] {
			m.arrivals = append(m.arrivals, &a)
			err = cmp.Or(m.quotas.addIgnored(a.path), err)
		}
	}
	return faults.Ignore(err, dirfd.ErrChanging, unix.EACCES)
}

// comparesContent reports whether equal content would show a move. All empty files are equal, and builds copy sources
// into ignored directories, so such files must also have kept their time of modification.
func (m *moveFinder) comparesContent(a arrival, s dirfd.State) bool {
	switch {
	case m.stamps[stamp{s.Size, s.Modified}]:
		return true
	case s.Size == 0:
		return false
	case strings.Contains(a.name, "/"):
		return m.stamps[stamp{size: s.Size}]
	}
	return m.sizes[s.Size]
}

// matchNames keeps the arrivals with a removed file's name: the unchanged ones, or else all. It returns the removed
// files that it has not found unchanged.
func (m *moveFinder) matchNames(removed []string) []string {
	type version struct{ name, sum string }
	byName := map[string][]*arrival{}
	byVersion := map[version][]*arrival{}
	for _, a := range m.arrivals {
		v := version{a.name, a.sum}
		byName[a.name] = append(byName[a.name], a)
		byVersion[v] = append(byVersion[v], a)
	}
	unclaimed := maps.Clone(byVersion)
	return slices.DeleteFunc(removed, func(from string) bool {
		for _, name := range endings(from) {
			v := version{name, m.base.Get(from).Sum}
			if a := takeFirst(unclaimed, v); a != nil {
				a.sum = "" // It cannot be a second removed file as well.
				m.keep(from, byVersion[v]...)
				delete(byVersion, v)
				return true
			}
		}
		for _, name := range endings(from) {
			m.keep(from, byName[name]...)
			delete(byName, name)
		}
		return false
	})
}

// matchContents keeps one arrival with the content of each removed file, and returns the files that have none.
func (m *moveFinder) matchContents(removed []string) []string {
	bySum := map[string][]*arrival{}
	for _, a := range m.arrivals {
		if a.sum != "" {
			bySum[a.sum] = append(bySum[a.sum], a)
		}
	}
	return slices.DeleteFunc(removed, func(from string) bool {
		a := takeFirst(bySum, m.base.Get(from).Sum)
		if a != nil {
			m.keep(from, a)
		}
		return a != nil
	})
}

// followDirectories keeps the files that have moved together with a kept one, and were edited.
func (m *moveFinder) followDirectories(removed []string) error {
	for _, from := range removed {
		for above := range relpath.Upwards(path.Dir(from)) {
			if m.directories[above] == "" {
				continue
			}
			to := path.Join(m.directories[above], from[len(above):])
			n, err := m.source.Find(to)
			if err := faults.Ignore(err, dirfd.ErrChanging, unix.EACCES); err != nil {
				return err
			}
			if n.IsLeaf() {
				addWithParents(m.kept, to)
			}
		}
	}
	return nil
}

func (m *moveFinder) keep(removed string, arrivals ...*arrival) {
	for _, a := range arrivals {
		if !a.ignored {
			continue
		}
		addWithParents(m.kept, a.path)
		for from, to := removed, a.path; from != to && path.Base(from) == path.Base(to); {
			from, to = path.Dir(from), path.Dir(to)
			m.directories[from] = to
		}
	}
}

// endings returns a/b/c, b/c and c for a/b/c.
func endings(p string) (all []string) {
	for more := true; more; _, p, more = strings.Cut(p, "/") {
		all = append(all, p)
	}
	return all
}

// takeFirst removes the first arrival from a list and returns it, or nil if the list is empty.
func takeFirst[K comparable](lists map[K][]*arrival, key K) *arrival {
	list := lists[key]
	if len(list) == 0 {
		return nil
	}
	lists[key] = list[1:]
	return list[0]
}
