// Package probes finds out what the cluster really does, by running short-lived pods in the server's namespace. The findings are published in a
// ConfigMap, for the next leader and for people.
package probes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/probepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Probes run by the machine's clock, as their pods do.
const (
	// Interval is how long a good finding holds.
	Interval = 24 * time.Hour
	// A probe that fails is repeated after a pause that doubles.
	FirstPause, longestPause = 10 * time.Second, 5 * time.Minute
	PodTimeout               = 3 * time.Minute
	PollInterval             = 250 * time.Millisecond
)

// Runner runs probes.
type Runner struct{ setup.Clusters }

// Repeat probes at once and then once a day, until ctx ends. After an error it tries again sooner.
func Repeat(ctx context.Context, what string, probe func(context.Context) error) {
	for retry := FirstPause; ; {
		pause := Interval
		if err := probe(ctx); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "A probe has failed", "probe", what, "retryAfter", retry)
			pause, retry = retry, min(2*retry, longestPause)
		} else {
			retry = FirstPause
		}
		if await.Timer(ctx, time.After(pause)) != nil {
			return
		}
	}
}

// Answer runs a probe, removes it, and returns what it has answered.
func (r Runner) Answer(ctx context.Context, probe probepod.Probe) (answer *task.Answer, err error) {
	defer func() { err = errors.Join(err, r.remove(ctx, probe.Pod.Name)) }()
	err = r.run(ctx, probe, func() (ended bool) {
		answer, ended = podstate.AnswerOf(probe.Pod)
		return ended
	})
	if seen := podstate.Observe(probe.Pod); answer == nil {
		return nil, errors.Join(fmt.Errorf("pod %s has not answered: %s", seen.Name, cmp.Or(seen.Unschedulable, seen.WaitingMessage, seen.LastExit)), err)
	}
	return answer, nil
}

// run creates a probe with a new policy, as a sandbox has one, and reads its pod into probe.Pod until done returns true.
func (r Runner) run(ctx context.Context, probe probepod.Probe, done func() bool) error {
	if err := r.remove(ctx, probe.Pod.Name); err != nil { // what an earlier leader has left
		return err
	}
	r.Platform.Adapt(&probe.Pod.ObjectMeta, &probe.Pod.Spec)
	err := r.Host.Create(ctx, probe.Policy)
	if err == nil {
		probe.Own()
		err = r.Host.Create(ctx, probe.Pod)
	}
	if err != nil {
		return fmt.Errorf("starting the probe: %w", err)
	}
	return wait.PollUntilContextTimeout(ctx, PollInterval, PodTimeout, true, func(ctx context.Context) (bool, error) {
		err := r.Host.Get(ctx, client.ObjectKeyFromObject(probe.Pod), probe.Pod)
		return err == nil && done(), err
	})
}

// remove deletes a probe's pod and policy, and waits until they have gone.
func (r Runner) remove(ctx context.Context, name string) error {
	for _, object := range []client.Object{&corev1.Pod{}, &networkingv1.NetworkPolicy{}} {
		err := wait.PollUntilContextTimeout(ctx, PollInterval, PodTimeout, true, func(ctx context.Context) (bool, error) {
			err := r.Host.Get(ctx, client.ObjectKey{Namespace: r.ServerNamespace, Name: name}, object)
			if err == nil {
				// With a grace period, a pod on a node that has died would keep the name from all later probes.
				err = r.Host.Delete(ctx, object, client.Preconditions{UID: ptr.To(object.GetUID())}, client.GracePeriodSeconds(0))
			}
			return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
		})
		if err != nil {
			return fmt.Errorf("removing the probe: %w", err)
		}
	}
	return nil
}

func (r Runner) findings() *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.ServerNamespace, Name: v1alpha1.NetworkConfigMap}}
}

// Published returns the findings of all probes, also those of an earlier leader.
func (r Runner) Published(ctx context.Context) (map[string]string, error) {
	published := r.findings()
	if err := r.Host.Live.Get(ctx, client.ObjectKeyFromObject(published), published); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading the last findings: %w", err)
	}
	return published.Data, nil
}

// provenKinds returns the kinds of node that an earlier leader has published under a key, one on each line. If they cannot be read, there are none.
func (r Runner) provenKinds(ctx context.Context, key, what string) (kinds []string) {
	published, err := r.Published(ctx)
	if err != nil {
		klog.FromContext(ctx).Error(err, "Probing all kinds of node for "+what+" again")
	}
	for line := range strings.Lines(published[key]) {
		kinds = append(kinds, strings.TrimSuffix(line, "\n"))
	}
	return kinds
}

// Publish writes these findings, and keeps those of other probes.
func (r Runner) Publish(ctx context.Context, data map[string]string) error {
	patch, err := json.Marshal(map[string]any{"data": data})
	if err != nil {
		return err
	}
	created := r.findings()
	created.Data = data
	// ConfigMaps are not cached.
	if err = r.Host.Create(ctx, created, client.DisableReadYourWritesConsistency); apierrors.IsAlreadyExists(err) {
		err = r.Host.Patch(ctx, r.findings(), client.RawPatch(types.MergePatchType, patch), client.DisableReadYourWritesConsistency)
	}
	if err != nil {
		return fmt.Errorf("publishing the finding: %w", err)
	}
	return nil
}

// startPod returns the node's reason if it fails to start the pod, and an error if the pod does not get that far.
func (r Runner) startPod(ctx context.Context, probe probepod.Probe) (failure string, err error) {
	var obstacle string
	err = r.run(ctx, probe, func() bool {
		seen := podstate.Observe(probe.Pod)
		if obstacle = cmp.Or(seen.Unschedulable, seen.WaitingMessage, seen.WaitingReason); obstacle != "" {
			return true
		}
		var ended bool
		failure, ended = r.outcome(ctx, probe.Pod)
		if !ended && podstate.Ended(probe.Pod) { // the kubelet has rejected it
			obstacle = seen.LastExit
		}
		return ended || obstacle != ""
	})
	if obstacle != "" {
		return "", fmt.Errorf("pod %s does not start: %s", probe.Pod.Name, obstacle)
	}
	return failure, err
}

// outcome reports whether a pod's process has run or its node has failed to start it, and returns the node's reason.
func (r Runner) outcome(ctx context.Context, pod *corev1.Pod) (failure string, ended bool) {
	for _, container := range pod.Status.ContainerStatuses {
		switch exit := container.State.Terminated; {
		case exit == nil:
		case exit.ExitCode == 0:
			return "", true
		default:
			return cmp.Or(exit.Message, exit.Reason, "its container has failed"), true
		}
	}
	// The pod's status does not show that its namespaces cannot be created.
	events := r.PodEvents(ctx, pod.Namespace, client.MatchingFields{"involvedObject.uid": string(pod.UID), "reason": "FailedCreatePodSandBox"})
	failure = lifecycle.LastWarning(events)
	return failure, failure != ""
}
