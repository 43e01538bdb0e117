package framework

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// PodTimeout is for a pod to be placed, run and end, on a busy machine.
const PodTimeout = 2 * time.Minute

// OfSandbox selects the objects of a Sandbox.
func OfSandbox(sandbox types.UID) metav1.ListOptions {
	return metav1.ListOptions{LabelSelector: v1alpha1.LabelSandboxUID + "=" + string(sandbox)}
}

// SandboxOf is the Sandbox that is bound to a claim; nil if there is none.
func (c *Cluster) SandboxOf(ctx context.Context, namespace string, claim types.UID) (*v1alpha1.Sandbox, error) {
	sandboxes, err := c.Sandbox.SandboxV1alpha1().Sandboxes(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	for i := range sandboxes.Items {
		if ref := sandboxes.Items[i].Spec.ClaimRef; ref != nil && ref.UID == claim {
			return &sandboxes.Items[i], nil
		}
	}
	return nil, nil
}

// PodsOf are the pods of a claim's Sandbox, those that are ending too.
func (c *Cluster) PodsOf(ctx context.Context, namespace string, claim types.UID) ([]corev1.Pod, error) {
	sandbox, err := c.SandboxOf(ctx, namespace, claim)
	if err != nil || sandbox == nil {
		return nil, err
	}
	pods, err := c.Kube.CoreV1().Pods(namespace).List(ctx, OfSandbox(sandbox.UID))
	if err != nil {
		return nil, err
	}
	return pods.Items, nil
}

// PodOf is the one pod of a claim's Sandbox that does not end and has not ended.
func (c *Cluster) PodOf(t testing.TB, namespace string, claim types.UID) *corev1.Pod {
	t.Helper()
	pods, err := c.PodsOf(t.Context(), namespace, claim)
	if err != nil {
		t.Fatal(err)
	}
	running := slices.DeleteFunc(pods, func(pod corev1.Pod) bool {
		return pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
	})
	if len(running) != 1 {
		t.Fatalf("claim %s has %d pods, not one", claim, len(running))
	}
	return &running[0]
}

// Shell runs a script in a folder of a pod that has a shell, up to its first command that fails, and gives what it printed.
func (c *Cluster) Shell(ctx context.Context, pod *corev1.Pod, folder, script string) (string, error) {
	return c.Kubectl(ctx, "--namespace", pod.Namespace, "exec", "--quiet", pod.Name, "--", "/bin/sh", "-ec", "cd "+folder+"; "+script)
}

// AgentLabels are what Omnia's operator puts on a runtime's pods, and what a sandbox admits.
func AgentLabels(runtime string) map[string]string {
	return map[string]string{
		"app.kubernetes.io/name":         "omnia-agent",
		"app.kubernetes.io/instance":     runtime,
		"app.kubernetes.io/managed-by":   "omnia-operator",
		"omnia.altairalabs.ai/component": "agent",
	}
}

// AgentPod is a pod of the sample agent's image, within the restricted Pod Security Standard, that runs once.
func AgentPod(namespace, name, serviceAccount string, labels map[string]string, args ...string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace, Labels: labels},
		Spec: corev1.PodSpec{
			ServiceAccountName:            serviceAccount,
			RestartPolicy:                 corev1.RestartPolicyNever,
			TerminationGracePeriodSeconds: ptr.To[int64](1),
			SecurityContext: &corev1.PodSecurityContext{
				RunAsNonRoot:   ptr.To(true),
				SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
			Containers: []corev1.Container{{
				Name: "agent", Image: AgentImage, ImagePullPolicy: corev1.PullIfNotPresent, Args: args,
				SecurityContext: &corev1.SecurityContext{
					AllowPrivilegeEscalation: ptr.To(false),
					Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				},
			}},
		},
	}
}

// RunPod runs a pod to its end and gives its log and its container's exit code.
func (c *Cluster) RunPod(ctx context.Context, pod *corev1.Pod) (log string, exitCode int32, err error) {
	err = c.awaitPod(ctx, pod, func() bool {
		return len(pod.Status.ContainerStatuses) == 1 && pod.Status.ContainerStatuses[0].State.Terminated != nil
	})
	if err != nil {
		return "", 0, err
	}
	text, err := c.Kube.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, &corev1.PodLogOptions{}).DoRaw(ctx)
	if err != nil {
		return "", 0, fmt.Errorf("reading the log of pod %s: %w", pod.Name, err)
	}
	return string(text), pod.Status.ContainerStatuses[0].State.Terminated.ExitCode, nil
}

// StartPod starts a pod and gives it once it is ready.
func (c *Cluster) StartPod(t testing.TB, pod *corev1.Pod) *corev1.Pod {
	t.Helper()
	if err := c.StartPods(t.Context(), pod); err != nil {
		t.Fatal(err)
	}
	return pod
}

// StartPods starts pods one after the other, each when the one before is ready.
func (c *Cluster) StartPods(ctx context.Context, pods ...*corev1.Pod) error {
	for _, pod := range pods {
		if err := c.awaitPod(ctx, pod, func() bool { return PodReady(pod) }); err != nil {
			return err
		}
	}
	return nil
}

// PodReady says whether a pod is ready.
func PodReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// awaitPod creates a pod and reads it again until it is as wanted.
func (c *Cluster) awaitPod(ctx context.Context, pod *corev1.Pod, wanted func() bool) error {
	if err := c.Client.Create(ctx, pod); err != nil {
		return fmt.Errorf("creating pod %s: %w", pod.Name, err)
	}
	var unread error
	err := wait.PollUntilContextTimeout(ctx, pollInterval, PodTimeout, true, func(ctx context.Context) (bool, error) {
		var now *corev1.Pod
		now, unread = c.Kube.CoreV1().Pods(pod.Namespace).Get(ctx, pod.Name, metav1.GetOptions{})
		if unread == nil {
			now.DeepCopyInto(pod)
		}
		return unread == nil && wanted(), nil // a read that failed is tried again
	})
	if err != nil {
		return fmt.Errorf("waiting for pod %s: %w; last seen:\n%s", pod.Name, errors.Join(err, unread), Show(pod.Status))
	}
	return nil
}

// ProcessOf finds a process of a pod on this machine, which is the real node, by the pod's UID and the name of its program.
func ProcessOf(pod types.UID, program string) (*os.Process, error) {
	groups, err := filepath.Glob("/proc/[0-9]*/cgroup")
	if err != nil {
		return nil, err
	}
	// The kernel keeps the first 15 bytes of a name.
	name := program[:min(len(program), 15)] + "\n"
	for _, file := range groups {
		group, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(group, []byte("pod"+string(pod))) { // it may have ended meanwhile
			continue
		}
		dir := filepath.Dir(file)
		if command, err := os.ReadFile(filepath.Join(dir, "comm")); err != nil || string(command) != name {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil {
			return nil, err
		}
		return os.FindProcess(pid)
	}
	return nil, fmt.Errorf("no process %s of pod %s on this machine", program, pod)
}
