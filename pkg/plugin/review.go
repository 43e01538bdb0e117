package plugin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/printers"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/mounts"
)

// reviewOptions are the flags of review.
type reviewOptions struct {
	patch, wait bool
	timeout     time.Duration
}

func (p *plugin) reviewCommand() *cobra.Command {
	var o reviewOptions
	cmd := &cobra.Command{
		Use: "review [PROPOSAL | PROJECT] [PATH...]", Short: "List the proposals that wait for approval, or show one",
		Long: "List the proposals that wait for approval, or show what one would change now. " +
			"For a project, show the proposal that has waited longest.\n\n" +
			"Each path is marked A added, M changed, D removed, U changed on both sides, ! skipped, or I ignored.",
		Example: "  kubectl sandbox review\n  kubectl sandbox review shop --wait\n" +
			"  kubectl sandbox review shop --patch | git apply",
		ValidArgsFunction: p.complete(p.proposalNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return p.listProposals(cmd.Context(), o)
			}
			proposal, err := p.chooseProposal(cmd.Context(), args[0], o)
			if err != nil {
				return err
			}
			return p.review(cmd.Context(), proposal, v1alpha1.PromotionOptions{Paths: cleanPaths(args[1:])}, o)
		}),
	}
	cmd.Flags().BoolVar(&o.patch, "patch", false, "Print the changes as a patch for git apply")
	cmd.Flags().BoolVar(&o.wait, "wait", false, "If no proposal is waiting yet, wait for one")
	timeoutFlag(cmd, &o.timeout)
	return cmd
}

// cleanPaths accepts paths as a shell completes them.
func cleanPaths(paths []string) (cleaned []string) {
	for _, p := range paths {
		cleaned = append(cleaned, strings.TrimSuffix(strings.TrimPrefix(p, "./"), "/"))
	}
	return cleaned
}

// pendingProposals returns the proposals that wait, oldest first. With a directory, it returns only those that overlap
// it.
func (p *plugin) pendingProposals(ctx context.Context, directory string,
	o reviewOptions) ([]v1alpha1.ProjectVersion, error) {
	progress, began := p.newProgress(), p.clock.Now()
	defer progress.show("")
	for {
		var versions v1alpha1.ProjectVersionList
		if err := p.objects.List(ctx, &versions, client.InNamespace(p.namespace)); err != nil {
			return nil, err
		}
		pending := slices.DeleteFunc(versions.Items, func(v v1alpha1.ProjectVersion) bool {
			return !lifecycle.IsPending(&v) || directory != "" && !mounts.Overlap(directory, v.Spec.Project)
		})
		if len(pending) > 0 || !o.wait {
			slices.SortFunc(pending, func(a, b v1alpha1.ProjectVersion) int {
				return a.Status.EndedAt.Compare(b.Status.EndedAt.Time)
			})
			return pending, nil
		}
		if p.clock.Since(began) >= o.timeout {
			return nil, fmt.Errorf("no proposal was made within %s: raise --timeout, "+
				"or see kubectl get projectversions -o wide", o.timeout)
		}
		progress.show("Waiting for a proposal")
		if err := p.sleep(ctx, progressInterval); err != nil {
			return nil, err
		}
	}
}

func (p *plugin) listProposals(ctx context.Context, o reviewOptions) error {
	if o.patch {
		return errors.New("--patch prints one proposal: name it, or its project")
	}
	pending, err := p.pendingProposals(ctx, "", o)
	if err != nil {
		return err
	}
	if len(pending) == 0 {
		fmt.Fprintf(p.ErrOut, "No proposals are waiting in namespace %s.\n", p.namespace)
		return nil
	}
	table := printers.GetNewTabWriter(p.Out)
	fmt.Fprintln(table, "PROPOSAL\tPROJECT\tAGENT\tADDED\tCHANGED\tREMOVED\tCONFLICTS\tAGE\tEXPIRES IN")
	for i := range pending {
		spec, s := &pending[i].Spec, &pending[i].Status
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%d\t%d\t%d\t%s\t%s\n", pending[i].Name, printable(spec.Project),
			spec.AgentRuntime, s.Added, s.Changed, s.Removed, s.Conflicts,
			duration.HumanDuration(p.clock.Since(s.EndedAt.Time)),
			duration.HumanDuration(max(s.Proposal.ExpiresAt.Sub(p.clock.Now()), 0)))
	}
	return table.Flush()
}

// chooseProposal returns the name of the proposal that an argument stands for.
func (p *plugin) chooseProposal(ctx context.Context, name string, o reviewOptions) (string, error) {
	err := p.get(ctx, name, &v1alpha1.ProjectVersion{})
	if !apierrors.IsNotFound(err) {
		return name, err
	}
	project := &v1alpha1.SandboxProject{}
	if err := p.get(ctx, name, project); apierrors.IsNotFound(err) {
		return "", fmt.Errorf("namespace %s has no proposal or project %q: kubectl sandbox review lists the proposals",
			p.namespace, name)
	} else if err != nil {
		return "", err
	}
	pending, err := p.pendingProposals(ctx, project.Spec.Path, o)
	switch {
	case err != nil:
		return "", err
	case len(pending) == 0:
		return "", fmt.Errorf("no proposal for project %s is waiting: add --wait if its agent has only just finished",
			name)
	case len(pending) > 1:
		fmt.Fprintf(p.ErrOut, "%d proposals are waiting. This is the oldest.\n", len(pending))
	}
	return pending[0].Name, nil
}

