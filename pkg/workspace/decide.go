package workspace

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"path"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

var (
	errProposalGone = faults.Refuse(task.ReasonFilesGone,
		"the proposal's files are no longer on the workspace volume: reject it, or restore them from a backup")
	errReviewOutdated = faults.Refuse(task.ReasonPlanChanged,
		"the result is not the one that was reviewed, so nothing was changed: review the proposal again")
	errLeftOut = errors.New(task.NoteLeftOut)
)

// openProposal makes a proposal the source, and its manifest the base.
func (p *planner) openProposal() (err error) {
	if p.proposal, err = p.readProposal(p.Proposal, p.base); err != nil {
		return err
	}
	if p.source, err = p.volume.Open(p.Content, p.sourcePath()); faults.IsAbsent(err) {
		return errProposalGone
	} else if err != nil {
		return err
	}
	p.texts = p.openTexts(homeOf(p.Proposal), textsFile)
	if len(p.Paths) == 0 && len(p.Exclude) == 0 {
		return nil
	}
	return p.selectChanges()
}

// selectChanges applies Paths and Exclude. It is strict, because what it does not select is declined for good.
func (p *planner) selectChanges() error {
	used := map[string]bool{}
	for _, at := range p.Paths {
		used[at] = false
	}
	p.selected = map[string]bool{}
	anyFile := false
	for at := range p.base.Proposed {
		named := len(p.Paths) == 0
		for above := range relpath.Upwards(at) {
			if _, given := used[above]; given && (above == at || !p.base.ChangesFile(above)) {
				used[above] = true
				named = true
			}
		}
		if named && !relpath.IsExcluded(at, p.Exclude) {
			addWithParents(p.selected, at)
			anyFile = anyFile || p.base.ChangesFile(at)
		} else if p.base.ChangesFile(at) {
			p.skipped[at] = errLeftOut
		}
	}
	for _, at := range p.Paths {
		if !used[at] {
			return faults.Refuse(task.ReasonInvalidPaths, "the proposal does not change %s: name paths that its review lists",
				relpath.Quote(at))
		}
	}
	changed := slices.Collect(maps.Keys(p.base.Proposed))
	for _, pattern := range p.Exclude {
		if !slices.ContainsFunc(changed, func(at string) bool { return relpath.IsExcluded(at, []string{pattern}) }) {
			return faults.Refuse(task.ReasonInvalidPaths,
				"the proposal does not change %s: exclude paths that its review lists", relpath.Quote(pattern))
		}
	}
	for _, at := range slices.Sorted(maps.Keys(p.skipped)) {
		if p.selected[at] {
			return faults.Refuse(task.ReasonInvalidPaths,
				"the changes below %s depend on the change to that path: name it too", relpath.Quote(at))
		}
	}
	if !anyFile {
		return faults.Refuse(task.ReasonInvalidPaths, "none of the proposal's files is selected: reject it instead")
	}
	return nil
}

func addWithParents(set map[string]bool, at string) {
	for above := range relpath.Upwards(at) {
		set[above] = true
	}
}

// shownChange is a line in the record of a review.
type shownChange struct {
	Path string `json:"path"`
	Sum  string `json:"sum"`
}

// recordReview notes which changes a digest stands for. Without the note, an approval must have exactly that digest. So
// a failure to write it, as on a full volume, does not fail the review.
func (p *promotion) recordReview(shown *plan) {
	home, err := p.volume.Open(p.Content, homeOf(p.Proposal))
	if err != nil {
		return
	}
	defer home.Close()
	reviews, err := home.Ensure(reviewsDir)
	if err != nil {
		return
	}
	defer reviews.Close()
	_ = manifestfile.WriteLines(reviews, shown.Digest, shown.Digest, func(lines *json.Encoder) error {
		for _, s := range shown.steps {
			if err := lines.Encode(shownChange{Path: s.Path, Sum: dirfd.Checksum(s.fingerprint())}); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkExpected refuses a plan that is not the one that the caller has seen. An approval may make any part of the
// changes that its review has shown, so a change to a path that it leaves out does not stop it.
func (p *promotion) checkExpected(planned *plan) error {
	switch {
	case p.Expect == "" || p.Expect == planned.Digest:
		return nil
	case p.Proposal == "":
		return errPlanChanged
	}
	reviews, err := p.volume.Open(p.Content, path.Join(homeOf(p.Proposal), reviewsDir))
	if err != nil {
		return errReviewOutdated
	}
	defer reviews.Close()
	shown := map[string]string{}
	if err := manifestfile.ReadLines(reviews, p.Expect, new(string), func(c *shownChange) { shown[c.Path] = c.Sum }); err != nil {
		return errReviewOutdated
	}
	for _, s := range planned.steps {
		if s.action() != "" && shown[s.Path] != dirfd.Checksum(s.fingerprint()) {
			return errReviewOutdated
		}
	}
	for at, cause := range planned.skipped {
		if shown[at] != "" && !faults.Is(cause, errLeftOut) { // It would be declined although it was approved.
			return errReviewOutdated
		}
	}
	return nil
}

// planRejection returns a plan without steps. It needs neither the project nor the proposal's files.
func (p *promotion) planRejection() (*plan, *manifestfile.Manifest, error) {
	proposal := manifestfile.New()
	header, err := p.readProposal(p.Proposal, proposal)
	planned := &plan{Project: p.Project, Number: p.Number, Directory: header.Directory, BaseRevision: header.Revision}
	return planned, proposal, faults.Ignore(err, errProposalGone)
}

// decidedManifest returns the next manifest of the directory that a proposal came from. The changes that the plan makes
// become its base, and the others are recorded as declined.
func (p *promotion) decidedManifest(planned *plan, proposal *manifestfile.Manifest) (*manifestfile.Manifest, error) {
	next := manifestfile.New()
	if err := p.readManifestOf(planned.Directory, next); err != nil {
		return nil, err
	}
	for at, proposed := range proposal.Proposed {
		if !proposal.Get(at).Equals(*proposed) {
			next.Proposed[at] = proposed
			continue
		}
		accepted := *proposed
		accepted.Verified = dirfd.Unverified // The agent may have changed the file since.
		next.Set(at, accepted)
		delete(next.Proposed, at)
	}
	next.Project = p.Project
	next.Revision = rand.Text()
	next.ProjectExisted = next.ProjectExisted || planned.needsProject()
	return next, nil
}
