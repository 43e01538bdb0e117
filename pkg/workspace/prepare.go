package workspace

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// maxAttempts is how often a copy is begun that another pod's attempt stops.
const maxAttempts = 3

type preparation struct {
	task.Prepare
	volume  dirfd.Volume
	quotas  *quotas
	reader  dirfd.Reader
	skipped []task.Change
	texts   *texts // nil unless the task has KeepBase
}

func prepare(ctx context.Context, v dirfd.Volume, t task.Prepare) result {
	if t.CopyFrom != "" && (!relpath.IsWorkDirectory(t.Path) || !relpath.IsProject(t.CopyFrom) && !relpath.IsWorkDirectory(t.CopyFrom)) {
		return failure(faults.InvalidTask("%q cannot begin as a copy of %q", t.Path, t.CopyFrom))
	}
	p := &preparation{Prepare: t, volume: v}
	err := p.ensureDirectory(ctx)
	if err == nil && t.CopyFrom != "" {
		err = p.copyOnce(ctx)
	}
	if err == nil && t.Home != "" {
		err = p.ensureHome()
	}
	if faults.IsBlocked(err) {
		err = faults.Refuse(task.ReasonInvalidMount, "the path contains a link or a file (%v): replace it with a directory", err)
	}
	r := failure(err)
	r.Details.Changes = p.skipped
	return r
}

func (p *preparation) ensureDirectory(ctx context.Context) error {
	d, err := p.volume.Open(p.Content, p.Path)
	d.Close()
	if !faults.IsMissing(err) {
		return faults.VolumeNotWritable(err)
	}
	if p.MustExist {
		return faults.Refuse(task.ReasonMountNotFound, "there is no directory %s on the workspace volume: create it, or declare another", relpath.Quote(p.Path))
	}
	// By a manifest that has outlived its directory, the agent would seem to have removed every file.
	if err := removeManifest(ctx, p.volume, p.Content, p.Path); err != nil {
		return err
	}
	d, err = p.volume.Ensure(p.Content, p.Path)
	d.Close()
	return err
}

func (p *preparation) ensureHome() error {
	d, err := p.volume.Ensure(p.Content, p.Home)
	d.Close()
	return faults.VolumeNotWritable(err)
}

// copyOnce copies the project, unless that has been done or the directory holds other files.
func (p *preparation) copyOnce(ctx context.Context) error {
	name := path.Base(p.Path)
	manifests, err := p.volume.Ensure(p.Content, manifestfile.DirectoryOf(p.Path))
	if err != nil {
		return err
	}
	defer manifests.Close()
	if header, err := manifestfile.ReadHeader(manifests, name); err != nil || header.Project == p.CopyFrom {
		return err
	}
	d := draft{manifests: manifests, name: name}
	if d.Dir, err = manifests.Ensure(draftOf(name)); err != nil {
		return faults.VolumeNotWritable(err)
	}
	defer d.Close()
	lock, err := d.Lock(draftLock, 0)
	if err != nil {
		return err
	}
	defer dirfd.Release(lock)
	for attempts := 1; ; attempts++ {
		id := "-" + rand.Text()
		p.quotas, p.skipped = newQuotas(p.Limits), nil
		err := p.attempt(ctx, d, id)
		if err := d.settle(context.WithoutCancel(ctx), id); err != nil {
			return err
		}
		if !faults.IsMissing(err) || attempts == maxAttempts {
			return faults.Ignore(err, errNotEmpty)
		}
	}
}

var errNotEmpty = errors.New("the directory needs no copy")

// attempt copies the project, and places the copy. It fails with ENOENT if another attempt has stopped it.
func (p *preparation) attempt(ctx context.Context, d draft, id string) error {
	parent, err := p.volume.Open(p.Content, path.Dir(p.Path))
	if err != nil {
		return err
	}
	defer parent.Close()
	from, missing := p.volume.Open(p.Content, p.CopyFrom)
	defer dirfd.Close(from)
	header := manifestfile.NewHeader(p.CopyFrom, from)
	if p.KeepBase {
		header.Texts = textsFile + id
	}
	err = manifestfile.WriteLines(d.Dir, draftPartial+id, header, func(entries *json.Encoder) error {
		// This attempt can be seen by now. So of two that begin at once, at least one stops the other.
		if err := d.settleAll(ctx, id); err != nil {
			return err
		}
		if err := p.needsCopy(ctx, d, parent); err != nil {
			return err
		}
		to, err := d.Ensure(draftFiles + id)
		defer dirfd.Close(to)
		if err != nil || missing != nil {
			return cmp.Or(err, faults.Ignore(missing, unix.ENOENT)) // The first promotion creates the project.
		}
		if p.KeepBase {
			if p.texts, err = extendTexts(d.Dir, header.Texts); err != nil {
				return err
			}
			defer p.texts.close()
		}
		return p.copyTree(ctx, from, to, ".", entries)
	})
	if err != nil {
		return err
	}
	if err := d.Rename(draftPartial+id, d.Dir, draftManifest+id); err != nil {
		return err
	}
	// Without the flush, files that a power failure has emptied would be promoted as the agent's work.
	if err := d.FlushAll(); err != nil {
		return err
	}
	return d.place(id, parent)
}

