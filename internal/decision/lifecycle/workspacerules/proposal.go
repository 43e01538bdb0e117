package workspacerules

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// expiryNotice is how long before its expiry a proposal is warned of, unless that is more than half of its retention.
const expiryNotice = 72 * time.Hour

// IsPending reports whether a version is a proposal that waits for a decision.
func IsPending(version *v1alpha1.ProjectVersion) bool {
	proposal := version.Status.Proposal
	return proposal != nil && proposal.State == v1alpha1.ProposalPending && version.DeletionTimestamp == nil
}

// IsDecision reports whether a version approves or rejects a proposal.
func IsDecision(spec *v1alpha1.ProjectVersionSpec) bool { return IsOfProposal(spec) && !spec.Preview }

// IsOfProposal reports whether a version reviews or decides a proposal.
func IsOfProposal(spec *v1alpha1.ProjectVersionSpec) bool {
	return spec.Cause == v1alpha1.CauseApproval || spec.Cause == v1alpha1.CauseRejection
}

// Standing describes the state of a proposal that is not pending, for someone who wants to decide it.
func Standing(version *v1alpha1.ProjectVersion) string {
	proposal, in := version.Status.Proposal, version.Status.ProposedIn
	switch {
	case proposal == nil && in != "":
		return fmt.Sprintf("the changes of %s are in proposal %s: name that one", version.Name, in)
	case proposal == nil:
		return version.Name + " is not a proposal: kubectl sandbox review lists them"
	case proposal.State == v1alpha1.ProposalSuperseded:
		return fmt.Sprintf("proposal %s was superseded by %s: kubectl sandbox review lists those that wait",
			version.Name, proposal.ClosedBy)
	case proposal.DecidedBy != "":
		return fmt.Sprintf("proposal %s is already %s, by %s", version.Name, proposal.State, proposal.DecidedBy)
	case proposal.State == v1alpha1.ProposalExpired:
		return fmt.Sprintf("proposal %s has expired: have the agent propose its changes again", version.Name)
	}
	return fmt.Sprintf("proposal %s is being deleted", version.Name)
}

func (f Files) version(uid types.UID) *v1alpha1.ProjectVersion {
	if i := slices.IndexFunc(f.Versions, func(v *v1alpha1.ProjectVersion) bool { return v.UID == uid }); i >= 0 {
		return f.Versions[i]
	}
	return nil
}

// Refused returns how a version ends that must not begin; false if it may.
func (f Files) Refused(version *v1alpha1.ProjectVersion) (Progress, bool) {
	spec := &version.Spec
	if IsOfProposal(spec) {
		var why string
		switch proposal := f.version(spec.Of.UID); {
		case proposal == nil:
			why = fmt.Sprintf("proposal %s was deleted", spec.Of.Name)
		case IsPending(proposal):
			return Progress{}, false
		default:
			why = Standing(proposal)
		}
		return Progress{v1alpha1.PromotionRefused, v1alpha1.ReasonProposalClosed, why}, true
	}
	guard := f.Projects.RulesFor(spec.Project).Guard
	if guard == nil || spec.Directory != "" || spec.Preview || spec.Approved {
		return Progress{}, false
	}
	return Progress{v1alpha1.PromotionRefused, v1alpha1.ReasonApprovalRequired,
		fmt.Sprintf("SandboxProject %s now requires approval: repeat the request as someone who may approve",
			guard.Name)}, true
}

// earlier returns the UID of the latest pending proposal of the version's directory; empty if there is none.
func (f Files) earlier(spec *v1alpha1.ProjectVersionSpec) types.UID {
	var latest *v1alpha1.ProjectVersion
	for _, other := range f.Versions {
		sameWork := other.Spec.Directory == spec.Directory && other.Spec.Project == spec.Project
		if IsPending(other) && sameWork && (latest == nil || other.Status.EndedAt.After(latest.Status.EndedAt.Time)) {
			latest = other
		}
	}
	if latest == nil {
		return ""
	}
	return latest.UID
}

// noteProposal records in which proposal the version's changes are, if they are in one.
func (f Files) noteProposal(version *v1alpha1.ProjectVersion, answer task.Answer) {
	if answer.ProposedIn == "" {
		return
	}
	if types.UID(answer.ProposedIn) != version.UID {
		version.Status.ProposedIn = version.Name // if the earlier one was deleted meanwhile, to discard these changes
		if earlier := f.version(types.UID(answer.ProposedIn)); earlier != nil {
			version.Status.ProposedIn = earlier.Name
		}
		return
	}
	proposal := &v1alpha1.ProposalStatus{
		State: v1alpha1.ProposalPending, Series: version.Name,
		ExpiresAt: metav1.NewTime(f.Now.Add(f.Projects.RulesFor(version.Spec.Project).retention())),
	}
	if earlier := f.version(types.UID(answer.Supersedes)); earlier != nil {
		proposal.Series = earlier.Status.Proposal.Series
	}
	version.Status.ProposedIn = version.Name
	version.Status.Proposal = proposal
}

