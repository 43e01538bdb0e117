package pods

import (
	"context"
	"fmt"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/kubectl"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

const inSandbox = "--container=" + v1alpha1.SandboxContainer

// touchInterval is how often a claim is touched while a person works in its sandbox.
const touchInterval = 10 * time.Second

// podAccess is what a command needs to work in a claim's pod.
type podAccess struct {
	genericiooptions.IOStreams
	cluster *cluster.Client
	kubectl kubectl.Runner
	// assumesFiles is true for a command that would silently succeed after a loss of files.
	assumesFiles bool
}

func newPodAccess(f *cli.Factory) podAccess {
	return podAccess{IOStreams: f.Streams, kubectl: f.Kubectl()}
}

// mayOnPods says which right is missing for a subresource of pods. kubectl's own refusal would not say why the plugin
// needs it.
func (a *podAccess) mayOnPods(ctx context.Context, verb, subresource string) error {
	action := authorizationv1.ResourceAttributes{
		Namespace:   a.cluster.Namespace,
		Verb:        verb,
		Resource:    "pods",
		Subresource: subresource,
	}
	if allowed, err := a.cluster.May(ctx, action); err != nil || allowed {
		return err
	}
	return fmt.Errorf("this needs the verb %s on pods/%s in namespace %s, because a sandbox is a pod: "+
		"ask for the ClusterRole edit there", verb, subresource, a.cluster.Namespace)
}

// usePod finds a claim's pod, and keeps the claim from expiring while a person uses a subresource of the pod.
func (a *podAccess) usePod(ctx context.Context, name, subresource string, use func(*v1alpha1.Sandbox) error) error {
	claim, s, err := lookup.PodOf(ctx, a.cluster, name)
	if err != nil {
		return err
	}
	if err := a.mayOnPods(ctx, "create", subresource); err != nil {
		return err
	}
	defer a.keepInUse(ctx, claim)()
	if err := a.reportLoss(ctx, claim); err != nil {
		return err
	}
	if subresource == "exec" {
		if s, err = a.awaitToolServer(ctx, claim); err != nil {
			return err
		}
	}
	return use(s)
}

// reportLoss warns of files that were lost without any caller being refused for it. With assumesFiles, this command is
// refused instead. Otherwise the refusal is left for a program that uses the sandbox.
func (a *podAccess) reportLoss(ctx context.Context, claim *v1alpha1.SandboxClaim) error {
	loss := claim.Status.LastLoss
	if !loss.Unreported() {
		return nil
	}
	if a.assumesFiles {
		report := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{UID: claim.UID, ReportedDisruption: &loss.At}}
		_, err := a.cluster.Actions.SandboxClaims(a.cluster.Namespace).Touch(ctx, claim.Name, report, metav1.CreateOptions{})
		if err == nil { // otherwise the command could never run
			return fmt.Errorf("nothing was copied, because the sandbox has lost files. To copy anyway, run this again. %s",
				terminal.Escape(loss.Notice()))
		}
	} else if !claim.Status.LastDisruption.Unreported() { // an agent has had the notice
		return nil
	}
	fmt.Fprintln(a.ErrOut, "Warning:", terminal.Escape(loss.Notice()))
	return nil
}

// keepInUse keeps a claim from expiring until stop is called.
func (a *podAccess) keepInUse(ctx context.Context, claim *v1alpha1.SandboxClaim) (stop func()) {
	if err := a.touch(ctx, claim); err != nil {
		fmt.Fprintln(a.ErrOut,
			"Warning: the sandbox may end while you use it, because its claim's idle timer cannot be reset:", err)
	}
	// Later errors are not printed, because the terminal is kubectl's by now.
	return poll.Repeat(ctx, a.cluster.Clock, touchInterval, func(ctx context.Context) { _ = a.touch(ctx, claim) })
}

// toolServerTimeout is how long a command waits for a sandbox's tool server.
const toolServerTimeout = 2 * canary.Timeout

// awaitToolServer returns a claim's Sandbox once a command may run in it. A container with the tool server starts
// before its NetworkPolicy is enforced, and only that server's readiness tells when it is.
func (a *podAccess) awaitToolServer(ctx context.Context, claim *v1alpha1.SandboxClaim) (*v1alpha1.Sandbox, error) {
	progress, began := terminal.NewProgress(a.ErrOut), a.cluster.Clock.Now()
	defer progress.Show("")
	for {
		s, err := lookup.RunningSandbox(ctx, a.cluster, claim)
		if err != nil {
			return nil, err
		}
		ready := v1alpha1.ReadyCondition(s.Status.Conditions)
		// kubectl exec bypasses the tool server, so it could run on half a restore. A pooled Sandbox is still Ready for
		// a moment after a claim with a snapshot has got it.
		if claim.Snapshot() != nil && s.Status.Restored == nil || ready.Reason == v1alpha1.ReasonRestoring {
			return nil, fmt.Errorf("the snapshot of claim %s has not been restored. It is %s\n"+
				"See kubectl sandbox why %[1]s -n %[3]s",
				claim.Name, explain.Progress(explain.Facts{Claim: claim}), a.cluster.Namespace)
		}
		isReady := !sandboxpod.ProbesToolServer(&s.Spec.Class) || s.Status.Phase == v1alpha1.SandboxReady
		// A pooled Sandbox is also Ready before it has the claim's list of hosts.
		verdict := lifecycle.FollowFor(claim, s)
		if claim.Hosts() != nil && verdict.Reason == v1alpha1.ReasonWaitingForEgressProxy {
			ready.Reason, ready.Message = verdict.Reason, verdict.Message
		} else if isReady {
			return s, nil
		}
		if s.Status.Phase == v1alpha1.SandboxFailed || a.cluster.Clock.Since(began) >= toolServerTimeout {
			return nil, fmt.Errorf("the sandbox of claim %s is not ready, so it may not be isolated yet (%s): %s\n"+
				"See kubectl sandbox why %[1]s -n %[4]s",
				claim.Name, ready.Reason, terminal.OneLine(ready.Message), a.cluster.Namespace)
		}
		progress.Show("Waiting for the sandbox: " + ready.Message)
		if err := await.Timer(ctx, a.cluster.Clock.After(poll.Interval)); err != nil {
			return nil, err
		}
	}
}

// touch is not cancelled with ctx: the server could still carry it out, and so withdraw a release that follows.
func (a *podAccess) touch(ctx context.Context, claim *v1alpha1.SandboxClaim) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.CleanupTimeout)
	defer cancel()
	_, err := a.cluster.Actions.SandboxClaims(a.cluster.Namespace).Touch(ctx, claim.Name,
		&v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{UID: claim.UID}}, metav1.CreateOptions{})
	return err
}

// execPrefix returns what gives a command the same environment as an agent's; nothing if the pod does not offer that.
func (a *podAccess) execPrefix(ctx context.Context, s *v1alpha1.Sandbox) []string {
	if s.Reusable() { // the pod may have gone to another claim by the time kubectl reaches it
		return []string{v1alpha1.ToolsProgram, "exec", fmt.Sprint("--use=", s.Spec.Reuses), "--"}
	}
	pod := &corev1.Pod{}
	if a.cluster.Get(ctx, s.Status.PodName, pod) != nil || pod.Annotations[v1alpha1.AnnotationExec] != "true" {
		return nil // kubectl reports the error
	}
	return []string{v1alpha1.ToolsProgram, "exec", "--"}
}
