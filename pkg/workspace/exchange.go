package workspace

import (
	"cmp"
	"context"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/transfer"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// Peer waits for the connection of a push or a pull. It accepts only the holder of the key with this fingerprint.
type Peer func(ctx context.Context, fingerprint string) (io.ReadWriteCloser, error)

func (p *promotion) connect(ctx context.Context) (io.ReadWriteCloser, error) {
	conn, err := p.peer(ctx, p.DiffFor)
	if err != nil && ctx.Err() == nil {
		return nil, faults.Refuse(task.ReasonAbandoned, "the client did not connect (%v), and nothing was changed: try again",
			err)
	}
	return conn, err
}

// transferFailed explains an error of the connection. The volume's own errors, and the limits, have better
// explanations.
func transferFailed(err error) error {
	if err == nil || faults.IsOfVolume(err) {
		return err
	}
	return faults.Refuse(task.ReasonAbandoned, "the transfer failed (%v), and nothing was changed: try again", err)
}

// stagePush stores the client's changes as a proposal, and plans its approval. It then tells the client which paths are
// skipped, so that a later pull does not take them for removed.
func (p *promotion) stagePush(ctx context.Context, staged dirfd.Dir, began int64) (*plan, *manifestfile.Manifest, error) {
	conn, err := p.connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = conn.Close() }()
	if err := p.receive(conn); err != nil {
		return nil, nil, transferFailed(err)
	}
	planned, base, err := p.makePlan(ctx, staged, began)
	if err != nil {
		return nil, nil, err
	}
	answer := transfer.NewWriter(conn)
	return planned, base, transferFailed(cmp.Or(sendSkipped(answer, planned.skipped), answer.End()))
}

func (p *promotion) receive(from io.Reader) error {
	root, err := p.home.Ensure(filesDir)
	if err != nil {
		return err
	}
	defer root.Close()
	tree, base, quotas := &dirfd.Cursor{Root: root}, manifestfile.New(), newQuotas(p.Limits)
	defer tree.Close()
	err = transfer.Read(from, func(e transfer.Entry, content io.Reader) error {
		if !fs.ValidPath(e.Path) || e.Path == "." || e.File.Size < 0 {
			return faults.Refuse(task.ReasonInvalidPaths, "%s cannot be a file of a project: rename it", relpath.Quote(e.Path))
		}
		sent := stateFrom(e.File)
		if err := quotas.addPath(e.Path, sent); err != nil {
			return err
		}
		if known := stateFrom(e.Base); known.Kind != dirfd.KindNone {
			base.Set(e.Path, known)
			for above := range relpath.Upwards(path.Dir(e.Path)) { // They go if they are left empty.
				base.Set(above, dirfd.State{Kind: dirfd.KindDir})
			}
		}
		if sent.Kind == dirfd.KindNone {
			return nil
		}
		parent, err := tree.Ensure(path.Dir(e.Path))
		if err != nil {
			return err
		}
		if sent.Kind == dirfd.KindLink {
			return parent.Symlink(e.File.Target, path.Base(e.Path))
		}
		return parent.Create(path.Base(e.Path), content, sent.PlainAccess())
	})
	if err != nil {
		return err
	}
	return p.writeProposal(proposalHeader{Header: manifestfile.Header{Project: p.Project}}, base)
}

func stateFrom(f transfer.File) dirfd.State {
	switch {
	case f.Target != "":
		return dirfd.State{Kind: dirfd.KindLink, Sum: dirfd.Checksum(f.Target)}
	case f.Sum == "":
		return dirfd.State{}
	case f.Executable:
		return dirfd.State{Kind: dirfd.KindFile, Mode: dirfd.DirMode, Size: f.Size, Sum: f.Sum}
	}
	return dirfd.State{Kind: dirfd.KindFile, Mode: dirfd.FileMode, Size: f.Size, Sum: f.Sum}
}

func fileOf(n dirfd.Node) transfer.File {
	if n.Kind == dirfd.KindLink {
		return transfer.File{Target: n.Target}
	}
	return transfer.File{Sum: n.Sum, Size: n.Size, Executable: n.Executable()}
}

func sendSkipped(to transfer.Writer, skipped map[string]error) error {
	for _, at := range slices.Sorted(maps.Keys(skipped)) {
		if err := to.Begin(transfer.Entry{Path: at, Skipped: skipNote(skipped[at])}); err != nil {
			return err
		}
	}
	return nil
}

// pull sends the project to the client. It skips what a promotion would skip.
func (p *promotion) pull(ctx context.Context) error {
	pl := p.newPlanner(dirfd.NoDir)
	defer pl.close()
	var err error
	if pl.source, err = p.volume.Open(p.Content, p.Project); faults.IsMissing(err) {
		return faults.Refuse(task.ReasonProjectNotFound, "there is no directory %s on the workspace volume: push it first",
			relpath.Quote(p.Project))
	} else if err != nil {
		return projectNotWritable(err)
	}
	if err := pl.walkSource(ctx); err != nil {
		return err
	}
	conn, err := p.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if err := pl.send(ctx, conn); err != nil {
		return transferFailed(err)
	}
	// The pod's network ends with this process, and a slow client may be far behind.
	if half, ok := conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, conn)
	}
	return nil
}

func (p *planner) send(ctx context.Context, conn io.ReadWriter) error {
	known := map[string]transfer.Entry{}
	err := transfer.Read(conn, func(e transfer.Entry, _ io.Reader) error {
		known[e.Path] = e
		return p.quotas.listed.add(e.Path, 1)
	})
	if err != nil {
		return err
	}
	to, tree, r := transfer.NewWriter(conn), &dirfd.Cursor{Root: p.source}, &dirfd.Reader{}
	defer tree.Close()
	for _, c := range p.candidates {
		n, err := c.find(tree)
		if err == nil {
			err = r.Sum(ctx, &n)
		}
		switch {
		case err != nil:
			err = p.skipOn(c.path, err)
		case n.IsLeaf():
			err = sendLeaf(ctx, to, r, c.path, &n, known[c.path])
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(sendSkipped(to, p.skipped), to.End())
}

// sendLeaf includes a file's content unless the client has it, or has seen it before.
func sendLeaf(ctx context.Context, to transfer.Writer, r *dirfd.Reader, at string, n *dirfd.Node, has transfer.Entry) error {
	entry := transfer.Entry{Path: at, File: fileOf(*n)}
	entry.HasContent = n.Kind == dirfd.KindFile && entry.File != has.File && entry.File != has.Base
	if err := to.Begin(entry); err != nil || !entry.HasContent {
		return err
	}
	return r.Read(ctx, n, func(chunk []byte, _ int64) error {
		_, err := to.Write(chunk)
		return err
	})
}
