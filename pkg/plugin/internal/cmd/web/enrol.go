package web

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type enrolOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client
	execute func(*exec.Cmd) error

	spec          v1alpha1.SandboxEnrolSpec
	class, listen string
	open          bool
}

// NewEnrolCommand returns the enrol command.
func NewEnrolCommand(f *cli.Factory) *cobra.Command {
	o := &enrolOptions{
		IOStreams: f.Streams,
		execute:   f.Execute,
		spec:      v1alpha1.SandboxEnrolSpec{MaxDuration: &metav1.Duration{}, WaitSeconds: ptr.To[int32](1)},
	}
	cmd := &cobra.Command{
		Use:     "enrol CONNECTION",
		Aliases: []string{"enroll"},
		Short:   "Sign in to a site in a browser in the cluster, so that sandboxes are signed in",
		Example: "  kubectl sandbox enrol forum",
		Args:    cli.Arguments(1, 1),
		RunE:    f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().DurationVar(&o.spec.MaxDuration.Duration, "max-duration", v1alpha1.DefaultEnrolmentDuration,
		"How long you have to sign in, from 1m to 20m")
	cmd.Flags().StringVar(&o.class, "class", "",
		"The browser's SandboxClass, or csbc/NAME for a ClusterSandboxClass; by default the server's")
	cmd.Flags().StringVar(&o.listen, "listen", "127.0.0.1:0", "Serve the sign-in page at this local `ADDRESS`")
	cmd.Flags().BoolVar(&o.open, "open", true, "Open the page in your browser")
	cmd.Flags().BoolVar(&o.spec.Cancel, "cancel", false, "Cancel your current enrolment instead of starting one")
	return cmd
}

// run goes on with an enrolment that the person has begun elsewhere, and replaces one that has ended.
func (o *enrolOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	o.spec.Connection = args[0]
	if o.class != "" {
		o.spec.ClassRef = classNamed(o.class)
	}
	listener, err := net.Listen("tcp", o.listen)
	if err != nil {
		return fmt.Errorf("%w: give --listen a free port, as in 127.0.0.1:7777", err)
	}
	defer func() { _ = listener.Close() }()
	status, err := o.ask(ctx, v1alpha1.AnyClaim, o.spec.Cancel)
	if err == nil && !status.Created && lifecycle.Terminal(status.Phase) {
		if _, err = o.ask(ctx, v1alpha1.AnyClaim, true); err == nil {
			status, err = o.ask(ctx, v1alpha1.AnyClaim, false)
		}
	}
	if err == nil && !o.spec.Cancel {
		err = o.follow(ctx, status, listener)
	}
	if ctx.Err() != nil { // Ctrl-C
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.CleanupTimeout)
		defer cancel()
		if _, err := o.ask(ctx, v1alpha1.AnyClaim, true); err != nil {
			fmt.Fprintf(o.ErrOut,
				"Warning: the enrolment stays until it expires, because it could not be cancelled: %v\n", err)
		}
	}
	return err
}

// classNamed reads a class as kubectl get sbclaim prints it.
func classNamed(text string) *v1alpha1.ClassReference {
	if name, clusterWide := strings.CutPrefix(text, "csbc/"); clusterWide {
		return &v1alpha1.ClassReference{Kind: v1alpha1.ClusterSandboxClassKind, Name: name}
	}
	return &v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: strings.TrimPrefix(text, "sbc/")}
}

func (o *enrolOptions) ask(ctx context.Context, name string, cancel bool) (v1alpha1.SandboxEnrolStatus, error) {
	body := &v1alpha1.SandboxEnrol{Spec: o.spec}
	body.Spec.Cancel = cancel
	answer, err := o.cluster.Actions.SandboxClaims(o.cluster.Namespace).Enrol(ctx, name, body, metav1.CreateOptions{})
	if err != nil {
		return v1alpha1.SandboxEnrolStatus{}, err
	}
	return answer.Status, nil
}

// follow serves the page while the enrolment is Bound, and says how it has ended.
func (o *enrolOptions) follow(ctx context.Context, status v1alpha1.SandboxEnrolStatus, listener net.Listener) error {
	progress, shown := terminal.NewProgress(o.ErrOut), false
	defer progress.Show("")
	for {
		switch {
		case status.Phase == v1alpha1.PhaseCompleted:
			progress.Show("")
			fmt.Fprintf(o.Out, "The session is stored. New sandboxes with Connection %s are signed in.\n",
				o.spec.Connection)
			return nil
		case status.Phase == v1alpha1.PhaseFailed:
			return fmt.Errorf("the enrolment has failed (%s): %s", status.Reason, status.Message)
		case status.Phase != v1alpha1.PhaseBound:
			progress.Show(fmt.Sprintf("Starting the browser (%s): %s", status.Reason, status.Message))
		case !shown:
			progress.Show("")
			stop, err := o.showView(status, listener)
			if shown = true; err != nil {
				return err
			}
			defer stop()
		}
		next, err := o.next(ctx, status)
		if err != nil {
			return err
		}
		status = next
	}
}

// next asks again. A server that is away for a moment must not end the page.
func (o *enrolOptions) next(ctx context.Context,
	last v1alpha1.SandboxEnrolStatus) (v1alpha1.SandboxEnrolStatus, error) {
	pause := o.cluster.Clock.After(poll.Interval)
	status, err := o.ask(ctx, last.ClaimName, false)
	switch {
	case apierrors.IsNotFound(err), err == nil && status.ClaimUID != last.ClaimUID:
		return last, errors.New("the enrolment was cancelled or deleted: enrol again")
	case err != nil && (isFinal(err) || o.cluster.Clock.Now().After(last.ExpiresAt.Add(time.Minute))):
		return last, err
	case err != nil:
		status = last
	case status.Phase != last.Phase:
		return status, nil
	}
	select {
	case <-pause:
	case <-ctx.Done():
	}
	return status, ctx.Err()
}

// isFinal says whether the server has refused a call for good.
func isFinal(err error) bool {
	status, answered := errors.AsType[*apierrors.StatusError](err)
	return answered && status.Status().Code/100 == 4 && !apierrors.IsTooManyRequests(err)
}