// Closes returns the proposal that a version which has just ended decides or supersedes, before and after that. Both
// are nil if there is none.
func (f Files) Closes(ended *v1alpha1.ProjectVersion, answer task.Answer) (before, after *v1alpha1.ProjectVersion) {
	decides := IsDecision(&ended.Spec)
	before = f.version(types.UID(answer.Supersedes))
	if decides {
		before = f.version(ended.Spec.Of.UID)
	}
	if before == nil || ended.Status.Phase != v1alpha1.PromotionCompleted {
		return nil, nil
	}
	// A decision that has completed counts even if the proposal was closed meanwhile, because it has changed the
	// project.
	if was := before.Status.Proposal; was.ClosedBy == ended.Name || !decides && was.State != v1alpha1.ProposalPending {
		return nil, nil
	}
	after = before.DeepCopy()
	proposal := after.Status.Proposal
	proposal.ClosedAt = &metav1.Time{Time: f.Now}
	proposal.ClosedBy = ended.Name
	switch {
	case !decides:
		proposal.State = v1alpha1.ProposalSuperseded
		return before, after
	case ended.Spec.Cause == v1alpha1.CauseRejection:
		proposal.State = v1alpha1.ProposalRejected
	case answer.LeftOut > 0:
		proposal.State = v1alpha1.ProposalPartlyApproved
	default:
		proposal.State = v1alpha1.ProposalApproved
	}
	proposal.DecidedBy = ended.Spec.Caller
	proposal.Reason = ended.Spec.Reason
	for _, change := range ended.Status.Changes {
		if change.Note == task.NoteLeftOut {
			proposal.LeftOut = append(proposal.LeftOut, change.Path)
		}
	}
	return before, after
}

// IsExpiring reports whether a version is a pending proposal whose expiry has been announced.
func IsExpiring(version *v1alpha1.ProjectVersion) bool {
	return IsPending(version) && version.Status.Proposal.WarnedAt != nil
}

// Aged returns a pending proposal with the warning or the expiry that is due; nil if neither is. The full notice always
// passes between the two, also after an outage.
func (f Files) Aged(version *v1alpha1.ProjectVersion) *v1alpha1.ProjectVersion {
	if !IsPending(version) {
		return nil
	}
	expiresAt := version.Status.Proposal.ExpiresAt.Time
	notice := min(expiryNotice, expiresAt.Sub(version.Status.EndedAt.Time)/2)
	switch warned := IsExpiring(version); {
	case !warned && !f.Now.Before(expiresAt.Add(-notice)):
		aged := version.DeepCopy()
		aged.Status.Proposal.WarnedAt = &metav1.Time{Time: f.Now}
		aged.Status.Proposal.ExpiresAt = metav1.NewTime(f.Now.Add(notice))
		return aged
	case warned && !f.Now.Before(expiresAt) && !f.isInUse(version):
		aged := version.DeepCopy()
		aged.Status.Proposal.State = v1alpha1.ProposalExpired
		aged.Status.Proposal.ClosedAt = &metav1.Time{Time: f.Now}
		return aged
	}
	return nil
}

// isInUse reports whether a version that has not ended decides a proposal, or may rely on it to hold the same changes.
func (f Files) isInUse(proposal *v1alpha1.ProjectVersion) bool {
	return slices.ContainsFunc(f.Versions, func(v *v1alpha1.ProjectVersion) bool {
		decides := v.Spec.Of != nil && v.Spec.Of.UID == proposal.UID
		return !v.Status.Phase.Ended() && (decides || v.Spec.Directory == proposal.Spec.Directory)
	})
}

// Outcome returns the version that says what has become of the changes of the named one: the latest proposal of its
// series, or else the version itself. It returns nil if there is neither.
func Outcome(name string, versions []v1alpha1.ProjectVersion) *v1alpha1.ProjectVersion {
	named := func(name string) *v1alpha1.ProjectVersion {
		if i := slices.IndexFunc(versions, func(v v1alpha1.ProjectVersion) bool { return v.Name == name }); i >= 0 {
			return &versions[i]
		}
		return nil
	}
	found, series := named(name), name
	if found != nil && found.Status.ProposedIn != "" {
		series = found.Status.ProposedIn
		found = named(series)
	}
	if found != nil && found.Status.Proposal != nil {
		series = found.Status.Proposal.Series
	}
	for i := range versions {
		v := &versions[i]
		if v.Status.Proposal == nil || v.Status.Proposal.Series != series {
			continue
		}
		if found == nil || v.Status.EndedAt.After(found.Status.EndedAt.Time) {
			found = v
		}
	}
	if found != nil && found.Status.Proposal != nil {
		// A proposal is closed just before the version that closes it ends, which may turn out to be its successor.
		if closing := named(found.Status.Proposal.ClosedBy); closing != nil && closing.Spec.Directory != "" &&
			!closing.Status.Phase.Ended() {
			return closing
		}
	}
	return found
}
