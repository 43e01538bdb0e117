package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// maxProposals is how many proposals the overview lists.
const maxProposals = 50

// decision is the form of a proposal's review, as it was last sent. It is shown again if the decision was not carried
// out.
type decision struct {
	LeftOut []string
	Reason  string
}

// LeavesOut reports whether the person has chosen to leave out a path.
func (d decision) LeavesOut(path string) bool { return slices.Contains(d.LeftOut, path) }

// waitingProposals returns the first of the pending proposals, oldest first, and how many there are.
func (c *Console) waitingProposals(ctx context.Context) (rows []versionRow, count int, problem string) {
	versions, problem := c.versions.all(ctx)
	for _, version := range slices.Backward(versions) {
		if !workspacerules.IsPending(version) {
			continue
		}
		if count++; count <= maxProposals {
			rows = append(rows, c.versionRow(ctx, version))
		}
	}
	return rows, count, problem
}

func (c *Console) proposalSubject(ctx context.Context, proposal *v1alpha1.ProjectVersion) subject {
	return subject{
		Heading: fmt.Sprintf("Proposal %s by %s", proposal.Name, proposal.Spec.AgentRuntime),
		Project: proposal.Spec.Project,
		Back:    "/", source: proposal, promote: (*sandboxclient.Client).Review,
		Approve: new(c.offer(ctx, button{Label: "Approve"}, proposal, mayApprove)),
		Reject:  new(c.offer(ctx, button{Label: "Reject"}, proposal, mayReject)),
	}
}

// decide carries out the form of a proposal's review.
func (c *Console) decide(r *http.Request, shown *review) (outcome, error) {
	if shown.Applied() {
		return outcome{path: shown.Back, notice: notice{Text: "This proposal was already decided."}}, nil
	}
	chosen := decision{LeftOut: r.PostForm["exclude"], Reason: strings.TrimSpace(r.PostFormValue("reason"))}
	shown.chosen.Store(&chosen)
	var result outcome
	var err error
	switch r.PostFormValue("do") {
	case "apply":
		result, err = c.approve(r, shown, chosen)
	case "reject":
		result, err = c.reject(r.Context(), shown, chosen)
	default:
		result, err = c.reviewAgain(r.Context(), shown)
	}
	if err != nil {
		return outcome{path: shown.Path}, err
	}
	return result, nil
}

func (c *Console) reviewAgain(ctx context.Context, shown *review) (outcome, error) {
	made, err := c.newReview(ctx, nil, shown.subject)
	if err != nil {
		return outcome{}, err
	}
	made.chosen.Store(shown.chosen.Load())
	return outcome{path: made.Path}, nil
}

func (c *Console) approve(r *http.Request, shown *review, chosen decision) (outcome, error) {
	unseen := shown.Diff.Hidden()
	how := v1alpha1.PromotionOptions{Expect: shown.Status.Digest, Reason: chosen.Reason, Conflicts: conflictsIn(r)}
	for _, file := range shown.Diff.Files {
		if !chosen.LeavesOut(file.Path) {
			continue
		}
		how.Exclude = append(how.Exclude, "/"+file.Path)
		if file.Omitted != "" {
			unseen--
		}
	}
	if unseen > 0 && r.PostFormValue("unseen") != "accept" {
		return outcome{}, errUnseen
	}
	status, err := c.call(r.Context(), (*sandboxclient.Client).Approve, shown.source, how)
	if status.Reason == v1alpha1.ReasonPlanChanged {
		result, err := c.reviewAgain(r.Context(), shown)
		result.notice = notice{Failed: true, Text: "Nothing was approved, because the project has changed. " +
			"Here is the new result."}
		return result, err
	}
	if err != nil {
		return outcome{}, explainConflicts(status, err)
	}
	shown.applied.Store(true)
	return outcome{path: shown.Back, notice: notice{Text: describeUpdate(shown.Project, status)}}, nil
}

func (c *Console) reject(ctx context.Context, shown *review, chosen decision) (outcome, error) {
	if chosen.Reason == "" {
		return outcome{}, errors.New("nothing was rejected yet: write the reason, so that the agent can do better")
	}
	how := v1alpha1.PromotionOptions{Reason: chosen.Reason}
	if _, err := c.call(ctx, (*sandboxclient.Client).Reject, shown.source, how); err != nil {
		return outcome{}, err
	}
	shown.applied.Store(true)
	return outcome{path: shown.Back, notice: notice{Text: "The proposal was rejected."}}, nil
}
