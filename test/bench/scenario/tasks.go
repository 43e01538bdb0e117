package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	tasksInBurst, tasksAtOnce, commandsOfTask = 300, 30, 5
	taskBursts                                = 3
	acquireAttempts                           = 5

	thePlainPods = "plain pods with exec"
)

// tasks measures bursts of short tasks, as an evaluation has them.
func (n installed) tasks(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "tasks", Title: "Short tasks on real pods",
		About: "A task creates a sandbox without a pool, runs true in bash five times, and ends the sandbox, " +
			"as the Python package does. Its class has gatewayOnly. The floor creates a pod without volumes or a " +
			"NetworkPolicy, runs the commands by client-go's exec, and deletes the pod. A burst lasts until its last " +
			"pod has gone."}
	if err := n.makeRoom(ctx); err != nil {
		return section, err
	}
	n.caller.Client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: tasksAtOnce}}
	for i := range coldWarmUp + 1 {
		if err := errors.Join(n.sandboxTask(ctx, numbered("warm-up", i)), n.awaitNoPods(ctx)); err != nil {
			return section, err
		}
	}
	const what = "300 tasks, 30 at once"
	times, err := measure.InTurns(ctx, 0, taskBursts,
		n.burstOfTasks("sandboxes", n.sandboxTask), n.burstOfTasks(thePlainPods, n.podTask))
	if err != nil {
		return section, err
	}
	row := func(name string, ours, floor time.Duration, target *report.Target) {
		section.Rows = append(section.Rows, report.Row{
			What: what, Measure: name, Value: tasksInBurst / ours.Minutes(), Target: target,
			Floor: new(tasksInBurst / floor.Minutes()), FloorName: thePlainPods,
		})
	}
	for i := range times[0] {
		row(fmt.Sprint("tasks a minute in burst ", i+1), times[0][i], times[1][i], nil)
	}
	row("tasks a minute, median", times[0].At(0.5), times[1].At(0.5), report.AtLeast(1.5))
	return section, nil
}

func (n installed) burstOfTasks(what string, task func(ctx context.Context, name string) error) measure.Path {
	return measure.Path{Name: what, Take: func(ctx context.Context, turn int) (took time.Duration, err error) {
		if err := pause(ctx, quietAfterPods/4); err != nil {
			return 0, err
		}
		err = n.profiles.during("a task in "+what, func() (int, error) {
			began := time.Now()
			err := spread(ctx, tasksInBurst, tasksAtOnce, func(ctx context.Context, i int) error {
				return task(ctx, numbered(numbered("task", turn), i))
			})
			if err == nil {
				err = n.awaitNoPods(ctx)
			}
			took = time.Since(began)
			return tasksInBurst, err
		})
		n.say("           %d tasks in %s took %s", tasksInBurst, what, took.Round(time.Second))
		return took, err
	}}
}

func (n installed) sandboxTask(ctx context.Context, session string) error {
	url := n.url(n.runtime, session, initSandbox)
	sandbox, err := n.awaitSandbox(ctx, url)
	for i := 0; i < commandsOfTask && err == nil; i++ {
		err = streamTrue(ctx, sandbox)
	}
	if err != nil {
		return err
	}
	return n.caller.API(ctx, url, "end", "{}", &struct{}{})
}

// awaitSandbox acquires a sandbox. Like the Python package, it calls again if a start on a busy node outlasts the
// gateway's wait.
func (n installed) awaitSandbox(ctx context.Context, url string) (framework.Streams, error) {
	for attempt := 1; ; attempt++ {
		sandbox, err := n.caller.Streams(ctx, url)
		if err == nil || attempt == acquireAttempts || !strings.HasPrefix(err.Error(), "503 ") {
			return sandbox, err
		}
	}
}

// streamTrue runs the command true as a process.
func streamTrue(ctx context.Context, sandbox framework.Streams) error {
	events, err := sandbox.Follow(ctx, "Start", `{"process": {"cmd": "/bin/bash", "args": ["-c", "true"]}}`)
	if err != nil {
		return err
	}
	defer func() { _ = events.Close() }()
	said, err := io.ReadAll(events)
	if err == nil && !strings.Contains(string(said), "exit status 0") {
		return fmt.Errorf("the command did not succeed: %q", said)
	}
	return err
}

func (n installed) podTask(ctx context.Context, name string) error {
	pod := n.plainPod(name)
	if err := n.Client.Create(ctx, pod); err != nil {
		return err
	}
	err := n.timelines.await(ctx, name, func(t *timeline) bool { return t.podReady })
	for i := 0; i < commandsOfTask && err == nil; i++ {
		err = n.execTrue(ctx, pod)
	}
	if err != nil {
		return err
	}
	return n.Client.Delete(ctx, pod)
}

func (n installed) execTrue(ctx context.Context, pod *corev1.Pod) error {
	options := &corev1.PodExecOptions{Command: []string{"/bin/bash", "-c", "true"}, Stdout: true, Stderr: true}
	url := n.Kube.CoreV1().RESTClient().Get().Namespace(pod.Namespace).Resource("pods").Name(pod.Name).
		SubResource("exec").VersionedParams(options, scheme.ParameterCodec).URL()
	exec, err := remotecommand.NewWebSocketExecutor(n.Config, http.MethodGet, url.String())
	if err != nil {
		return err
	}
	return exec.StreamWithContext(ctx, remotecommand.StreamOptions{Stdout: io.Discard, Stderr: io.Discard})
}
