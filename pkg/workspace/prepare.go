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
)

// maxAttempts is how often a copy is begun that another pod's attempt stops.
const maxAttempts = 3

type preparation struct {
	task.Prepare
	volume  volume
	quotas  *quotas
	reader  reader
	skipped []task.Change
	texts   *texts // nil unless the task has KeepBase
}

func prepare(ctx context.Context, v volume, t task.Prepare) result {
	if t.CopyFrom != "" && (!isWorkDirectory(t.Path) || !isProject(t.CopyFrom) && !isWorkDirectory(t.CopyFrom)) {
		return failure(invalidTask("%q cannot begin as a copy of %q", t.Path, t.CopyFrom))
	}
	p := &preparation{Prepare: t, volume: v}
	err := p.ensureDirectory(ctx)
	if err == nil && t.CopyFrom != "" {
		err = p.copyOnce(ctx)
	}
	if err == nil && t.Home != "" {
		err = p.ensureHome()
	}
	if isBlocked(err) {
		err = refuse(task.ReasonInvalidMount, "the path contains a link or a file (%v): replace it with a directory", err)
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

func (p *preparation) ensureHome() error {
	d, err := p.volume.ensure(p.Content, p.Home)
	d.close()
	return volumeNotWritable(err)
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
	d := draft{manifests: manifests, name: name}
	if d.dir, err = manifests.ensure(draftOf(name)); err != nil {
		return volumeNotWritable(err)
	}
	defer d.close()
	lock, err := d.lock(draftLock, 0)
	if err != nil {
		return err
	}
	defer release(lock)
	for attempts := 1; ; attempts++ {
		id := "-" + rand.Text()
		p.quotas, p.skipped = newQuotas(p.Limits), nil
		err := p.attempt(ctx, d, id)
		if err := d.settle(context.WithoutCancel(ctx), id); err != nil {
			return err
		}
		if !isMissing(err) || attempts == maxAttempts {
			return ignore(err, errNotEmpty)
		}
	}
}

var errNotEmpty = errors.New("the directory needs no copy")

// attempt copies the project, and places the copy. It fails with ENOENT if another attempt has stopped it.
func (p *preparation) attempt(ctx context.Context, d draft, id string) error {
	parent, err := p.volume.open(p.Content, path.Dir(p.Path))
	if err != nil {
		return err
	}
	defer parent.close()
	from, missing := p.volume.open(p.Content, p.CopyFrom)
	defer from.close()
	header := newHeader(p.CopyFrom, from)
	if p.KeepBase {
		header.Texts = textsFile + id
	}
	err = writeLines(d.dir, draftPartial+id, header, func(entries *json.Encoder) error {
		// This attempt can be seen by now. So of two that begin at once, at least one stops the other.
		if err := d.settleAll(ctx, id); err != nil {
			return err
		}
		if err := p.needsCopy(ctx, d, parent); err != nil {
			return err
		}
		to, err := d.ensure(draftFiles + id)
		defer to.close()
		if err != nil || missing != nil {
			return cmp.Or(err, ignore(missing, unix.ENOENT)) // The first promotion creates the project.
		}
		if p.KeepBase {
			if p.texts, err = extendTexts(d.dir, header.Texts); err != nil {
				return err
			}
			defer p.texts.close()
		}
		return p.copyTree(ctx, from, to, ".", entries)
	})
	if err != nil {
		return err
	}
	if err := d.rename(draftPartial+id, d.dir, draftManifest+id); err != nil {
		return err
	}
	// Without the flush, files that a power failure has emptied would be promoted as the agent's work.
	if err := d.flushAll(); err != nil {
		return err
	}
	return d.place(id, parent)
}

// needsCopy fails with errNotEmpty if the directory has its copy or other files. Otherwise it removes the manifest of another project.
func (p *preparation) needsCopy(ctx context.Context, d draft, parent dir) error {
	header, err := readManifestHeader(d.manifests, d.name)
	if err != nil || header.Project == p.CopyFrom {
		return cmp.Or(err, errNotEmpty)
	}
	work, err := parent.open(d.name)
	if err != nil {
		return err
	}
	defer work.close()
	if empty, err := work.all(ctx, func(string) bool { return false }); !empty {
		return cmp.Or(ignore(err, unix.EACCES), errNotEmpty)
	}
	if header.Project == "" {
		return nil
	}
	return d.manifests.unlink(d.name)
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
	if err != nil {
		return err
	}
	if copied.Sum = n.Sum; isGit(n.name) {
		copied.Sum = gitFingerprint(ctx, to, n.name)
	} else if copied.Text, err = p.texts.addFile(ctx, &p.reader, &n); err != nil {
		return err
	}
	return entries.Encode(manifestEntry{Path: at, state: copied})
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
