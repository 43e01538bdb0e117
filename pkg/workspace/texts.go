package workspace

import (
	"cmp"
	"context"
	"io"
	"os"
	"path"

	"golang.org/x/sys/unix"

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
func textsOf(directory string, header manifestHeader) (folder, name string) {
	return path.Join(manifestsOf(directory), draftOf(path.Base(directory))), cmp.Or(header.Texts, textsFile)
}

// openTexts returns nil if the texts cannot be read.
func (p *promotion) openTexts(folder, name string) *texts {
	d, err := p.volume.open(p.Content, folder)
	if err != nil {
		return nil
	}
	defer d.close()
	file, err := d.openFile(name, unix.O_RDONLY)
	if err != nil {
		return nil
	}
	return &texts{file}
}

func extendTexts(in dir, name string) (*texts, error) {
	file, err := in.openFile(name, unix.O_WRONLY|unix.O_CREAT)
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
func (t *texts) addFile(ctx context.Context, r *reader, n *node) (int64, error) {
	if t == nil || !mayMerge(n.state) {
		return 0, nil
	}
	content, err := r.content(ctx, n)
	if err != nil {
		return 0, ignore(err, errChanging, unix.EACCES)
	}
	return t.add(content)
}

// get returns the content of a state, if it has been saved.
func (t *texts) get(s state) ([]byte, bool) {
	if t == nil || s.Text <= 0 {
		return nil, false
	}
	content := make([]byte, s.Size)
	_, err := t.file.ReadAt(content, s.Text-1)
	return content, err == nil && checksum(string(content)) == s.Sum
}

// saveTexts saves the text files of a work directory's next manifest that are new in it.
func (p *promotion) saveTexts(ctx context.Context, directory string, next *manifest) error {
	source, err := p.volume.open(p.Content, p.sourcePath())
	if err != nil {
		return err
	}
	defer source.close()
	folder, name := textsOf(directory, next.manifestHeader)
	d, err := p.volume.ensure(p.Content, folder)
	if err != nil {
		return err
	}
	defer d.close()
	saved, err := extendTexts(d, name)
	if err != nil {
		return err
	}
	defer saved.close()
	tree, r := &cursor{root: source}, &reader{}
	defer tree.close()
	for at, s := range next.states {
		if s.Kind != kindFile || s.Text != 0 {
			continue
		}
		n, err := tree.find(at)
		if err != nil || !n.mayEqual(*s) {
			continue
		}
		n.Sum = s.Sum
		if s.Text, err = saved.addFile(ctx, r, &n); err != nil {
			return err
		}
	}
	return nil
}
