package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/explain"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
)

const (
	// touchInterval is how often a claim is touched while a person works in its sandbox.
	touchInterval = 10 * time.Second
	// cleanupTimeout bounds what is still done after an interrupt.
	cleanupTimeout = 15 * time.Second
)

// kubectl runs a command of the person's own kubectl, with the global flags that the plugin was given.
func (p *plugin) kubectl(cmd *cobra.Command, in io.Reader, verb string, args ...string) error {
	child := kubectlCommand(cmd, verb, args...)
	child.Stdin, child.Stdout, child.Stderr = in, p.Out, p.ErrOut
	return p.runKubectl(child)
}

func kubectlCommand(cmd *cobra.Command, verb string, args ...string) *exec.Cmd {
	program := cmp.Or(os.Getenv("KUBECTL_PATH"), "kubectl") // kubectl tells its plugins where it is
	child := exec.CommandContext(cmd.Context(), program, slices.Concat([]string{verb}, given(cmd.InheritedFlags()), args)...)
	child.Cancel, child.WaitDelay = func() error { return child.Process.Signal(syscall.SIGTERM) }, time.Second // so that it can restore the terminal
	return child
}

func (p *plugin) runKubectl(child *exec.Cmd) error {
	err := p.execute(child)
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("%w: this command needs kubectl, so put it on the PATH", err)
	}
	return err
}

// given are the flags of a set that stood on the command line.
func given(flags *pflag.FlagSet) (args []string) {
	flags.VisitAll(func(flag *pflag.Flag) {
		if !flag.Changed {
			return
		}
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			args = append(args, "--"+flag.Name+"="+value)
		}
	})
	return args
}

// may reports whether the person has a right.
func (p *plugin) may(ctx context.Context, action authorizationv1.ResourceAttributes) (bool, error) {
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &action}}
	err := p.objects.Create(ctx, review)
	return review.Status.Allowed, err
}

// mayOnPods says which right is missing for a subresource of pods. kubectl's own refusal would not say why the plugin needs it.
func (p *plugin) mayOnPods(ctx context.Context, verb, subresource string) error {
	action := authorizationv1.ResourceAttributes{Namespace: p.namespace, Verb: verb, Resource: "pods", Subresource: subresource}
	if allowed, err := p.may(ctx, action); err != nil || allowed {
		return err
	}
	return fmt.Errorf("this needs the verb %s on pods/%s in namespace %s, because a sandbox is a pod: ask for the ClusterRole edit there", verb, subresource, p.namespace)
}

// usePod finds a claim's pod, and keeps the claim from expiring while a person uses a subresource of the pod.
func (p *plugin) usePod(ctx context.Context, name, subresource string, use func(pod string) error) error {
	claim, pod, err := p.podOf(ctx, name)
	if err != nil {
		return err
	}
	if err := p.mayOnPods(ctx, "create", subresource); err != nil {
		return err
	}
	defer p.keepInUse(ctx, claim)()
	if subresource == "exec" {
		if pod, err = p.awaitToolServer(ctx, claim); err != nil {
			return err
		}
	}
	return use(pod)
}

// keepInUse keeps a claim from expiring until stop is called.
func (p *plugin) keepInUse(ctx context.Context, claim *v1alpha1.SandboxClaim) (stop func()) {
	if err := p.touch(ctx, claim); err != nil {
		fmt.Fprintln(p.ErrOut, "Warning: the sandbox may end while you use it, because its claim's idle timer cannot be reset:", err)
	}
	return p.repeat(ctx, touchInterval, func(ctx context.Context) { _ = p.touch(ctx, claim) }) // the terminal is kubectl's by now
}

// toolServerTimeout is how long a command waits for a sandbox's tool server.
const toolServerTimeout = 2 * canary.Timeout

// awaitToolServer returns a claim's pod once a command may run in it. A container with the tool server starts before its NetworkPolicy is enforced, and
// only that server's readiness tells when it is.
func (p *plugin) awaitToolServer(ctx context.Context, claim *v1alpha1.SandboxClaim) (pod string, err error) {
	progress, began := p.newProgress(), p.clock.Now()
	defer progress.show("")
	for {
		s, err := p.runningSandbox(ctx, claim)
		if err != nil {
			return "", err
		}
		ready := v1alpha1.ReadyCondition(s.Status.Conditions)
		// kubectl exec bypasses the tool server, so it could run on half a restore. A pooled Sandbox is still Ready for a
		// moment after a claim with a snapshot has got it.
		if claim.Snapshot() != nil && s.Status.Restored == nil || ready.Reason == v1alpha1.ReasonRestoring {
			return "", fmt.Errorf("the snapshot of claim %s has not been restored. It is %s\n"+
				"See kubectl sandbox why %[1]s -n %[3]s",
				claim.Name, explain.Progress(explain.Facts{Claim: claim}), p.namespace)
		}
		if !hostobjects.ProbesToolServer(&s.Spec.Class) || s.Status.Phase == v1alpha1.SandboxReady {
			return s.Status.PodName, nil
		}
		if s.Status.Phase == v1alpha1.SandboxFailed || p.clock.Since(began) >= toolServerTimeout {
			return "", fmt.Errorf("the sandbox of claim %s is not ready, so it may not be isolated yet (%s): %s\nSee kubectl sandbox why %[1]s -n %[4]s",
				claim.Name, ready.Reason, oneLine(ready.Message), p.namespace)
		}
		progress.show("Waiting for the sandbox: " + ready.Message)
		if err := p.sleep(ctx, progressInterval); err != nil {
			return "", err
		}
	}
}

// touch is not cancelled with ctx: the server could still carry it out, and so withdraw a release that follows.
func (p *plugin) touch(ctx context.Context, claim *v1alpha1.SandboxClaim) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	_, err := p.actions.SandboxClaims(p.namespace).Touch(ctx, claim.Name, &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{UID: claim.UID}}, metav1.CreateOptions{})
	return err
}

// repeat does something after each interval, in the background. stop returns when it has ended.
func (p *plugin) repeat(ctx context.Context, interval time.Duration, do func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for p.sleep(ctx, interval) == nil {
			do(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (p *plugin) sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-p.clock.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}
