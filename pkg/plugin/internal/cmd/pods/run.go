package pods

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/acquire"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/settings"
)

type runOptions struct {
	podAccess

	settings settings.Flags
	runtime  string
	mount    string
	keep     bool
	timeout  time.Duration
}

// NewRunCommand returns the run command.
func NewRunCommand(f *cli.Factory) *cobra.Command {
	o := &runOptions{podAccess: newPodAccess(f)}
	cmd := &cobra.Command{
		Use:   "run [SANDBOX] [-- COMMAND]",
		Short: "Get a new sandbox, run a shell or a command in it, and release it",
		Example: "  kubectl sandbox run\n  kubectl sandbox run -- echo hello\n" +
			"  kubectl sandbox run --keep -- python3 <main.py\n" +
			"  kubectl sandbox run --image registry.example.com/tasks/build:1 --memory 2Gi --no-network\n" +
			"  kubectl sandbox run --volume models:/models --gpus 1\n" +
			"  kubectl sandbox run --snapshot with-postgres",
		Args:              cli.Arguments(0, 1),
		ValidArgsFunction: f.Complete(o.sandboxNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cli.RuntimeFlag(cmd, f, &o.runtime)
	cli.TimeoutFlag(cmd, &o.timeout)
	cmd.Flags().StringVar(&o.mount, "mount", "",
		"Mount the workspace directory `ROLE[=ID]` on your own behalf, such as project=shop")
	o.settings.AddFlags(cmd.Flags())
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("snapshot", f.Complete(o.snapshotNames)))
	cmd.Flags().BoolVar(&o.keep, "keep", false,
		"Do not release the sandbox: it stays until nobody has used it for the runtime's idleTimeout")
	return cmd
}

func (o *runOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	named, command := cli.SplitAtDash(cmd, args)
	runtime, err := lookup.Runtime(ctx, o.cluster, o.runtime)
	if err != nil {
		return err
	}
	sandbox, err := lookup.SandboxName(ctx, o.cluster, runtime, named)
	if err != nil {
		return err
	}
	if err := o.mayOnPods(ctx, "create", "exec"); err != nil { // before a sandbox is started in vain
		return err
	}
	spec := v1alpha1.SandboxAcquireSpec{
		AgentRuntime: runtime,
		SessionID:    acquire.NewSessionID(),
		Handle:       sandbox + "/default",
	}
	if cmd.Flags().Changed("mount") {
		role, id, _ := strings.Cut(o.mount, "=")
		if role == "" || v1alpha1.IsConfiguredRole(role) != (id != "") {
			return errors.New("write --mount as ROLE=ID, as in project=shop, or as scratch or session without an id")
		}
		if o.settings.Snapshot != "" && role != v1alpha1.MountRoleScratch {
			return errors.New("--mount needs a workspace, and a sandbox from a snapshot has none: " +
				"give either --mount or --snapshot")
		}
		spec.Declaration = declaration(role, id)
	}
	if spec.Settings, err = o.settings.Parse(cmd.Flags()); err != nil {
		return err
	}
	// A chosen image, size or snapshot may take longer to pull, schedule or restore than a claim otherwise lasts.
	spec.KeepWaiting = spec.Settings.ToConfirm() != nil
	claim, err := acquire.Sandbox(ctx, o.cluster, o.ErrOut, spec, o.timeout)
	if err == nil {
		err = o.shell(cmd, claim, command)
	}
	if o.keep {
		if claim != "" {
			fmt.Fprintf(o.ErrOut, "The sandbox stays. To use it again: kubectl sandbox shell %s -n %s\n",
				claim, o.cluster.Namespace)
		}
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w\nThe claim is deleted. To see what a claim is waiting for, "+
			"run kubectl sandbox why before the timeout", err)
	}
	// The session is released also if the acquire was given up, because its pod may still be starting.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.CleanupTimeout)
	defer cancel()
	failed := sandboxclient.New(o.cluster.Actions, o.cluster.Namespace).ReleaseSession(ctx, runtime, spec.SessionID)
	if failed != nil && claim != "" {
		fmt.Fprintf(o.ErrOut, "Warning: claim %s stays until it is idle, because it could not be released: %v\n",
			claim, failed)
	}
	return err
}

func declaration(role, id string) *v1alpha1.Declaration {
	return &v1alpha1.Declaration{Mounts: []v1alpha1.DeclaredMount{{Role: role, ID: id}}}
}

func (o *runOptions) sandboxNames(ctx context.Context, c *cluster.Client) ([]string, error) {
	runtime, err := lookup.Runtime(ctx, c, o.runtime)
	if err != nil {
		return nil, err
	}
	return lookup.SandboxNames(ctx, c, runtime)
}

func (o *runOptions) snapshotNames(ctx context.Context, c *cluster.Client) ([]string, error) {
	return lookup.SnapshotNames(ctx, c, o.runtime)
}