// needsCopy fails with errNotEmpty if the directory has its copy or other files. Otherwise it removes the manifest of another project.
func (p *preparation) needsCopy(ctx context.Context, d draft, parent dirfd.Dir) error {
	header, err := manifestfile.ReadHeader(d.manifests, d.name)
	if err != nil || header.Project == p.CopyFrom {
		return cmp.Or(err, errNotEmpty)
	}
	work, err := parent.Open(d.name)
	if err != nil {
		return err
	}
	defer work.Close()
	if empty, err := work.All(ctx, func(string) bool { return false }); !empty {
		return cmp.Or(faults.Ignore(err, unix.EACCES), errNotEmpty)
	}
	if header.Project == "" {
		return nil
	}
	return d.manifests.Unlink(d.name)
}

// copyTree copies what is in a directory. What it has to leave out is not in the manifest, and so never counts as removed. entries is
// nil where nothing is ever promoted.
func (p *preparation) copyTree(ctx context.Context, from, to dirfd.Dir, at string, entries *json.Encoder) error {
	return from.Each(ctx, func(name string) error {
		child := path.Join(at, name)
		err := dirfd.RetryChanging(func() error {
			n, err := from.Find(name)
			if err != nil || n.Kind == dirfd.KindNone {
				return err
			}
			if err := p.quotas.addPath(child, n.State); err != nil {
				return err
			}
			return p.copyNode(ctx, n, to, child, entries)
		})
		note := skipNote(err)
		if note == "" {
			return err
		}
		if len(p.skipped) < task.MaxChanges {
			p.skipped = append(p.skipped, skippedChange(child, note))
		}
		return nil
	})
}

func (p *preparation) copyNode(ctx context.Context, n dirfd.Node, to dirfd.Dir, at string, entries *json.Encoder) (err error) {
	if !relpath.IsPlain(n.Name) {
		entries = nil
	}
	switch {
	case n.IsLeaf():
		err = p.copyLeaf(ctx, &n, to)
	case n.Kind != dirfd.KindDir:
		err = errSpecial
	case relpath.IsGit(n.Name):
		err = p.copyDirectory(ctx, n, to, at, nil)
	default:
		err = p.copyDirectory(ctx, n, to, at, entries)
	}
	if err != nil || entries == nil {
		return err
	}
	copied, err := to.Stat(n.Name)
	if err != nil {
		return err
	}
	if copied.Sum = n.Sum; relpath.IsGit(n.Name) {
		copied.Sum = gitFingerprint(ctx, to, n.Name)
	} else if copied.Text, err = p.texts.addFile(ctx, &p.reader, &n); err != nil {
		return err
	}
	return entries.Encode(manifestfile.Entry{Path: at, State: copied})
}

func (p *preparation) copyLeaf(ctx context.Context, n *dirfd.Node, to dirfd.Dir) error {
	err := p.reader.Copy(ctx, n, to, n.Name, n.PlainAccess())
	if faults.Is(err, unix.EEXIST) { // A name that is replaced while its directory is listed can be listed twice.
		return dirfd.ErrChanging
	} else if err != nil || n.Kind == dirfd.KindLink {
		return err
	}
	return faults.Ignore(to.SetModified(n.Name, n.Modified), unix.EPERM) // Build tools compare these times.
}

func (p *preparation) copyDirectory(ctx context.Context, n dirfd.Node, parent dirfd.Dir, at string, entries *json.Encoder) error {
	return n.Inside(func(from dirfd.Dir) error {
		to, err := parent.Ensure(n.Name)
		if err != nil {
			return err
		}
		defer to.Close()
		return p.copyTree(ctx, from, to, at, entries)
	})
}
