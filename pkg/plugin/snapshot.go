package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/units"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/explain"
)

// snapshotCallTimeout limits a list or a deletion, which waits for nothing but the server.
const snapshotCallTimeout = 30 * time.Second

func (p *plugin) snapshotCommand() *cobra.Command {
	var spec v1alpha1.SnapshotTakeSpec
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "snapshot CLAIM|SESSION [NAME]",
		Short: "Take a snapshot of a sandbox's files, and print its ID",
		Example: "  kubectl sandbox snapshot chat-42 with-postgres --keep\n" +
			"  kubectl sandbox run --snapshot with-postgres",
		Args: arguments(1, 2), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				spec.Name = args[1]
				if spec.Name == "" {
					return errors.New("the snapshot's name is empty: give one, or leave it out")
				}
			}
			return p.snapshot(cmd.Context(), args[0], spec, timeout)
		}),
	}
	cmd.Flags().BoolVar(&spec.Keep, "keep", false, "Keep the snapshot until it is deleted. "+
		"Otherwise it expires when it has not been used for the server's --snapshot-ttl")
	timeoutFlag(cmd, &timeout)
	return cmd
}

func (p *plugin) snapshot(ctx context.Context, source string, spec v1alpha1.SnapshotTakeSpec,
	timeout time.Duration) error {
	claim, err := p.claimOrOnlyOfSession(ctx, source)
	if err != nil {
		return err
	}
	progress := p.newProgress()
	info, err := p.found(claim, timeout).Snapshot(ctx, spec, showSnapshotProgress(progress))
	progress.show("")
	if err != nil {
		return withTimeoutHint(err)
	}
	fmt.Fprintln(p.Out, info.ID)
	if info.Message != "" {
		fmt.Fprintln(p.ErrOut, "Warning:", escaped(info.Message))
	}
	lifetime := "is kept until you delete it"
	if info.ExpiresAt != nil {
		lifetime = "expires " + p.expiry(info) + " unless it is used"
	}
	sandbox, _, _ := strings.Cut(claim.Spec.Handle, "/")
	fmt.Fprintf(p.ErrOut, "The snapshot has %s, and %s. To start a sandbox from it:\n"+
		"  kubectl sandbox run %s --snapshot %s --runtime %s -n %s\n", units.FormatSize(info.Bytes), lifetime,
		cmp.Or(sandbox, "SANDBOX"), cmp.Or(info.Name, info.ID), claim.RuntimeName(), p.namespace)
	return nil
}

// found returns a claim as the client's Sandbox.
func (p *plugin) found(claim *v1alpha1.SandboxClaim, timeout time.Duration) *sandboxclient.Sandbox {
	info := &v1alpha1.SandboxInfo{ClaimName: claim.Name, ClaimUID: claim.UID, SessionID: claim.Spec.SessionID}
	return p.helper(timeout).Found(claim.RuntimeName(), info)
}

func showSnapshotProgress(progress *progress) sandboxclient.SnapshotOption {
	return sandboxclient.WithSnapshotProgress(func(info v1alpha1.SnapshotInfo) {
		text := fmt.Sprintf("Taking the snapshot: %s so far", units.FormatSize(info.Bytes))
		if info.Reason != v1alpha1.ReasonArchiving && info.Message != "" {
			text = "Taking the snapshot: " + info.Message
		}
		progress.show(text)
	})
}

func withTimeoutHint(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w\nTo wait longer, raise --timeout", err)
	}
	return err
}

func (p *plugin) expiry(info *v1alpha1.SnapshotInfo) string {
	return explain.SnapshotExpiry(info.ExpiresAt, p.clock.Now())
}

func (p *plugin) snapshotsCommand() *cobra.Command {
	var runtime string
	cmd := &cobra.Command{
		Use: "snapshots", Short: "List the snapshots that a runtime's sandboxes can start from, or delete some",
		Args: cobra.NoArgs,
		RunE: p.connected(func(cmd *cobra.Command, _ []string) error { return p.listSnapshots(cmd.Context(), runtime) }),
	}
	remove := &cobra.Command{
		Use: "delete NAME...", Short: "Delete snapshots by name or ID. Sandboxes that started from them keep working",
		Args: arguments(1, math.MaxInt), ValidArgsFunction: p.completeSnapshots(&runtime),
		RunE: p.connected(func(cmd *cobra.Command, names []string) error {
			return p.deleteSnapshots(cmd.Context(), runtime, names)
		}),
	}
	p.runtimeFlag(cmd, &runtime)
	p.runtimeFlag(remove, &runtime)
	cmd.AddCommand(remove)
	return cmd
}

func (p *plugin) snapshots(ctx context.Context, givenRuntime string) ([]v1alpha1.SnapshotInfo, error) {
	runtime, err := p.runtime(ctx, givenRuntime)
	if err != nil {
		return nil, err
	}
	return p.helper(snapshotCallTimeout).ListSnapshots(ctx, v1alpha1.SnapshotSearchSpec{AgentRuntime: runtime})
}

func (p *plugin) completeSnapshots(runtime *string) cobra.CompletionFunc {
	return p.complete(func(ctx context.Context) (names []string, err error) {
		snapshots, err := p.snapshots(ctx, *runtime)
		for _, info := range snapshots {
			names = append(names, cmp.Or(info.Name, info.ID))
		}
		return names, err
	})
}

func (p *plugin) listSnapshots(ctx context.Context, runtime string) error {
	snapshots, err := p.snapshots(ctx, runtime)
	if err != nil {
		return err
	}
	if len(snapshots) == 0 {
		fmt.Fprintf(p.ErrOut, "There are no snapshots. To take one: kubectl sandbox snapshot CLAIM NAME -n %s\n",
			p.namespace)
		return nil
	}
	table := tabwriter.NewWriter(p.Out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "NAME\tID\tSIZE\tORIGIN\tAGE\tEXPIRES")
	for _, info := range snapshots {
		age := duration.HumanDuration(max(p.clock.Since(info.CreatedAt.Time), 0))
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", cmp.Or(info.Name, "<none>"), info.ID, units.FormatSize(info.Bytes),
			cmp.Or(info.Origin.SessionID, info.Origin.ClaimName), age, p.expiry(&info))
	}
	return table.Flush()
}

func (p *plugin) deleteSnapshots(ctx context.Context, givenRuntime string, names []string) error {
	runtime, err := p.runtime(ctx, givenRuntime)
	if err != nil {
		return err
	}
	var errs []error
	for _, name := range names {
		switch deleted, err := p.helper(snapshotCallTimeout).DeleteSnapshot(ctx, runtime, name); {
		case err != nil:
			return errors.Join(append(errs, err)...)
		case deleted:
			fmt.Fprintf(p.Out, "snapshot %s is deleted\n", name)
		default:
			errs = append(errs, fmt.Errorf("AgentRuntime %s has no snapshot %q: kubectl sandbox snapshots lists them",
				runtime, name))
		}
	}
	return errors.Join(errs...)
}
