package workspace

import (
	"cmp"
	"context"
	"maps"
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// What a proposal has in its own directory, besides textsFile.
const (
	filesDir     = "files"    // the changed paths, as the agent had them
	proposalFile = "proposal" // the manifest of these paths
	reviewsDir   = "reviews"  // what each review has shown, by its digest
)

// proposalHeader is the first line of a proposal's manifest. Its Revision is that of the work directory's manifest. So
// two proposals with the same Revision have the same base, and the later one contains all that is left of the earlier.
type proposalHeader struct {
	manifestfile.Header
	// Directory is empty for a push.
	Directory string `json:"directory,omitempty"`
	omissions
}

func (p *promotion) proposes() bool { return p.Propose != "" }

func homeOf(id string) string { return path.Join(task.Promotions, id) }

// readProposal loads a proposal. It fails with errProposalGone if there is none for this project.
func (p *promotion) readProposal(id string, into *manifestfile.Manifest) (header proposalHeader, err error) {
	home, err := p.volume.Open(p.Content, homeOf(id))
	if err == nil {
		defer home.Close()
		err = manifestfile.ReadLines[manifestfile.Entry](home, proposalFile, &header, nil)
	}
	if faults.IsAbsent(err) || err == nil && header.Project != p.Project {
		return proposalHeader{}, errProposalGone
	}
	if err != nil {
		return proposalHeader{}, err
	}
	return header, into.Read(home, proposalFile, p.Project)
}

// readEarlier returns the changes to files in the directory's undecided proposal; nil unless that has the given base.
// Which directories a proposal changes also depends on the project.
func (p *promotion) readEarlier(revision string) (map[string]*dirfd.State, error) {
	if p.Earlier == "" {
		return nil, nil
	}
	earlier := manifestfile.New()
	if header, err := p.readProposal(p.Earlier, earlier); err != nil || header.Revision != revision {
		return nil, faults.Ignore(err, errProposalGone)
	}
	maps.DeleteFunc(earlier.Proposed, func(at string, _ *dirfd.State) bool { return !earlier.ChangesFile(at) })
	return earlier.Proposed, nil
}

// carryUnread gives the plan the earlier proposal's version of each path that could not be read now. Otherwise
// superseding that proposal would drop these changes.
func (p *planner) carryUnread(ctx context.Context) error {
	earlier, err := p.volume.Open(p.Content, path.Join(homeOf(p.Earlier), filesDir))
	if err != nil {
		return err
	}
	defer earlier.Close()
	tree, r := &dirfd.Cursor{Root: earlier}, &dirfd.Reader{}
	defer tree.Close()
	for at, proposed := range p.earlier {
		unread := false
		for above := range relpath.Upwards(at) {
			unread = unread || faults.Is(p.skipped[above], dirfd.ErrChanging, unix.EACCES)
		}
		if !unread || p.steps[at] != nil {
			continue
		}
		s := &step{Path: at, Slot: p.slots, Before: p.base.Get(at), After: *proposed, base: p.base.Get(at)}
		p.steps[at] = s
		p.slots++
		n, err := tree.Find(at)
		if err == nil && proposed.IsLeaf() {
			err = r.Copy(ctx, &n, p.staged, s.slotName(), n.PlainAccess())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// propose stores the directory's changes, and returns what a review of them shows. They count as a proposal only once
// that result is durable, so a run that is killed is simply repeated.
func (p *promotion) propose(ctx context.Context) (result, error) {
	planned, _, err := p.stagePlan(ctx)
	if err != nil {
		return result{}, err
	}
	if current, err := p.isBaseCurrent(planned); !current {
		return result{}, cmp.Or(err, p.directoryGone())
	}
	if len(planned.fileChanges()) == 0 {
		planned.steps = nil // Empty directories alone are not worth a person's time.
		return planned.report(), p.discardStaged(ctx)
	}
	if err := p.storeProposal(ctx, planned); err != nil {
		return result{}, err
	}
	review := &promotion{volume: p.volume, home: dirfd.NoDir, Promote: task.Promote{
		Content: p.Content, Project: p.Project, Proposal: p.ID, Preview: true, Merge: p.Merge, Limits: p.Limits,
	}}
	r, err := review.preview(ctx)
	if err != nil {
		return result{}, err
	}
	if p.Expect != "" && p.Expect != r.Answer.Digest {
		return result{}, errPlanChanged
	}
	if planned.repeatsEarlier() {
		r.Answer.ProposedIn = p.Earlier
		return r, p.discardStaged(ctx)
	}
	r.Answer.ProposedIn = p.ID
	r.Answer.Supersedes = planned.Supersedes
	return r, nil
}

func (p *plan) repeatsEarlier() bool {
	return maps.EqualFunc(p.fileChanges(), p.earlier, func(a, b *dirfd.State) bool { return a.Equals(*b) })
}

// fileChanges returns the new state of each path at which the source has added, changed or removed a file or a link.
func (p *plan) fileChanges() map[string]*dirfd.State {
	changes := map[string]*dirfd.State{}
	for _, s := range p.steps {
		if s.base.IsLeaf() || s.After.IsLeaf() {
			changes[s.Path] = &s.After
		}
	}
	return changes
}

// storeProposal moves the staged files to their paths in filesDir, and writes their manifest.
func (p *promotion) storeProposal(ctx context.Context, planned *plan) error {
	proposal := manifestfile.New()
	for _, s := range planned.steps {
		proposal.Set(s.Path, s.base)
		proposal.Proposed[s.Path] = &s.After
	}
	staged, stagedErr := p.home.Open(newDir)
	root, rootErr := p.home.Ensure(filesDir)
	defer dirfd.Close(staged, root)
	if err := cmp.Or(stagedErr, rootErr); err != nil {
		return err
	}
	tree := &dirfd.Cursor{Root: root}
	defer tree.Close()
	for _, s := range planned.steps {
		if err := storeStep(s, staged, tree, proposal); err != nil {
			return err
		}
	}
	if err := p.copyTexts(planned.base, proposal); err != nil {
		return err
	}
	header := proposalHeader{Directory: p.Directory, omissions: planned.omissions, Header: manifestfile.Header{
		Project: p.Project, Revision: planned.BaseRevision, ProjectExisted: planned.ProjectExists,
	}}
	return cmp.Or(p.writeProposal(header, proposal), p.home.RemoveAll(ctx, newDir))
}

// storeStep gives the tree the step's result. The directories above it that do not change are added to both the tree
// and the manifest, so that they do not count as added or removed.
func storeStep(s *step, staged dirfd.Dir, tree *dirfd.Cursor, proposal *manifestfile.Manifest) error {
	for above := range relpath.Upwards(path.Dir(s.Path)) {
		if proposal.Proposed[above] != nil || proposal.States[above] != nil {
			continue
		}
		proposal.Set(above, dirfd.State{Kind: dirfd.KindDir})
		if _, err := tree.Ensure(above); err != nil && !faults.IsBlocked(err) { // A file may have replaced its parent.
			return err
		}
	}
	switch {
	case s.After.Kind == dirfd.KindDir:
		_, err := tree.Ensure(s.Path)
		return err
	case s.After.IsLeaf():
		parent, err := tree.Ensure(path.Dir(s.Path))
		if err != nil {
			return err
		}
		return staged.Rename(s.slotName(), parent, path.Base(s.Path))
	}
	return nil
}

// copyTexts gives a proposal the bases of its merges, which must outlive the work directory.
func (p *promotion) copyTexts(of manifestfile.Header, proposal *manifestfile.Manifest) error {
	from := p.openTexts(textsOf(p.Directory, of))
	defer from.close()
	to, err := extendTexts(p.home, textsFile)
	if err != nil {
		return err
	}
	defer to.close()
	for at, base := range proposal.States {
		content, saved := from.get(*base)
		base.Text = 0
		if saved && proposal.Proposed[at].Kind == dirfd.KindFile {
			if base.Text, err = to.add(content); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *promotion) writeProposal(header proposalHeader, proposal *manifestfile.Manifest) error {
	for _, base := range proposal.States {
		base.Verified = dirfd.Unverified // The times are those of another file.
	}
	return manifestfile.WriteLines(p.home, proposalFile, header, proposal.Encode)
}

func (p *promotion) discardProposal(ctx context.Context) error {
	return cmp.Or(p.home.Unlink(proposalFile), p.home.Unlink(textsFile),
		p.home.RemoveAll(ctx, filesDir), p.home.RemoveAll(ctx, reviewsDir))
}
