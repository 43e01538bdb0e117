package projects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/acquire"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/program"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// defaultRuntime is the name that init --work gives by default.
const defaultRuntime = "work"

// keepInterval is how often the time for which a run is kept begins anew.
const keepInterval = time.Minute

// notFoundCode is a shell's exit code for a command that does not exist.
const notFoundCode = 127

var errConflicted = errors.New(
	"your own versions of the files in conflict were kept: compare them with any *.conflict-* files")

type workOptions struct {
	// printer prints to stderr, because stdout is the program's.
	printer
	streams genericiooptions.IOStreams
	input   *terminal.Input
	cluster *cluster.Client
	folder  *workFolder
	// conflicted is true once a file was not written, because the user had changed it.
	conflicted bool
	// isRepeated is true if a run can only have been chosen for having the same command.
	isRepeated bool

	runtime, changes, resume string
	isNew                    bool
	keep, timeout            time.Duration
}

// NewWorkCommand returns the work command.
func NewWorkCommand(f *cli.Factory) *cobra.Command {
	o := &workOptions{printer: printer{f.Streams}, streams: f.Streams, input: terminal.NewInput(f.Streams.In)}
	o.Out = o.ErrOut
	cmd := &cobra.Command{
		Use:   "work [-- COMMAND]",
		Short: "Run a program on a copy of this folder, and approve its changes",
		Long: "Run a program, such as a coding agent, on a copy of the current folder. When it exits, review its " +
			"changes, and write those that you approve into the folder.\n\nIf the connection is lost, the program " +
			"keeps running, and the same command attaches again. Without a command, this continues any run or " +
			"proposal that waits. Prepare the namespace with kubectl sandbox init --work.",
		Example: "  kubectl sandbox work -- bash\n  kubectl sandbox work --changes approve -- make format\n" +
			"  kubectl sandbox work",
		Args: cli.Arguments(0, 0),
		RunE: f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVar(&o.runtime, "runtime", defaultRuntime, "The AgentRuntime from init --work")
	cmd.Flags().StringVar(&o.changes, "changes", changesAsk, "What to do with the changes: ask, approve, reject or "+
		"later. Without a terminal, ask means later. So does approve if the program has failed")
	cmd.Flags().DurationVar(&o.keep, "keep", 12*time.Hour, "How long the program keeps running without a connection")
	cmd.Flags().BoolVar(&o.isNew, "new", false, "Start a new run, even if another waits to be attached")
	cmd.Flags().StringVar(&o.resume, "resume", "", "Continue the run or the proposal with this `NAME`")
	cmd.MarkFlagsMutuallyExclusive("new", "resume")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *workOptions) run(cmd *cobra.Command, command []string) error {
	switch {
	case !slices.Contains([]string{changesAsk, changesApprove, changesReject, changesLater}, o.changes):
		return fmt.Errorf("--changes is %q: give ask, approve, reject or later", o.changes)
	case o.keep < 2*keepInterval:
		return fmt.Errorf("--keep is %s: give at least 2m", o.keep)
	case o.isNew && len(command) == 0, len(command) > 0 && command[0] == "":
		return errors.New("the program is missing: name it after --, as in kubectl sandbox work -- bash")
	case !utf8.ValidString(strings.Join(command, " ")):
		return errors.New("the command is not valid UTF-8: pass other bytes in a file, or on standard input")
	}
	o.isRepeated = len(command) > 0 && o.resume == ""
	err := o.work(cmd.Context(), command)
	exit, hasExited := errors.AsType[cli.ExitError](err)
	if o.conflicted && (err == nil || hasExited) {
		exit.Err = errors.Join(exit.Err, errConflicted) // a script must not take the folder for finished
		return exit
	}
	if apierrors.ReasonForError(err) == metav1.StatusReasonForbidden {
		return fmt.Errorf("%w\nThis command needs three roles, which an administrator grants with:\n"+
			"  for role in operator approver project-editor; do kubectl create rolebinding USER-$role -n %s "+
			"--clusterrole=omnia-sandboxes:$role --user=USER; done", err, o.cluster.Namespace)
	}
	return err
}

func (o *workOptions) work(ctx context.Context, command []string) (err error) {
	if o.folder, err = openWorkFolder(ctx, o.cluster, o.runtime); err != nil {
		return err
	}
	r, proposal, err := o.choose(ctx, command)
	switch {
	case err != nil:
		return err
	case proposal != "":
		return o.decide(ctx, proposal, o.changes)
	case r != nil:
	case len(command) == 0:
		fmt.Fprintln(o.ErrOut, "There is nothing to continue. To start a run, name a program after --.")
		return o.locked(ctx, o.pullApproved)
	default:
		if err := o.locked(ctx, o.pushFolder); err != nil {
			return err
		}
		if r, err = newRun(o.folder.state, command, o.hasTerminal()); err != nil {
			return err
		}
	}
	defer r.unlock()
	return o.carryOut(ctx, r)
}

// carryOut takes a run from wherever it is to its end.
func (o *workOptions) carryOut(ctx context.Context, r *run) error {
	sandbox, err := o.acquire(ctx, r)
	if err != nil {
		if !r.Started {
			o.end(ctx, r)
		}
		return err
	}
	stopKeeping := poll.Repeat(ctx, o.cluster.Clock, keepInterval, func(ctx context.Context) {
		_ = sandbox.KeepUntil(ctx, o.cluster.Clock.Now().Add(o.keep)) // the program's connection shows an outage
	})
	defer stopKeeping()
	code, err := o.attach(ctx, r, sandbox)
	if errors.Is(err, program.ErrNotStarted) {
		o.end(ctx, r)
		return cli.ExitError{Code: notFoundCode, Err: fmt.Errorf("%w\nInstall it in this folder's home, as in: "+
			"%s -- npm install --global PACKAGE\nOr repeat kubectl sandbox init --work with another --image",
			err, o.resumeCommand())}
	}
	if err != nil {
		return o.leave(r, err)
	}
	proposal, err := o.propose(ctx, sandbox)
	if _, isRefused := errors.AsType[*sandboxclient.PromotionError](err); isRefused {
		err = fmt.Errorf("%w\nWith the role edit, you can remove files from the copy: kubectl sandbox shell %s -n %s",
			err, sandbox.Name, o.cluster.Namespace)
	}
	if err != nil {
		return o.leave(r, err)
	}
	defer o.end(ctx, r) // only now, because the promotions at a sandbox's end would delay the review
	changes := o.changes
	if changes == changesApprove && (code != 0 || r.IsCutShort()) {
		changes = changesLater
		code = max(code, 1)
	}
	if proposal != "" {
		err = o.decide(ctx, proposal, changes)
	} else { // they may have been approved before this command attached
		err = o.locked(ctx, o.pullApproved)
	}
	if err == nil && code != 0 {
		return cli.ExitError{Code: code}
	}
	return err
}

// leave prints its advice itself, because no error is printed after Ctrl-C.
func (o *workOptions) leave(r *run, cause error) error {
	fmt.Fprintf(o.ErrOut, "\nTo continue run %s, or to review its changes: %s\n", r.name, o.resumeCommand())
	return cause
}

func (o *workOptions) acquire(ctx context.Context, r *run) (*sandboxclient.Sandbox, error) {
	if r.Started {
		fmt.Fprintf(o.ErrOut, "Attaching to run %s, which keeps the copy that it started with.\n", r.name)
	} else {
		fmt.Fprintf(o.ErrOut, "Starting run %s. Without a connection it keeps running for %s, "+
			"and the same command attaches again.\n", r.name, duration.HumanDuration(o.keep))
	}
	name, err := acquire.Sandbox(ctx, o.cluster, o.ErrOut, v1alpha1.SandboxAcquireSpec{
		AgentRuntime: o.runtime, SessionID: r.name, Handle: o.folder.handle, MustExist: r.Started, KeepWaiting: true,
		Settings:  &v1alpha1.SandboxSettings{Project: o.folder.project.Name},
		KeepUntil: &metav1.Time{Time: o.cluster.Clock.Now().Add(o.keep)},
	}, o.timeout)
	if err != nil {
		return nil, err
	}
	claim, err := lookup.Claim(ctx, o.cluster, name)
	if err != nil {
		return nil, err
	}
	return o.cluster.Found(claim, o.timeout), nil
}

// end releases a run's sandbox, and forgets the run.
func (o *workOptions) end(ctx context.Context, r *run) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.CleanupTimeout)
	defer cancel()
	release := &v1alpha1.SandboxRelease{
		Spec: v1alpha1.SandboxReleaseSpec{AgentRuntime: o.runtime, SessionID: r.name, Now: true},
	}
	claims := o.cluster.Actions.SandboxClaims(o.cluster.Namespace)
	if _, err := claims.Release(ctx, v1alpha1.AnyClaim, release, metav1.CreateOptions{}); err != nil {
		fmt.Fprintf(o.ErrOut, "Warning: run %s could not be ended: %v\n", r.name, err)
		return
	}
	r.remove()
}

// resumeCommand returns the command that continues what waits in this folder.
func (o *workOptions) resumeCommand() string {
	command := "kubectl sandbox work -n " + o.cluster.Namespace
	if o.runtime != defaultRuntime {
		command += " --runtime " + o.runtime
	}
	return command
}

func (o *workOptions) hasTerminal() bool { return terminal.IsInteractive(o.In, o.streams.Out) }

func (o *workOptions) canAsk() bool { return terminal.IsInteractive(o.In, o.ErrOut) }
