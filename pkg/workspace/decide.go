package workspace

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"path"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

var (
	errProposalGone = refuse(task.ReasonFilesGone,
		"the proposal's files are no longer on the workspace volume: reject it, or restore them from a backup")
	errReviewOutdated = refuse(task.ReasonPlanChanged,
		"the result is not the one that was reviewed, so nothing was changed: review the proposal again")
	errLeftOut = errors.New(task.NoteLeftOut)
)

// openProposal makes a proposal the source, and its manifest the base.
func (p *planner) openProposal() (err error) {
	if p.proposal, err = p.readProposal(p.Proposal, p.base); err != nil {
		return err
	}
	if p.source, err = p.volume.open(p.Content, p.sourcePath()); isAbsent(err) {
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

// changesFile reports whether a proposal adds, changes or removes a file or a link at this path.
func (m *manifest) changesFile(at string) bool {
	return m.proposed[at] != nil && (m.proposed[at].isLeaf() || m.get(at).isLeaf())
}

// selectChanges applies Paths and Exclude. It is strict, because what it does not select is declined for good.
func (p *planner) selectChanges() error {
	used := map[string]bool{}
	for _, at := range p.Paths {
		used[at] = false
	}
	p.selected = map[string]bool{}
	anyFile := false
	for at := range p.base.proposed {
		named := len(p.Paths) == 0
		for above := range upwards(at) {
			if _, given := used[above]; given && (above == at || !p.base.changesFile(above)) {
				used[above] = true
				named = true
			}
		}
		if named && !isExcluded(at, p.Exclude) {
			addWithParents(p.selected, at)
			anyFile = anyFile || p.base.changesFile(at)
		} else if p.base.changesFile(at) {
			p.skipped[at] = errLeftOut
		}
	}
	for _, at := range p.Paths {
		if !used[at] {
			return refuse(task.ReasonInvalidPaths, "the proposal does not change %s: name paths that its review lists",
				quote(at))
		}
	}
	changed := slices.Collect(maps.Keys(p.base.proposed))
	for _, pattern := range p.Exclude {
		if !slices.ContainsFunc(changed, func(at string) bool { return isExcluded(at, []string{pattern}) }) {
			return refuse(task.ReasonInvalidPaths,
				"the proposal does not change %s: exclude paths that its review lists", quote(pattern))
		}
	}
	for _, at := range slices.Sorted(maps.Keys(p.skipped)) {
		if p.selected[at] {
			return refuse(task.ReasonInvalidPaths,
				"the changes below %s depend on the change to that path: name it too", quote(at))
		}
	}
	if !anyFile {
		return refuse(task.ReasonInvalidPaths, "none of the proposal's files is selected: reject it instead")
	}
	return nil
}

func addWithParents(set map[string]bool, at string) {
	for above := range upwards(at) {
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
	home, err := p.volume.open(p.Content, homeOf(p.Proposal))
	if err != nil {
		return
	}
	defer home.close()
	reviews, err := home.ensure(reviewsDir)
	if err != nil {
		return
	}
	defer reviews.close()
	_ = writeLines(reviews, shown.Digest, shown.Digest, func(lines *json.Encoder) error {
		for _, s := range shown.steps {
			if err := lines.Encode(shownChange{Path: s.Path, Sum: checksum(s.fingerprint())}); err != nil {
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
	reviews, err := p.volume.open(p.Content, path.Join(homeOf(p.Proposal), reviewsDir))
	if err != nil {
		return errReviewOutdated
	}
	defer reviews.close()
	shown := map[string]string{}
	if err := readLines(reviews, p.Expect, new(string), func(c *shownChange) { shown[c.Path] = c.Sum }); err != nil {
		return errReviewOutdated
	}
	for _, s := range planned.steps {
		if s.action() != "" && shown[s.Path] != checksum(s.fingerprint()) {
			return errReviewOutdated
		}
	}
	for at, cause := range planned.skipped {
		if shown[at] != "" && !is(cause, errLeftOut) { // It would be declined although it was approved.
			return errReviewOutdated
		}
	}
	return nil
}

// planRejection returns a plan without steps. It needs neither the project nor the proposal's files.
func (p *promotion) planRejection() (*plan, *manifest, error) {
	proposal := newManifest()
	header, err := p.readProposal(p.Proposal, proposal)
	planned := &plan{Project: p.Project, Number: p.Number, Directory: header.Directory, BaseRevision: header.Revision}
	return planned, proposal, ignore(err, errProposalGone)
}

// decidedManifest returns the next manifest of the directory that a proposal came from. The changes that the plan makes
// become its base, and the others are recorded as declined.
func (p *promotion) decidedManifest(planned *plan, proposal *manifest) (*manifest, error) {
	next := newManifest()
	if err := p.readManifestOf(planned.Directory, next); err != nil {
		return nil, err
	}
	for at, proposed := range proposal.proposed {
		if !proposal.get(at).equals(*proposed) {
			next.proposed[at] = proposed
			continue
		}
		accepted := *proposed
		accepted.Verified = unverified // The agent may have changed the file since.
		next.set(at, accepted)
		delete(next.proposed, at)
	}
	next.Project = p.Project
	next.Revision = rand.Text()
	next.ProjectExisted = next.ProjectExisted || planned.needsProject()
	return next, nil
}
