package projects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/printers"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type reviewOptions struct {
	printer
	cluster *cluster.Client

	patch, wait bool
	timeout     time.Duration
}

// NewReviewCommand returns the review command.
func NewReviewCommand(f *cli.Factory) *cobra.Command {
	o := &reviewOptions{printer: printer{f.Streams}}
	cmd := &cobra.Command{
		Use:   "review [PROPOSAL | PROJECT] [PATH...]",
		Short: "List the proposals that wait for approval, or show one",
		Long: "List the proposals that wait for approval, or show what one would change now. " +
			"For a project, show the proposal that has waited longest.\n\n" +
			"Each path is marked A added, M changed, D removed, U changed on both sides, ! skipped, or I ignored.",
		Example: "  kubectl sandbox review\n  kubectl sandbox review shop --wait\n" +
			"  kubectl sandbox review shop --patch | git apply",
		ValidArgsFunction: f.Complete(proposalNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().BoolVar(&o.patch, "patch", false, "Print the changes as a patch for git apply")
	cmd.Flags().BoolVar(&o.wait, "wait", false, "If no proposal is waiting yet, wait for one")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *reviewOptions) run(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return o.listProposals(cmd.Context())
	}
	proposal, err := o.chooseProposal(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	return o.review(cmd.Context(), proposal, v1alpha1.PromotionOptions{Paths: cleanPaths(args[1:])})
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
func pendingProposals(ctx context.Context, c *cluster.Client, directory string) ([]v1alpha1.ProjectVersion, error) {
	var versions v1alpha1.ProjectVersionList
	if err := c.Objects.List(ctx, &versions, client.InNamespace(c.Namespace)); err != nil {
		return nil, err
	}
	pending := slices.DeleteFunc(versions.Items, func(v v1alpha1.ProjectVersion) bool {
		return !workspacerules.IsPending(&v) || directory != "" && !mounts.Overlap(directory, v.Spec.Project)
	})
	slices.SortFunc(pending, func(a, b v1alpha1.ProjectVersion) int {
		return a.Status.EndedAt.Compare(b.Status.EndedAt.Time)
	})
	return pending, nil
}

// findProposals returns the pending proposals. With --wait, it waits until there is one.
func (o *reviewOptions) findProposals(ctx context.Context, directory string) ([]v1alpha1.ProjectVersion, error) {
	progress, began := terminal.NewProgress(o.ErrOut), o.cluster.Clock.Now()
	defer progress.Show("")
	for {
		pending, err := pendingProposals(ctx, o.cluster, directory)
		if err != nil || len(pending) > 0 || !o.wait {
			return pending, err
		}
		if o.cluster.Clock.Since(began) >= o.timeout {
			return nil, fmt.Errorf("no proposal was made within %s: raise --timeout, "+
				"or see kubectl get projectversions -o wide", o.timeout)
		}
		progress.Show("Waiting for a proposal")
		if err := await.Timer(ctx, o.cluster.Clock.After(poll.Interval)); err != nil {
			return nil, err
		}
	}
}

func (o *reviewOptions) listProposals(ctx context.Context) error {
	if o.patch {
		return errors.New("--patch prints one proposal: name it, or its project")
	}
	pending, err := o.findProposals(ctx, "")
	if err != nil {
		return err
	}
	if len(pending) == 0 {
		fmt.Fprintf(o.ErrOut, "No proposals are waiting in namespace %s.\n", o.cluster.Namespace)
		return nil
	}
	table := printers.GetNewTabWriter(o.Out)
	fmt.Fprintln(table, "PROPOSAL\tPROJECT\tAGENT\tADDED\tCHANGED\tREMOVED\tCONFLICTS\tAGE\tEXPIRES IN")
	for i := range pending {
		spec, s := &pending[i].Spec, &pending[i].Status
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%d\t%d\t%d\t%s\t%s\n", pending[i].Name, terminal.Printable(spec.Project),
			spec.AgentRuntime, s.Added, s.Changed, s.Removed, s.Conflicts,
			duration.HumanDuration(o.cluster.Clock.Since(s.EndedAt.Time)),
			duration.HumanDuration(max(s.Proposal.ExpiresAt.Sub(o.cluster.Clock.Now()), 0)))
	}
	return table.Flush()
}

// chooseProposal returns the name of the proposal that an argument stands for.
func (o *reviewOptions) chooseProposal(ctx context.Context, name string) (string, error) {
	err := o.cluster.Get(ctx, name, &v1alpha1.ProjectVersion{})
	if !apierrors.IsNotFound(err) {
		return name, err
	}
	project := &v1alpha1.SandboxProject{}
	if err := o.cluster.Get(ctx, name, project); apierrors.IsNotFound(err) {
		return "", fmt.Errorf("namespace %s has no proposal or project %q: kubectl sandbox review lists the proposals",
			o.cluster.Namespace, name)
	} else if err != nil {
		return "", err
	}
	pending, err := o.findProposals(ctx, project.Spec.Path)
	switch {
	case err != nil:
		return "", err
	case len(pending) == 0:
		return "", fmt.Errorf("no proposal for project %s is waiting: add --wait if its agent has only just finished",
			name)
	case len(pending) > 1:
		fmt.Fprintf(o.ErrOut, "%d proposals are waiting. This is the oldest.\n", len(pending))
	}
	return pending[0].Name, nil
}

func (o *reviewOptions) review(ctx context.Context, proposal string, how v1alpha1.PromotionOptions) error {
	var changes diff.Diff
	wanted := sandboxclient.WithDiff(&changes)
	if o.patch {
		wanted = sandboxclient.WithPatch(&changes)
	}
	progress := terminal.NewProgress(o.ErrOut)
	status, err := o.cluster.Sandboxes(o.timeout).Review(ctx, proposal, how, wanted, showProgress(progress))
	progress.Show("")
	switch {
	case err != nil:
		return err
	case !o.patch:
		o.printDiff(&changes)
	case changes.PatchOmitted != "":
		return fmt.Errorf("there is no patch, because %s: name the paths that you need after the proposal",
			terminal.Printable(changes.PatchOmitted))
	default:
		if _, err := o.Out.Write(changes.Patch); err != nil {
			return err
		}
		printIgnored(o.ErrOut, &changes)
	}
	fmt.Fprintf(o.ErrOut, "Proposal %s: %s.\n", proposal, figuresOf(&status.ProjectVersionStatus))
	if status.Conflicts > 0 && o.patch {
		fmt.Fprintln(o.ErrOut, "The patch does not include the files in conflict.")
	}
	if status.Conflicts > 0 {
		fmt.Fprintln(o.ErrOut, "When you approve, leave out the files in conflict or add --keep-both.")
	}
	if changes.Hidden() > 0 {
		fmt.Fprintln(o.ErrOut, "Only --patch includes every change. When you approve, leave out those that a plain "+
			"review does not show, or add --accept-unseen.")
	}
	selection := ""
	if len(how.Paths)+len(how.Exclude) > 0 {
		selection = ", followed by the same paths or exclusions"
	}
	fmt.Fprintf(o.ErrOut, "To approve: kubectl sandbox approve %s --expect %s -n %s%s\n", proposal,
		terminal.Printable(status.Digest), o.cluster.Namespace, selection)
	fmt.Fprintf(o.ErrOut, "To reject:  kubectl sandbox reject %s --reason TEXT -n %s\n", proposal, o.cluster.Namespace)
	return nil
}

func proposalNames(ctx context.Context, c *cluster.Client) (names []string, err error) {
	pending, err := pendingProposals(ctx, c, "")
	for i := range pending {
		names = append(names, pending[i].Name)
	}
	return names, err
}
