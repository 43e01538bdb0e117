package workspace

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Reasons of the Events about a proposal.
const (
	reasonProposalWaiting  = "ProposalWaiting"
	reasonProposalDecided  = "ProposalDecided"
	reasonProposalExpiring = "ProposalExpiring"
	reasonProposalExpired  = "ProposalExpired"
)

// closeProposal records on a proposal that the ended version has decided or superseded it.
func (p *pass) closeProposal(ctx context.Context, ended *v1alpha1.ProjectVersion, answer task.Answer) error {
	before, after := p.files.Closes(ended, answer)
	if before == nil {
		return nil
	}
	return p.updateProposal(ctx, before, after)
}

// ageProposals warns of the proposals that are about to expire, and lets them expire.
func (p *pass) ageProposals(ctx context.Context) error {
	for _, version := range p.files.Versions {
		if aged := p.files.Aged(version); aged != nil {
			if err := p.updateProposal(ctx, version, aged); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *pass) updateProposal(ctx context.Context, before, after *v1alpha1.ProjectVersion) error {
	if err := p.patch(ctx, before, after); err != nil {
		return err
	}
	p.announce(after)
	return nil
}

// announce records the Event for a proposal's new state.
func (p *pass) announce(version *v1alpha1.ProjectVersion) {
	proposal, status := version.Status.Proposal, &version.Status
	event := setup.Event{Regarding: setup.Ref(version), Type: corev1.EventTypeNormal, Action: setup.ActionReconcile}
	review := fmt.Sprintf("kubectl sandbox review %s -n %s", version.Name, version.Namespace)
	switch {
	case proposal.State == v1alpha1.ProposalSuperseded: // Its successor has the Event.
		return
	case proposal.State == v1alpha1.ProposalExpired:
		event.Type = corev1.EventTypeWarning
		event.Reason = reasonProposalExpired
		event.Note = fmt.Sprintf("nobody decided on the changes to %s, and they can no longer be approved",
			version.Spec.Project)
	case proposal.State != v1alpha1.ProposalPending:
		event.Reason = reasonProposalDecided
		event.Note = fmt.Sprintf("%s by %q in %s", proposal.State, proposal.DecidedBy, proposal.ClosedBy)
	case proposal.WarnedAt != nil:
		event.Type = corev1.EventTypeWarning
		event.Reason = reasonProposalExpiring
		event.Note = fmt.Sprintf("the changes to %s are dropped unless they are approved by %s: %s",
			version.Spec.Project, proposal.ExpiresAt.UTC().Format(time.RFC3339), review)
	default:
		event.Reason = reasonProposalWaiting
		event.Note = fmt.Sprintf("AgentRuntime %s proposes changes to %s (files: %d): %s", version.Spec.AgentRuntime,
			version.Spec.Project, status.Added+status.Changed+status.Removed+status.Conflicts, review)
	}
	p.Events.Record(event)
}

// proposalGroup has the labels by which the pending proposals of a namespace are counted.
type proposalGroup struct {
	project  string
	expiring bool
}

func (p *pass) countProposals() {
	counts := map[proposalGroup]int{}
	for _, project := range p.files.Projects { // Their series exist before the first proposal.
		if project.Spec.RequireApproval {
			counts[proposalGroup{project.Spec.Path, false}] = 0
			counts[proposalGroup{project.Spec.Path, true}] = 0
		}
	}
	for _, version := range p.files.Versions {
		if workspacerules.IsPending(version) {
			counts[proposalGroup{version.Spec.Project, workspacerules.IsExpiring(version)}]++
		}
	}
	p.proposals.Store(&counts)
}
