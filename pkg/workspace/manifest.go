package workspace

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// manifest is the base of a comparison between three sides: what each path of a directory held when it was copied in or last promoted.
// Where the directory differs from it, the agent has made a change. Where the project differs from it too, that is a conflict.
//
// A conflict that was kept beside, and a change that was undone, stay in the manifest as the agent had them. So they are not promoted
// again, and the agent's next edit of that file is a conflict, unless somebody has taken the agent's version into the project.
type manifest struct {
	manifestHeader
	states map[string]*state
	// proposed has the other side of a path. In a proposal, it is the new state. In a work directory, it is a change
	// that a reviewer has declined, which is left out for as long as the directory has exactly that state.
	proposed map[string]*state
}

func newManifest() *manifest {
	return &manifest{states: map[string]*state{}, proposed: map[string]*state{}}
}

// manifestHeader is the first line of a manifest. Each further line is a manifestEntry.
type manifestHeader struct {
	Project string `json:"project"`
	// Revision differs for every manifest that is written.
	Revision string `json:"revision"`
	// ProjectExisted is false only for the empty copy of a project that was still to be created. Earlier versions did not write it.
	ProjectExisted bool `json:"projectExisted,omitempty"`
	// ProjectInode is a hint at which directory the project was; zero if that is not known.
	ProjectInode uint64 `json:"projectInode,omitempty"`
	// Texts names the file of the manifest's texts, if that is not textsFile.
	Texts string `json:"texts,omitempty"`
}

type manifestEntry struct {
	Path string `json:"path"`
	state
	Proposed *state `json:"proposed,omitempty"`
}

// manifestsOf returns the directory in which the manifest of a work directory lies, under the same name.
func manifestsOf(directory string) string { return path.Dir(task.ManifestOf(directory)) }

// readManifestHeader returns the zero header if there is no manifest.
func readManifestHeader(d dir, name string) (header manifestHeader, err error) {
	err = readLines[manifestEntry](d, name, &header, nil)
	return header, ignore(err, unix.ENOENT)
}

// read loads a manifest. One that is missing, or of another project, leaves the base empty: then nothing counts as removed.
func (m *manifest) read(d dir, name, project string) error {
	file, err := d.stat(name)
	if err != nil || file.Kind == kindNone {
		return err
	}
	return readLines(d, name, &m.manifestHeader, func(e *manifestEntry) {
		if m.Project != project {
			return
		}
		if e.Kind != kindNone {
			// No agent can reach a new copy before its manifest is complete.
			e.Verified = cmp.Or(e.Verified, file.Modified)
			m.states[e.Path] = &e.state
		}
		if e.Proposed != nil {
			m.proposed[e.Path] = e.Proposed
		}
	})
}

// readManifestOf loads the manifest of a work directory.
func (p *promotion) readManifestOf(directory string, into *manifest) error {
	manifests, err := p.volume.open(p.Content, manifestsOf(directory))
	if err != nil {
		return ignore(err, unix.ENOENT)
	}
	defer manifests.close()
	return ignore(into.read(manifests, path.Base(directory), p.Project), unix.ENOENT)
}

func (m *manifest) get(p string) state {
	if s := m.states[p]; s != nil {
		return *s
	}
	return state{}
}

func (m *manifest) set(p string, s state) {
	if old := m.get(p); s.equals(old) {
		s.Text = old.Text
	}
	if s.Kind == kindNone {
		delete(m.states, p)
	} else {
		m.states[p] = &s
	}
}

func (m *manifest) encode(lines *json.Encoder) error {
	for p, s := range m.states {
		if err := lines.Encode(manifestEntry{p, *s, m.proposed[p]}); err != nil {
			return err
		}
	}
	for p, proposed := range m.proposed {
		if m.states[p] != nil {
			continue
		}
		if err := lines.Encode(manifestEntry{Path: p, Proposed: proposed}); err != nil {
			return err
		}
	}
	return nil
}

// newHeader returns the header of a manifest that is written now. directory is the project's, or noDir.
func newHeader(project string, directory dir) manifestHeader {
	self, err := directory.self()
	return manifestHeader{Project: project, Revision: rand.Text(), ProjectExisted: err == nil, ProjectInode: self.Inode}
}

// writeLines writes a file of JSON lines: a header, and what rest encodes, if there is one.
func writeLines(d dir, name string, header any, rest func(*json.Encoder) error) error {
	f, err := d.openFile(name, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC)
	if err != nil {
		return err
	}
	buffer := bufio.NewWriterSize(f, 64<<10)
	lines := json.NewEncoder(buffer)
	lines.SetEscapeHTML(false)
	if err = lines.Encode(header); err == nil && rest != nil {
		err = rest(lines)
	}
	return cmp.Or(err, buffer.Flush(), f.Close())
}

// readLines reads what writeLines wrote. Without visit it reads only the header.
func readLines[T any](d dir, name string, header any, visit func(*T)) error {
	f, err := d.openFile(name, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer release(f)
	lines := json.NewDecoder(bufio.NewReaderSize(f, 64<<10))
	for err = lines.Decode(header); err == nil && visit != nil; {
		var line T
		if err = lines.Decode(&line); err == nil {
			visit(&line)
		} else if is(err, io.EOF) {
			return nil
		}
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", f.Name(), err)
	}
	return nil
}
