package projects

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type approveOptions struct {
	printer
	cluster *cluster.Client

	how                    v1alpha1.PromotionOptions
	keepBoth, acceptUnseen bool
	timeout                time.Duration
}

// NewApproveCommand returns the approve command.
func NewApproveCommand(f *cli.Factory) *cobra.Command {
	o := &approveOptions{printer: printer{f.Streams}}
	cmd := &cobra.Command{
		Use:   "approve PROPOSAL --expect DIGEST [PATH...]",
		Short: "Apply a proposal, or some of its files, to the project",
		Long: "Apply a proposal to the project. If you name or exclude paths, the other changes are declined. " +
			"If the result is no longer the one that you reviewed, nothing is changed, and the new result is shown. " +
			"Changes whose content the review did not show need --accept-unseen.",
		Args:              cli.Arguments(1, math.MaxInt),
		ValidArgsFunction: f.Complete(proposalNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVar(&o.how.Expect, "expect", "", "The `DIGEST` of your review")
	cmd.Flags().StringArrayVar(&o.how.Exclude, "exclude", nil,
		"Decline this `PATH`, or this name at any depth; may be repeated")
	cmd.Flags().StringVar(&o.how.Reason, "reason", "", "A note for the agent")
	cmd.Flags().BoolVar(&o.keepBoth, "keep-both", false, keepBothUsage)
	cmd.Flags().BoolVar(&o.acceptUnseen, "accept-unseen", false,
		"Also apply changes that the review did not show, such as binary files and those beyond its limits")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *approveOptions) run(cmd *cobra.Command, args []string) error {
	if o.how.Expect == "" {
		return fmt.Errorf("--expect is missing: give it the digest that kubectl sandbox review %s prints",
			args[0])
	}
	if o.keepBoth {
		o.how.Conflicts = v1alpha1.ConflictsKeepBoth
	}
	o.how.Paths = cleanPaths(args[1:])
	err := o.approve(cmd.Context(), args[0])
	if errors.Is(err, errReviewOutdated) {
		part := v1alpha1.PromotionOptions{Paths: o.how.Paths, Exclude: o.how.Exclude}
		again := &reviewOptions{printer: o.printer, cluster: o.cluster, timeout: o.timeout}
		return errors.Join(err, again.review(cmd.Context(), args[0], part))
	}
	return err
}

func (o *approveOptions) approve(ctx context.Context, proposal string) error {
	if !o.acceptUnseen {
		if err := o.checkSeen(ctx, proposal); err != nil {
			return err
		}
	}
	progress := terminal.NewProgress(o.ErrOut)
	status, err := o.cluster.Sandboxes(o.timeout).Approve(ctx, proposal, o.how, showProgress(progress))
	progress.Show("")
	switch {
	case status.Reason == v1alpha1.ReasonPlanChanged:
		return errReviewOutdated
	case !status.Phase.Ended():
		return err
	}
	o.printChanges(status)
	return o.printOutcome(status, o.cluster.Namespace, false)
}
