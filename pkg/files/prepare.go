package files

import (
	"cmp"
	"context"
	"encoding/json"
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
)

// A project is copied into a draft beside the manifests, and the finished copy takes the place of the empty directory. So prepare never
// removes a file from a directory that an agent can have seen.
const (
	draftFiles    = "files"
	draftManifest = "manifest" // created after draftFiles and discarded before it: on its own, it says that the files are in place
	draftLock     = "lock"
)

func draftOf(name string) string { return "." + name }

type preparation struct {
	task.Prepare
	volume  volume
	quotas  *quotas
	reader  reader
	skipped []task.Change
}

func prepare(ctx context.Context, v volume, t task.Prepare) result {
	if t.CopyFrom != "" && (!isWorkDirectory(t.Path) || !isProject(t.CopyFrom) && !isWorkDirectory(t.CopyFrom)) {
		return failure(invalidTask("%q cannot begin as a copy of %q", t.Path, t.CopyFrom))
	}
	p := &preparation{Prepare: t, volume: v, quotas: newQuotas(t.Limits)}
	err := p.ensureDirectory(ctx)
	if err == nil && t.CopyFrom != "" {
		err = p.copyOnce(ctx)
	}
	if isBlocked(err) {
		err = refuse(task.ReasonInvalidMount, "a link or a file is on the path (%v): replace it with a directory", err)
	}
	r := failure(err)
	r.Details.Changes = p.skipped
	return r
}

func (p *preparation) ensureDirectory(ctx context.Context) error {
	d, err := p.volume.open(p.Content, p.Path)
	d.close()
	if !isMissing(err) {
		return volumeNotWritable(err)
	}
	if p.MustExist {
		return refuse(task.ReasonMountNotFound, "there is no directory %s on the workspace volume: create it, or declare another", quote(p.Path))
	}
	// By a manifest that has outlived its directory, the agent would seem to have removed every file.
	if err := removeManifest(ctx, p.volume, p.Content, p.Path); err != nil {
		return err
	}
	d, err = p.volume.ensure(p.Content, p.Path)
	d.close()
	return err
}

// copyOnce copies the project, unless that has been done or the directory holds other files.
func (p *preparation) copyOnce(ctx context.Context) error {
	name := path.Base(p.Path)
	manifests, err := p.volume.ensure(p.Content, manifestsOf(p.Path))
	if err != nil {
		return err
	}
	defer manifests.close()
	if header, err := readManifestHeader(manifests, name); err != nil || header.Project == p.CopyFrom {
		return err
	}
	draft, err := manifests.ensure(draftOf(name))
	if err != nil {
		return volumeNotWritable(err)
	}
	defer draft.close()
	lock, err := draft.lock(draftLock, 0) // The pod that this one replaces may still be copying.
	if err != nil {
		return err
	}
	defer release(lock)
	if err := settleDraft(ctx, draft, manifests, name); err != nil {
		return err
	}
	err = p.copyIfEmpty(ctx, draft, manifests, name)
	return cmp.Or(err, settleDraft(context.WithoutCancel(ctx), draft, manifests, name))
}

// settleDraft discards a copy that has not reached its place, and installs the manifest of one that has.
func settleDraft(ctx context.Context, draft, manifests dir, name string) error {
	if unfinished, err := draft.has(draftFiles); err != nil {
		return err
	} else if !unfinished {
		return ignore(draft.rename(draftManifest, manifests, name), unix.ENOENT)
	}
	if err := draft.unlink(draftManifest); err != nil {
		return err
	}
	return draft.removeAll(ctx, draftFiles)
}

func (p *preparation) copyIfEmpty(ctx context.Context, draft, manifests dir, name string) error {
	parent, err := p.volume.open(p.Content, path.Dir(p.Path))
	if err != nil {
		return err
	}
	defer parent.close()
	d, err := parent.open(name)
	if err != nil {
		return err
	}
	defer d.close()
	if empty, err := d.all(ctx, func(string) bool { return false }); !empty {
		return ignore(err, unix.EACCES)
	}
	if err := manifests.unlink(name); err != nil {
		return err
	}
	if err := p.writeDraft(ctx, draft); err != nil {
		return err
	}
	// Without the flush, files that a power failure has emptied would be promoted as the agent's work.
	if err := draft.flushVolume(); err != nil {
		return err
	}
	if err := parent.rmdir(name); err != nil {
		return ignore(err, unix.ENOTEMPTY, unix.EEXIST) // Somebody has begun to work in it.
	}
	if err := draft.rename(draftFiles, parent, name); err != nil {
		return err
	}
	return parent.flush(".")
}

func (p *preparation) writeDraft(ctx context.Context, draft dir) error {
	to, err := draft.ensure(draftFiles)
	if err != nil {
		return err
	}
	defer to.close()
	return writeManifest(draft, draftManifest, p.CopyFrom, func(entries *json.Encoder) error {
		from, err := p.volume.open(p.Content, p.CopyFrom)
		if err != nil {
			return ignore(err, unix.ENOENT) // The first promotion creates the project.
		}
		defer from.close()
		return p.copyTree(ctx, from, to, ".", entries)
	})
}

// copyTree copies what is in a directory. What it has to leave out is not in the manifest, and so never counts as removed. entries is
// nil where nothing is ever promoted.
func (p *preparation) copyTree(ctx context.Context, from, to dir, at string, entries *json.Encoder) error {
	return from.each(ctx, func(name string) error {
		child := path.Join(at, name)
		err := retryChanging(func() error {
			n, err := from.find(name)
			if err != nil || n.Kind == kindNone {
				return err
			}
			if err := p.quotas.addPath(child, n.state); err != nil {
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

func (p *preparation) copyNode(ctx context.Context, n node, to dir, at string, entries *json.Encoder) (err error) {
	if !isPlain(n.name) {
		entries = nil
	}
	switch {
	case n.isLeaf():
		err = p.copyLeaf(ctx, &n, to)
	case n.Kind != kindDir:
		err = errSpecial
	case isGit(n.name):
		err = p.copyDirectory(ctx, n, to, at, nil)
	default:
		err = p.copyDirectory(ctx, n, to, at, entries)
	}
	if err != nil || entries == nil {
		return err
	}
	copied, err := to.stat(n.name)
	if copied.Sum = n.Sum; isGit(n.name) {
		copied.Sum = gitFingerprint(ctx, to, n.name)
	}
	return cmp.Or(err, entries.Encode(manifestEntry{at, copied}))
}

func (p *preparation) copyLeaf(ctx context.Context, n *node, to dir) error {
	err := p.reader.copy(ctx, n, to, n.name, n.plainAccess())
	if is(err, unix.EEXIST) { // A name that is replaced while its directory is listed can be listed twice.
		return errChanging
	} else if err != nil || n.Kind == kindLink {
		return err
	}
	return ignore(to.setModified(n.name, n.Modified), unix.EPERM) // Build tools compare these times.
}

func (p *preparation) copyDirectory(ctx context.Context, n node, parent dir, at string, entries *json.Encoder) error {
	return n.inside(func(from dir) error {
		to, err := parent.ensure(n.name)
		if err != nil {
			return err
		}
		defer to.close()
		return p.copyTree(ctx, from, to, at, entries)
	})
}
