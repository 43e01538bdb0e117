// Package manifestfile stores what each path of a directory held when it was copied in or last promoted.
package manifestfile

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
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
)

// Manifest is the base of a comparison between three sides: what each path of a directory held when it was copied in or last promoted.
// Where the directory differs from it, the agent has made a change. Where the project differs from it too, that is a conflict.
//
// A conflict that was kept beside, and a change that was undone, stay in the manifest as the agent had them. So they are not promoted
// again, and the agent's next edit of that file is a conflict, unless somebody has taken the agent's version into the project.
type Manifest struct {
	Header
	States map[string]*dirfd.State
	// Proposed has the other side of a path. In a proposal, it is the new state. In a work directory, it is a change
	// that a reviewer has declined, which is left out for as long as the directory has exactly that state.
	Proposed map[string]*dirfd.State
}

func New() *Manifest {
	return &Manifest{States: map[string]*dirfd.State{}, Proposed: map[string]*dirfd.State{}}
}

// Header is the first line of a manifest. Each further line is a manifestEntry.
type Header struct {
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

type Entry struct {
	Path string `json:"path"`
	dirfd.State
	Proposed *dirfd.State `json:"proposed,omitempty"`
}

// DirectoryOf returns the directory in which the manifest of a work directory lies, under the same name.
func DirectoryOf(directory string) string { return path.Dir(task.ManifestOf(directory)) }

// ReadHeader returns the zero header if there is no manifest.
func ReadHeader(d dirfd.Dir, name string) (header Header, err error) {
	err = ReadLines[Entry](d, name, &header, nil)
	return header, faults.Ignore(err, unix.ENOENT)
}

// Read loads a manifest. One that is missing, or of another project, leaves the base empty: then nothing counts as removed.
func (m *Manifest) Read(d dirfd.Dir, name, project string) error {
	file, err := d.Stat(name)
	if err != nil || file.Kind == dirfd.KindNone {
		return err
	}
	return ReadLines(d, name, &m.Header, func(e *Entry) {
		if m.Project != project {
			return
		}
		if e.Kind != dirfd.KindNone {
			// No agent can reach a new copy before its manifest is complete.
			e.Verified = cmp.Or(e.Verified, file.Modified)
			m.States[e.Path] = &e.State
		}
		if e.Proposed != nil {
			m.Proposed[e.Path] = e.Proposed
		}
	})
}

func (m *Manifest) Get(p string) dirfd.State {
	if s := m.States[p]; s != nil {
		return *s
	}
	return dirfd.State{}
}

func (m *Manifest) Set(p string, s dirfd.State) {
	if old := m.Get(p); s.Equals(old) {
		s.Text = old.Text
	}
	if s.Kind == dirfd.KindNone {
		delete(m.States, p)
	} else {
		m.States[p] = &s
	}
}

func (m *Manifest) Encode(lines *json.Encoder) error {
	for p, s := range m.States {
		if err := lines.Encode(Entry{p, *s, m.Proposed[p]}); err != nil {
			return err
		}
	}
	for p, proposed := range m.Proposed {
		if m.States[p] != nil {
			continue
		}
		if err := lines.Encode(Entry{Path: p, Proposed: proposed}); err != nil {
			return err
		}
	}
	return nil
}

// NewHeader returns the header of a manifest that is written now. directory is the project's, or noDir.
func NewHeader(project string, directory dirfd.Dir) Header {
	self, err := directory.Self()
	return Header{Project: project, Revision: rand.Text(), ProjectExisted: err == nil, ProjectInode: self.Inode}
}

// WriteLines writes a file of JSON lines: a header, and what rest encodes, if there is one.
func WriteLines(d dirfd.Dir, name string, header any, rest func(*json.Encoder) error) error {
	f, err := d.OpenFile(name, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC)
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

// ReadLines reads what writeLines wrote. Without visit it reads only the header.
func ReadLines[T any](d dirfd.Dir, name string, header any, visit func(*T)) error {
	f, err := d.OpenFile(name, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer dirfd.Release(f)
	lines := json.NewDecoder(bufio.NewReaderSize(f, 64<<10))
	for err = lines.Decode(header); err == nil && visit != nil; {
		var line T
		if err = lines.Decode(&line); err == nil {
			visit(&line)
		} else if faults.Is(err, io.EOF) {
			return nil
		}
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", f.Name(), err)
	}
	return nil
}

// ChangesFile reports whether a proposal adds, changes or removes a file or a link at this path.
func (m *Manifest) ChangesFile(at string) bool {
	return m.Proposed[at] != nil && (m.Proposed[at].IsLeaf() || m.Get(at).IsLeaf())
}
