package doctor

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

const (
	// patience is how long a refusal must last. In a new namespace, a quota refuses pods until its usage is counted.
	patience = 5 * time.Second

	isolationRemedy = "Install a network plugin that enforces NetworkPolicy, or enable enforcement in the one you have. " +
		"Exempt pods with the label " + v1alpha1.LabelSandboxUID +
		" from other policies that allow more."
)

// startRemedies are by the reason of a claim that is not Bound.
var startRemedies = map[string]string{
	v1alpha1.ReasonUnschedulable: "Add a node with room for a small pod. To use nodes with taints, choose them with --node-selector.",
	v1alpha1.ReasonWaitingForEgressProxy: "Allow pods in other namespaces to reach the server on port 8083, and sandboxes to reach their proxy on port 3128, " +
		"without changing their source address.",
	v1alpha1.ReasonWaitingForStorage: storageRemedy,
	v1alpha1.ReasonVolumeNotWritable: "Use a StorageClass whose volumes are writable by user 65532.",
}

func (t *trial) firstStart(ctx context.Context) (check Check, err error) {
	if err := t.setUp(ctx); err != nil {
		return Check{}, err
	}
	t.first, check, err = t.start(ctx, plain)
	return check, err
}

// start acquires a sandbox in a session of the same name. It returns the Sandbox only if the check has passed.
func (t *trial) start(ctx context.Context, name string) (*v1alpha1.Sandbox, Check, error) {
	began := t.Clock.Now()
	request := &v1alpha1.SandboxAcquire{Spec: v1alpha1.SandboxAcquireSpec{
		AgentRuntime: ownName, SessionID: name, Handle: name + "/default", WaitSeconds: ptr.To[int32](5),
	}}
	var claimName string
	check, err := t.await(ctx, func() (Check, bool, error) {
		answer, err := t.Actions.SandboxClaims(t.namespace).Acquire(ctx, "-", request, metav1.CreateOptions{})
		if err != nil {
			return Check{}, false, err
		}
		claimName = answer.Status.ClaimName
		if answer.Status.Phase == v1alpha1.PhaseBound {
			return passed("a sandbox was ready after %s", t.Clock.Since(began).Round(100*time.Millisecond)), true, nil
		}
		return t.diagnose(ctx, &answer.Status, t.Clock.Since(began))
	})
	if err != nil || check.Result != Passed {
		return nil, check, err
	}
	claim, sandbox := &v1alpha1.SandboxClaim{}, &v1alpha1.Sandbox{}
	if err := t.get(ctx, claimName, claim); err != nil {
		return nil, Check{}, err
	}
	if err := t.get(ctx, claim.Status.SandboxName, sandbox); err != nil {
		return nil, Check{}, err
	}
	return sandbox, check, nil
}

// diagnose returns why a claim is not Bound. final is true if waiting will not help.
func (t *trial) diagnose(ctx context.Context, claim *v1alpha1.SandboxAcquireStatus, waited time.Duration) (_ Check, final bool, _ error) {
	var pods corev1.PodList
	var events corev1.EventList
	if err := cmp.Or(t.Objects.List(ctx, &pods, client.InNamespace(t.namespace)), t.Objects.List(ctx, &events, client.InNamespace(t.namespace))); err != nil {
		return Check{}, false, err
	}
	unscheduled := slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool { return pod.Spec.NodeName == "" })
	// The claim's message names its pod, or its proxy, after which that one's pods are named.
	awaited := slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool {
		return !strings.Contains(claim.Message, cmp.Or(pod.Labels[v1alpha1.LabelEgressProxy], pod.Name))
	})
	refused := claim.Reason == v1alpha1.ReasonPodRefused || claim.Reason == v1alpha1.ReasonSandboxRejected ||
		claim.Reason == v1alpha1.ReasonWaitingForEgressProxy && quotesAdmission(claim.Message)
	switch pull := pullFailure(awaited); {
	case pull.Result == Failed:
		return t.blame(checkImages, pull), true, nil
	case refused && waited >= patience:
		return t.blame(checkAdmission, refusal(claim.Message)), true, nil
	case strings.HasSuffix(claim.Message, lifecycle.BypassRemedy):
		cause := strings.TrimSuffix(claim.Message, ": "+lifecycle.BypassRemedy)
		return t.blame(checkIsolation, failed(cause, "To isolate sandboxes, "+lifecycle.BypassRemedy+".")), true, nil
	case claim.Reason == v1alpha1.ReasonEgressNotIsolated:
		return t.blame(checkIsolation, failed(claim.Message, isolationRemedy)), true, nil
	}
	if why := t.volume.provisionerRefusal(events.Items); why != "" && claim.Reason == v1alpha1.ReasonWaitingForStorage {
		t.volume.refused = true
		return failed(workspacerules.Unprovisioned+": "+why, storageRemedy), true, nil
	}
	message := cmp.Or(claim.Message, "no replica of the server has handled the claim")
	ignored := slices.IndexFunc(events.Items, func(event corev1.Event) bool { return event.Reason == "ExternalProvisioning" })
	if unscheduled && ignored >= 0 { // a provisioner that does not run reports no failure
		return failed(message+": "+events.Items[ignored].Message, storageRemedy), false, nil
	}
	ofPods := slices.DeleteFunc(events.Items, func(event corev1.Event) bool {
		return !slices.ContainsFunc(awaited, func(pod corev1.Pod) bool { return pod.UID == event.InvolvedObject.UID })
	})
	if warning := lifecycle.LastWarning(ofPods); warning != "" {
		message += ": " + warning
	}
	remedy := cmp.Or(startRemedies[claim.Reason],
		"Fix this cause. The server's log may say more: kubectl logs -n "+systemNamespace+" -l "+labelName+"="+serverName)
	return failed(message, remedy), claim.Phase == v1alpha1.PhaseFailed, nil
}

// images runs only if no earlier check has met an image that cannot be pulled.
func (t *trial) images(ctx context.Context) (Check, error) {
	images := sets.New[string]()
	for _, namespace := range []string{systemNamespace, t.namespace} {
		var pods corev1.PodList
		if err := t.Objects.List(ctx, &pods, client.InNamespace(namespace), client.HasLabels{labelName}); err != nil {
			return Check{}, err
		}
		for _, pod := range pods.Items {
			if pod.Status.Phase != corev1.PodRunning {
				continue
			}
			for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
				name, _, _ := strings.Cut(container.Image, "@")
				images.Insert(name[strings.LastIndex(name, "/")+1:])
			}
		}
	}
	return passed("the nodes ran these images: %s", strings.Join(sets.List(images), ", ")), nil
}
