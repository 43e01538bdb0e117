package folder

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/transfer"
)

// Push is the upload of what has changed in a folder since its last exchange.
type Push struct {
	*Folder
	// Changes has an entry for each added, changed or removed path.
	Changes []transfer.Entry
	// Withdrawn has the files that this folder has pushed, and that git now ignores and does not track. They may be
	// secret, so Changes removes them from the project.
	Withdrawn []string
	// Ignored has the project's other files that git ignores and does not track. They are neither updated nor removed.
	Ignored []string
	skipped map[string]bool
}

// NewPush finds the changes.
func (f *Folder) NewPush(ctx context.Context) (*Push, error) {
	listed, err := f.list(ctx)
	if err != nil {
		return nil, err
	}
	local, err := listed.describeAll(ctx)
	if err != nil {
		return nil, err
	}
	push := &Push{Folder: f, skipped: map[string]bool{}}
	ignored, err := listed.ignoredInProject(ctx)
	if err != nil {
		return nil, err
	}
	for _, at := range ignored {
		if f.pulled[at] {
			push.Ignored = append(push.Ignored, at)
		} else {
			push.Withdrawn = append(push.Withdrawn, at)
		}
	}
	for _, at := range union(local, f.base) {
		_, ignored := slices.BinarySearch(push.Ignored, at)
		if file := local[at]; file != f.base[at] && !ignored {
			push.Changes = append(push.Changes,
				transfer.Entry{Path: at, File: file, Base: f.base[at], HasContent: file.Sum != ""})
		}
	}
	return push, f.prepareState() // A folder that cannot record the push must not begin it.
}

// RemoveIgnored has the push remove the project's copies of the Ignored files too.
func (p *Push) RemoveIgnored() {
	for _, at := range p.Ignored {
		p.Changes = append(p.Changes, transfer.Entry{Path: at, Base: p.base[at]})
	}
	p.Ignored = nil
}

func union(a, b map[string]transfer.File) []string {
	paths := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(paths)
	return slices.Compact(paths)
}

// Send writes the changes.
func (p *Push) Send(to io.Writer) error {
	stream := transfer.NewWriter(to)
	for _, entry := range p.Changes {
		if err := stream.Begin(entry); err != nil {
			return err
		}
		if entry.HasContent {
			if sent, err := p.copyTo(stream, entry.Path, entry.File.Size); err != nil {
				return err
			} else if sent != entry.File.Size {
				return fmt.Errorf("%q changed while it was sent: try again", entry.Path)
			}
		}
		p.count(entry.File.Size)
	}
	return stream.End()
}

// Receive reads which paths the project does not take.
func (p *Push) Receive(from io.Reader) error {
	return transfer.Read(from, func(entry transfer.Entry, _ io.Reader) error {
		p.skipped[entry.Path] = true
		return nil
	})
}

// Record notes that the project has the changes. Call it once the push has completed.
func (p *Push) Record() error {
	for _, entry := range p.Changes {
		if !isBelow(entry.Path, p.skipped) {
			p.setBase(entry.Path, entry.File)
			delete(p.pulled, entry.Path)
		}
	}
	return p.saveState()
}
