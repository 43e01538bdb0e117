package projects

import (
	"context"
	"errors"
	"fmt"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// The values of --changes.
const (
	changesAsk     = "ask"
	changesApprove = "approve"
	changesReject  = "reject"
	changesLater   = "later"
)

// propose returns the name of the proposal with a sandbox's changes; empty if it has none.
func (o *workOptions) propose(ctx context.Context, sandbox *sandboxclient.Sandbox) (string, error) {
	progress := terminal.NewProgress(o.ErrOut)
	progress.Show("Collecting the changes")
	status, err := sandbox.Propose(ctx, v1alpha1.PromotionOptions{}, showObstacles(progress))
	progress.Show("")
	if err == nil && status.ProposedIn == "" {
		o.printChanges(status)
		fmt.Fprintf(o.ErrOut, "The program has left no changes to approve (%s).\n", figuresOf(&status.ProjectVersionStatus))
	}
	return status.ProposedIn, err
}

// decide does with a proposal what changes says.
func (o *workOptions) decide(ctx context.Context, proposal, changes string) (err error) {
	if changes == changesAsk && !o.canAsk() {
		changes = changesLater
	}
	if changes == changesAsk {
		o.input.Chunks() // so that what is typed before the question can be discarded
	}
	decided := false
	defer func() {
		if !decided {
			fmt.Fprintf(o.ErrOut, "Proposal %s waits. To decide: %s --resume %[1]s\n", proposal, o.resumeCommand())
		}
	}()
	for {
		reviewed, err := o.review(ctx, proposal)
		if err != nil {
			return err
		}
		decision := changes
		how := v1alpha1.PromotionOptions{Expect: reviewed.Digest, Conflicts: v1alpha1.ConflictsKeepBoth}
		if decision == changesAsk {
			if decision, how.Paths, err = o.ask(ctx, reviewed); err != nil {
				return err
			}
		}
		switch decision {
		case changesApprove:
			decided, err = o.approve(ctx, proposal, how)
		case changesReject:
			reason := v1alpha1.PromotionOptions{Reason: "rejected in kubectl sandbox work"}
			if _, err = o.cluster.Sandboxes(o.timeout).Reject(ctx, proposal, reason); err == nil {
				decided = true
				fmt.Fprintln(o.ErrOut, "Rejected. The folder is unchanged.")
			}
		}
		if !errors.Is(err, errReviewOutdated) {
			return err
		}
		fmt.Fprintln(o.ErrOut, "Another run has changed the same files meanwhile. This is the new result:")
	}
}

// approve approves a proposal, and writes its changes. The first may succeed although the second fails.
func (o *workOptions) approve(ctx context.Context, proposal string,
	how v1alpha1.PromotionOptions) (approved bool, err error) {
	err = o.locked(ctx, func(ctx context.Context, e exchange) error {
		e.progress.Show("Approving")
		status, err := o.cluster.Sandboxes(o.timeout).Approve(ctx, proposal, how, showObstacles(e.progress))
		if status.Reason == v1alpha1.ReasonPlanChanged {
			return errReviewOutdated
		} else if err != nil {
			return err
		}
		approved = true
		o.conflicted = o.conflicted || status.Conflicts > 0
		return o.pullApproved(ctx, e)
	})
	if approved && err != nil {
		fmt.Fprintln(o.ErrOut, "The changes are approved. To write them into the folder:", o.resumeCommand())
	}
	return approved, err
}

// review shows what a proposal would change in the folder as it is now, with the user's own edits.
func (o *workOptions) review(ctx context.Context, proposal string) (*diff.Diff, error) {
	reviewed := &diff.Diff{}
	return reviewed, o.locked(ctx, func(ctx context.Context, e exchange) error {
		if err := o.pushFolder(ctx, e); err != nil {
			return err
		}
		e.progress.Show("Comparing")
		status, err := o.cluster.Sandboxes(o.timeout).Review(ctx, proposal, v1alpha1.PromotionOptions{},
			sandboxclient.WithDiff(reviewed), showObstacles(e.progress))
		if err != nil {
			return err
		}
		e.progress.Show("")
		o.printDiff(reviewed)
		fmt.Fprintf(o.ErrOut, "Proposal %s: %s.\n", proposal, figuresOf(&status.ProjectVersionStatus))
		if status.Conflicts > 0 {
			fmt.Fprintln(o.ErrOut, "You have also changed the files marked U. An approval keeps yours, "+
				"and saves the program's next to them.")
		}
		return nil
	})
}

// ask returns the user's decision, and the paths if it is to approve only some.
func (o *workOptions) ask(ctx context.Context, reviewed *diff.Diff) (decision string, paths []string, err error) {
	question := "Write these changes into the folder?"
	if hidden := reviewed.Hidden(); hidden > 0 {
		question = fmt.Sprintf("Write these changes into the folder, including the %d that are not shown?", hidden)
	}
	answer, err := o.input.Ask(ctx, o.ErrOut, question, "yes", "no", "select", "later")
	if answer != "select" {
		return map[string]string{"yes": changesApprove, "no": changesReject}[answer], nil, err
	}
	if reviewed.Unlisted > 0 {
		fmt.Fprintln(o.ErrOut, "The changes that are not listed will be rejected.")
	}
	for _, file := range reviewed.Files {
		if file.Action == task.ActionSkipped {
			continue
		}
		answer, err := o.input.Ask(ctx, o.ErrOut, formatChange(file.Action, file.Path, file.Omitted), "yes", "no")
		if err != nil {
			return "", nil, err
		}
		if answer == "yes" {
			paths = append(paths, file.Path)
		}
	}
	if len(paths) == 0 {
		return changesReject, nil, nil
	}
	return changesApprove, paths, nil
}
