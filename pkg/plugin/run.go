package plugin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/rand"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/explain"
)

type runOptions struct {
	settingsFlags
	runtime string
	mount   string
	keep    bool
	timeout time.Duration
}

func (p *plugin) runCommand() *cobra.Command {
	var o runOptions
	cmd := &cobra.Command{
		Use: "run [SANDBOX] [-- COMMAND]", Short: "Get a new sandbox, run a shell or a command in it, and release it",
		Example: "  kubectl sandbox run\n  kubectl sandbox run -- echo hello\n  kubectl sandbox run --keep -- python3 <main.py\n" +
			"  kubectl sandbox run --image registry.example.com/tasks/build:1 --memory 2Gi --no-network\n" +
			"  kubectl sandbox run --snapshot with-postgres",
		Args: arguments(0, 1),
		ValidArgsFunction: p.complete(func(ctx context.Context) ([]string, error) {
			runtime, err := p.runtime(ctx, o.runtime)
			if err != nil {
				return nil, err
			}
			return p.sandboxNames(ctx, runtime)
		}),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error { return p.run(cmd, args, o) }),
	}
	p.runtimeFlag(cmd, &o.runtime)
	timeoutFlag(cmd, &o.timeout)
	cmd.Flags().StringVar(&o.mount, "mount", "", "Mount the workspace directory `ROLE[=ID]` on your own behalf, such as project=shop")
	o.addFlags(cmd.Flags())
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("snapshot", p.completeSnapshots(&o.runtime)))
	cmd.Flags().BoolVar(&o.keep, "keep", false, "Do not release the sandbox: it stays until nobody has used it for the runtime's idleTimeout")
	return cmd
}

func timeoutFlag(cmd *cobra.Command, into *time.Duration) {
	cmd.Flags().DurationVar(into, "timeout", 5*time.Minute, "How long to wait")
}

func (p *plugin) run(cmd *cobra.Command, args []string, o runOptions) error {
	ctx := cmd.Context()
	named, command := splitAtDash(cmd, args)
	runtime, err := p.runtime(ctx, o.runtime)
	if err != nil {
		return err
	}
	sandbox, err := p.sandbox(ctx, runtime, named)
	if err != nil {
		return err
	}
	if err := p.mayOnPods(ctx, "create", "exec"); err != nil { // before a sandbox is started in vain
		return err
	}
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: runtime, SessionID: newSession(), Handle: sandbox + "/default"}
	if cmd.Flags().Changed("mount") {
		role, id, _ := strings.Cut(o.mount, "=")
		if role == "" || v1alpha1.IsConfiguredRole(role) != (id != "") {
			return errors.New("write --mount as ROLE=ID, as in project=shop, or as scratch or session without an id")
		}
		if o.snapshot != "" && role != v1alpha1.MountRoleScratch {
			return errors.New("--mount needs a workspace, and a sandbox from a snapshot has none: " +
				"give either --mount or --snapshot")
		}
		spec.Declaration = declaration(role, id)
	}
	if spec.Settings, err = o.settings(cmd.Flags()); err != nil {
		return err
	}
	// A chosen image, size or snapshot may take longer to pull, schedule or restore than a claim otherwise lasts.
	spec.KeepWaiting = spec.Settings.ToConfirm() != nil
	claim, err := p.acquire(ctx, spec, o.timeout)
	if err == nil {
		err = p.shell(cmd, claim, command)
	}
	if o.keep {
		if claim != "" {
			fmt.Fprintf(p.ErrOut, "The sandbox stays. To use it again: kubectl sandbox shell %s -n %s\n", claim, p.namespace)
		}
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w\nThe claim is deleted. To see what a claim is waiting for, run kubectl sandbox why before the timeout", err)
	}
	// The session is released also if the acquire was given up, because its pod may still be starting.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if failed := sandboxclient.New(p.actions, p.namespace).ReleaseSession(ctx, runtime, spec.SessionID); failed != nil && claim != "" {
		fmt.Fprintf(p.ErrOut, "Warning: claim %s stays until it is idle, because it could not be released: %v\n", claim, failed)
	}
	return err
}

func newSession() string { return "kubectl-" + rand.String(8) }

func declaration(role, id string) *v1alpha1.Declaration {
	return &v1alpha1.Declaration{Mounts: []v1alpha1.DeclaredMount{{Role: role, ID: id}}}
}

func (p *plugin) helper(timeout time.Duration) *sandboxclient.Client {
	helper := sandboxclient.New(p.actions, p.namespace)
	helper.Deadline, helper.DialTimeout, helper.Clock = timeout, 0, p.clock // a terminal cannot dial a sandbox
	return helper
}

// acquire waits until a sandbox is Bound, shows meanwhile what it waits for, and returns the claim's name.
func (p *plugin) acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec, timeout time.Duration) (string, error) {
	progress := p.newProgress()
	var last explain.Facts
	stop := p.repeat(ctx, progressInterval, func(ctx context.Context) {
		claims, _ := p.claims(ctx, client.MatchingFields{"spec.sessionID": spec.SessionID}) // whoever may only acquire waits in silence
		for i := range claims {
			if claim := &claims[i]; claim.RuntimeName() == spec.AgentRuntime && claim.Spec.Handle == spec.Handle && claim.Status.Phase != v1alpha1.PhaseBound {
				last, _ = p.podFacts(ctx, claim)
				progress.show(explain.Progress(last))
			}
		}
	})
	sandbox, err := p.helper(timeout).Acquire(ctx, spec)
	stop()
	progress.show("")
	if last.Claim != nil && ctx.Err() != nil { // a terminal showed only the beginning of the line
		fmt.Fprintln(p.ErrOut, escaped("Gave up waiting. "+explain.Progress(last)))
	}
	if err != nil {
		return "", err
	}
	return sandbox.Name, nil
}
