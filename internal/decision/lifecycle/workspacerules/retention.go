package workspacerules

import (
	"cmp"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// previewRetention is how long a preview can be read.
	previewRetention = time.Hour
	// closedRetention is how long a decided or expired proposal stays, so that its agent can learn the outcome. A
	// project keeps at most maxClosed for that long.
	closedRetention = 168 * time.Hour
	maxClosed       = 100
)

// retentionGroup is a kind of version, of which a project keeps a certain number.
type retentionGroup int

const (
	changedNothing retentionGroup = iota
	changedFiles
	previews
	supersededProposals
	closedProposals
)

func retentionGroupOf(version *v1alpha1.ProjectVersion) retentionGroup {
	switch proposal := version.Status.Proposal; {
	case version.Spec.Preview:
		return previews
	case Undoable(version):
		return changedFiles
	case proposal == nil:
		return changedNothing
	case proposal.State == v1alpha1.ProposalSuperseded:
		return supersededProposals
	}
	return closedProposals
}

// Outdated returns the versions to delete. A project keeps this many of each retentionGroup, so its newest version
// always stays, and no number is used twice. Pending proposals always stay, and closed ones for a while.
func (f Files) Outdated(kept int) []*v1alpha1.ProjectVersion {
	type group struct {
		project string
		retentionGroup
	}
	ended := slices.DeleteFunc(slices.Clone(f.Versions), func(v *v1alpha1.ProjectVersion) bool {
		return !v.Status.Phase.Ended() || v.DeletionTimestamp != nil || IsPending(v)
	})
	// A proposal counts from its decision, however long it has waited for that.
	slices.SortFunc(ended, func(a, b *v1alpha1.ProjectVersion) int {
		return cmp.Or(closedAt(b).Compare(closedAt(a)), cmp.Compare(b.Spec.Number, a.Spec.Number), byQueuedAt(b, a))
	})
	needed, counts := f.Needed(), map[group]int{}
	var outdated []*v1alpha1.ProjectVersion
	for _, version := range ended {
		of := group{version.Spec.Project, retentionGroupOf(version)}
		counts[of]++
		stays := counts[of] <= kept
		switch of.retentionGroup {
		case previews:
			stays = stays && f.Now.Sub(version.Status.EndedAt.Time) < previewRetention
		case closedProposals:
			stays = stays || counts[of] <= maxClosed && f.Now.Sub(closedAt(version)) < closedRetention ||
				f.isNewest(version)
		default:
		}
		if !stays && !needed.Has(promotionPath(version.UID)) {
			outdated = append(outdated, version)
		}
	}
	return outdated
}

// closedAt returns the zero time for anything but a closed proposal.
func closedAt(version *v1alpha1.ProjectVersion) time.Time {
	if proposal := version.Status.Proposal; proposal != nil && proposal.ClosedAt != nil {
		return proposal.ClosedAt.Time
	}
	return time.Time{}
}

func (f Files) isNewest(version *v1alpha1.ProjectVersion) bool {
	return !slices.ContainsFunc(f.Versions, func(other *v1alpha1.ProjectVersion) bool {
		return other.Spec.Project == version.Spec.Project && other.Spec.Number > version.Spec.Number
	})
}