func (p *plugin) review(ctx context.Context, proposal string, how v1alpha1.PromotionOptions, o reviewOptions) error {
	var changes diff.Diff
	wanted := sandboxclient.WithDiff(&changes)
	if o.patch {
		wanted = sandboxclient.WithPatch(&changes)
	}
	progress := p.newProgress()
	status, err := p.helper(o.timeout).Review(ctx, proposal, how, wanted, showProgress(progress))
	progress.show("")
	switch {
	case err != nil:
		return err
	case !o.patch:
		p.printDiff(&changes)
	case changes.PatchOmitted != "":
		return fmt.Errorf("there is no patch, because %s: name the paths that you need after the proposal",
			printable(changes.PatchOmitted))
	default:
		if _, err := p.Out.Write(changes.Patch); err != nil {
			return err
		}
		printIgnored(p.ErrOut, &changes)
	}
	fmt.Fprintf(p.ErrOut, "Proposal %s: %s.\n", proposal, figuresOf(&status.ProjectVersionStatus))
	if status.Conflicts > 0 && o.patch {
		fmt.Fprintln(p.ErrOut, "The patch does not include the files in conflict.")
	}
	if status.Conflicts > 0 {
		fmt.Fprintln(p.ErrOut, "When you approve, leave out the files in conflict or add --keep-both.")
	}
	if changes.Hidden() > 0 {
		fmt.Fprintln(p.ErrOut, "Only --patch includes every change. When you approve, leave out those that a plain "+
			"review does not show, or add --accept-unseen.")
	}
	selection := ""
	if len(how.Paths)+len(how.Exclude) > 0 {
		selection = ", followed by the same paths or exclusions"
	}
	fmt.Fprintf(p.ErrOut, "To approve: kubectl sandbox approve %s --expect %s -n %s%s\n", proposal,
		printable(status.Digest), p.namespace, selection)
	fmt.Fprintf(p.ErrOut, "To reject:  kubectl sandbox reject %s --reason TEXT -n %s\n", proposal, p.namespace)
	return nil
}

func (p *plugin) approveCommand() *cobra.Command {
	var (
		how          v1alpha1.PromotionOptions
		keepBoth     bool
		acceptUnseen bool
		timeout      time.Duration
	)
	cmd := &cobra.Command{
		Use:   "approve PROPOSAL --expect DIGEST [PATH...]",
		Short: "Apply a proposal, or some of its files, to the project",
		Long: "Apply a proposal to the project. If you name or exclude paths, the other changes are declined. " +
			"If the result is no longer the one that you reviewed, nothing is changed, and the new result is shown. " +
			"Changes whose content the review did not show need --accept-unseen.",
		Args: arguments(1, math.MaxInt), ValidArgsFunction: p.complete(p.proposalNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			if how.Expect == "" {
				return fmt.Errorf("--expect is missing: give it the digest that kubectl sandbox review %s prints",
					args[0])
			}
			if keepBoth {
				how.Conflicts = v1alpha1.ConflictsKeepBoth
			}
			how.Paths = cleanPaths(args[1:])
			err := p.approve(cmd.Context(), args[0], how, acceptUnseen, timeout)
			if errors.Is(err, errReviewOutdated) {
				part := v1alpha1.PromotionOptions{Paths: how.Paths, Exclude: how.Exclude}
				return errors.Join(err, p.review(cmd.Context(), args[0], part, reviewOptions{timeout: timeout}))
			}
			return err
		}),
	}
	cmd.Flags().StringVar(&how.Expect, "expect", "", "The `DIGEST` of your review")
	cmd.Flags().StringArrayVar(&how.Exclude, "exclude", nil,
		"Decline this `PATH`, or this name at any depth; may be repeated")
	cmd.Flags().StringVar(&how.Reason, "reason", "", "A note for the agent")
	cmd.Flags().BoolVar(&keepBoth, "keep-both", false, keepBothUsage)
	cmd.Flags().BoolVar(&acceptUnseen, "accept-unseen", false,
		"Also apply changes that the review did not show, such as binary files and those beyond its limits")
	timeoutFlag(cmd, &timeout)
	return cmd
}

func (p *plugin) approve(ctx context.Context, proposal string, how v1alpha1.PromotionOptions, acceptUnseen bool,
	timeout time.Duration) error {
	if !acceptUnseen {
		if err := p.checkSeen(ctx, proposal, how, timeout); err != nil {
			return err
		}
	}
	progress := p.newProgress()
	status, err := p.helper(timeout).Approve(ctx, proposal, how, showProgress(progress))
	progress.show("")
	switch {
	case status.Reason == v1alpha1.ReasonPlanChanged:
		return errReviewOutdated
	case !status.Phase.Ended():
		return err
	}
	p.printChanges(status)
	return p.printOutcome(status, false)
}

func (p *plugin) rejectCommand() *cobra.Command {
	var (
		how     v1alpha1.PromotionOptions
		timeout time.Duration
	)
	cmd := &cobra.Command{
		Use: "reject PROPOSAL --reason TEXT", Short: "Decline a proposal, and tell the agent why",
		Args: arguments(1, 1), ValidArgsFunction: p.complete(p.proposalNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			if strings.TrimSpace(how.Reason) == "" {
				return errors.New("--reason is missing: tell the agent why its changes are rejected")
			}
			progress := p.newProgress()
			_, err := p.helper(timeout).Reject(cmd.Context(), args[0], how, showProgress(progress))
			progress.show("")
			if err == nil {
				fmt.Fprintf(p.ErrOut, "Rejected proposal %s.\n", args[0])
			}
			return err
		}),
	}
	cmd.Flags().StringVar(&how.Reason, "reason", "", "Why you reject it. The agent can read this `TEXT`")
	timeoutFlag(cmd, &timeout)
	return cmd
}

func (p *plugin) proposalNames(ctx context.Context) (names []string, err error) {
	pending, err := p.pendingProposals(ctx, "", reviewOptions{})
	for i := range pending {
		names = append(names, pending[i].Name)
	}
	return names, err
}
