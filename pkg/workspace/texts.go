package workspace

import (
	"cmp"
	"context"
	"io"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/merge"
)

const (
	textsFile = "texts"
	// notText, as a state's Text, marks content that cannot be merged.
	notText = -1
)

// texts holds the content of a manifest's text files, which a merge needs as its base. It is a single file, so that it
// costs little to write, and it only grows, so that an earlier manifest stays valid. Content is checked against its
// checksum when it is read: if it is lost, a merge becomes a conflict. A nil *texts holds nothing.
type texts struct{ file *os.File }

// textsOf returns the directory and the name of the texts of a work directory's manifest.
func textsOf(directory string, header manifestfile.Header) (folder, name string) {
	return path.Join(manifestfile.DirectoryOf(directory), draftOf(path.Base(directory))), cmp.Or(header.Texts, textsFile)
}

// openTexts returns nil if the texts cannot be read.
func (p *promotion) openTexts(folder, name string) *texts {
	d, err := p.volume.Open(p.Content, folder)
	if err != nil {
		return nil
	}
	defer d.Close()
	file, err := d.OpenFile(name, unix.O_RDONLY)
	if err != nil {
		return nil
	}
	return &texts{file}
}

func extendTexts(in dirfd.Dir, name string) (*texts, error) {
	file, err := in.OpenFile(name, unix.O_WRONLY|unix.O_CREAT)
	if err != nil {
		return nil, err
	}
	return &texts{file}, nil
}

func (t *texts) close() {
	if t != nil {
		_ = t.file.Close() // What a failed write has lost is noticed when it is read.
	}
}

// add saves content, and returns the Text of its state.
func (t *texts) add(content []byte) (int64, error) {
	if !merge.IsText(content) {
		return notText, nil
	}
	offset, err := t.file.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = t.file.Write(content)
	}
	return offset + 1, err
}

// addFile saves a file's content, unless that no longer has the node's checksum.
func (t *texts) addFile(ctx context.Context, r *dirfd.Reader, n *dirfd.Node) (int64, error) {
	if t == nil || !mayMerge(n.State) {
		return 0, nil
	}
	content, err := r.Content(ctx, n)
	if err != nil {
		return 0, faults.Ignore(err, dirfd.ErrChanging, unix.EACCES)
	}
	return t.add(content)
}

// get returns the content of a state, if it has been saved.
func (t *texts) get(s dirfd.State) ([]byte, bool) {
	if t == nil || s.Text <= 0 {
		return nil, false
	}
	content := make([]byte, s.Size)
	_, err := t.file.ReadAt(content, s.Text-1)
	return content, err == nil && dirfd.Checksum(string(content)) == s.Sum
}

// saveTexts saves the text files of a work directory's next manifest that are new in it.
func (p *promotion) saveTexts(ctx context.Context, directory string, next *manifestfile.Manifest) error {
	source, err := p.volume.Open(p.Content, p.sourcePath())
	if err != nil {
		return err
	}
	defer source.Close()
	folder, name := textsOf(directory, next.Header)
	d, err := p.volume.Ensure(p.Content, folder)
	if err != nil {
		return err
	}
	defer d.Close()
	saved, err := extendTexts(d, name)
	if err != nil {
		return err
	}
	defer saved.close()
	tree, r := &dirfd.Cursor{Root: source}, &dirfd.Reader{}
	defer tree.Close()
	for at, s := range next.States {
		if s.Kind != dirfd.KindFile || s.Text != 0 {
			continue
		}
		n, err := tree.Find(at)
		if err != nil || !n.MayEqual(*s) {
			continue
		}
		n.Sum = s.Sum
		if s.Text, err = saved.addFile(ctx, r, &n); err != nil {
			return err
		}
	}
	return nil
}
