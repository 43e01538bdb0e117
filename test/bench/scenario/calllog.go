package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// callLog measures what the gateway's log of calls adds to a command.
func (n installed) callLog(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "calllog", Title: "A command with the log of calls",
		About: "The command true, in one sandbox, through two pods of the gateway that differ only in --log-calls."}
	var byMCP, byStream []measure.Path
	for _, name := range []string{"logged", "unlogged"} {
		pod, err := n.copyGateway(ctx, name, fmt.Sprint("--log-calls=", name == "logged"))
		if err != nil {
			return section, err
		}
		defer func() { _ = n.Client.Delete(context.WithoutCancel(ctx), pod) }() // or it goes with the installation
		through := n
		through.gateway = pod.Status.PodIP
		command := through.command(0)
		streams, err := n.caller.Streams(ctx, through.url(n.runtime, numbered("s", 0), initSandbox))
		if err != nil {
			return section, err
		}
		byMCP = append(byMCP, measure.Timed(name, func(ctx context.Context, _ int) error { return command(ctx) }))
		byStream = append(byStream, measure.Timed(name, func(ctx context.Context, _ int) error {
			return streamTrue(ctx, streams)
		}))
	}
	if err := pause(ctx, quietAfterPods); err != nil {
		return section, err
	}
	for i, paths := range [][]measure.Path{byMCP, byStream} {
		times, err := measure.InTurns(ctx, commandWarmUp, n.turns(commandTurns), paths...)
		if err != nil {
			return section, err
		}
		what := []string{"a logged command by MCP", "a logged command by a stream"}[i]
		section.Rows = append(section.Rows,
			beside(what, times[0], "the same without the log", times[1], targets{p50: report.AtMost(1.05)})...)
	}
	return section, nil
}

// copyGateway runs a pod like the gateway's with a further flag, and waits until it is ready.
func (n installed) copyGateway(ctx context.Context, name, flag string) (*corev1.Pod, error) {
	replicas, err := n.GatewayReplicas(ctx)
	if err != nil {
		return nil, err
	}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: framework.SystemNamespace, Name: name, Labels: replicas[0].Labels},
		Spec:       replicas[0].Spec,
	}
	delete(pod.Labels, "pod-template-hash") // so that the ReplicaSet does not count it
	pod.Spec.Containers[0].Args = append(pod.Spec.Containers[0].Args, flag)
	if err := n.Client.Create(ctx, pod); err != nil {
		return nil, err
	}
	return pod, wait.PollUntilContextTimeout(ctx, framework.Shortly/100, framework.PodTimeout, true,
		func(ctx context.Context) (bool, error) {
			err := n.Client.Get(ctx, client.ObjectKeyFromObject(pod), pod)
			return framework.PodReady(pod), err
		})
}

// streamTrue runs the command true as our packages do.
func streamTrue(ctx context.Context, streams framework.Streams) error {
	events, err := streams.Follow(ctx, "Run", `{"process":{"args":["-c","true"]}}`)
	if err != nil {
		return err
	}
	all, err := io.ReadAll(events)
	if err == nil && !strings.Contains(string(all), `"exitCode":0`) {
		err = fmt.Errorf("the command has failed: %q", all)
	}
	return errors.Join(err, events.Close())
}
