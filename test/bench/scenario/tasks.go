package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	tasksInBurst, tasksAtOnce, commandsOfTask = 300, 30, 5
	taskBursts                                = 1
	acquireAttempts                           = 5

	thePlainPods = "plain pods with exec"
)

// tasks measures bursts of short tasks, as an evaluation has them.
func (n installed) tasks(ctx context.Context) (_ report.Section, err error) {
	section := report.Section{ID: "tasks", Title: "Short tasks on real pods",
		About: "A task creates a sandbox, runs true in bash five times, and ends the sandbox, as the Python package " +
			"does. Its class has gatewayOnly, and no pool unless the row says so. A plain pod has no volumes or " +
			"NetworkPolicy, and runs the commands by client-go's exec. agent-sandbox has the same tool server, " +
			"which is called directly, and no Service. A pool has 30 sandboxes, and is full before its burst. " +
			"A burst lasts until its last pod has gone, and free pods are deleted after the last task."}
	if err := n.makeRoom(ctx, n.runtime, "2m"); err != nil {
		return section, err
	}
	n.caller.Client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: tasksAtOnce}}
	ours, err := n.makePoolOf(ctx, initSandbox)
	if err != nil {
		return section, err
	}
	peer, stop, err := n.startPeer(ctx, withoutService)
	if err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	task := runtimeCaller{n, n.runtime, n.caller}.tasksIn(always(""))
	bursts := []taskBurst{
		{name: "reused pods", task: task, reuse: true},
		{name: "reused pods with a pool", task: task, reuse: true, pool: &ours},
		{name: "new pods", task: task},
		{name: thePlainPods, task: n.podTask},
		{name: thePeer + " with a pool", task: peer.task, pool: &peer.pool},
	}
	const reused, pooled, fresh, plain, theirs = 0, 1, 2, 3, 4
	row, err := n.compareBursts(ctx, bursts)
	if err != nil {
		return section, err
	}
	section.Rows = []report.Row{
		row(fresh, plain, 1.5), row(reused, fresh, 2.5), row(reused, plain, 2), row(pooled, theirs, 2),
	}
	return section, nil
}

// burstRow compares the rates of two bursts, given by their indexes.
type burstRow func(of, floor int, atLeast float64) report.Row

func (n installed) compareBursts(ctx context.Context, bursts []taskBurst) (burstRow, error) {
	var paths []measure.Path
	for i, burst := range bursts {
		paths = append(paths, n.burstOfTasks(numbered("task", i), burst))
	}
	times, err := measure.InTurns(ctx, 0, n.turns(taskBursts), paths...)
	rate := func(i int) float64 { return tasksInBurst / times[i].At(0.5).Minutes() }
	return func(of, floor int, atLeast float64) report.Row {
		return report.Row{
			What: "300 tasks, 30 at once, in " + bursts[of].name, Measure: "tasks a minute beside " + bursts[floor].name,
			Value: rate(of), Floor: new(rate(floor)), FloorName: bursts[floor].name, Target: report.AtLeast(atLeast),
		}
	}, err
}

// taskBurst is one way to run tasks.
type taskBurst struct {
	name  string
	task  func(ctx context.Context, name string) error
	reuse bool
	pool  *pool // nil without one
}

// prepareBurst leaves no pods but those of the burst's pool.
func (n installed) prepareBurst(ctx context.Context, prefix string, burst taskBurst) error {
	_, err := n.Sandbox.SandboxV1alpha1().SandboxClasses(n.namespace).Patch(ctx, n.runtime+"-"+initSandbox,
		types.MergePatchType, fmt.Appendf(nil, `{"spec":{"reuse":%t}}`, burst.reuse), metav1.PatchOptions{})
	for i := 0; i <= coldWarmUp && err == nil; i++ {
		err = errors.Join(burst.task(ctx, numbered(prefix+"-warm-up", i)), n.endBurst(ctx, burst))
	}
	if err == nil && burst.pool != nil {
		err = burst.pool.fill(ctx, tasksAtOnce)
	}
	return errors.Join(err, pause(ctx, quietAfterPods/4))
}

// endBurst returns once no pod is left.
func (n installed) endBurst(ctx context.Context, burst taskBurst) (err error) {
	if burst.pool != nil {
		err = burst.pool.scale(ctx, 0)
	}
	if burst.reuse {
		err = errors.Join(err, n.Client.DeleteAllOf(ctx, &v1alpha1.Sandbox{}, client.InNamespace(n.namespace)))
	}
	return errors.Join(err, n.awaitNoPods(ctx))
}

func (n installed) burstOfTasks(prefix string, burst taskBurst) measure.Path {
	return measure.Path{Name: burst.name, Take: func(ctx context.Context, turn int) (took time.Duration, err error) {
		prefix := numbered(prefix, turn)
		if err := n.prepareBurst(ctx, prefix, burst); err != nil {
			return 0, err
		}
		err = n.profiles.during("a task in "+burst.name, func() (int, error) {
			began := time.Now()
			err := spread(ctx, tasksInBurst, tasksAtOnce, func(ctx context.Context, i int) error {
				return burst.task(ctx, numbered(prefix, i))
			})
			if err == nil {
				err = n.endBurst(ctx, burst)
			}
			took = time.Since(began)
			return tasksInBurst, err
		})
		n.say("           %d tasks in %s took %s", tasksInBurst, burst.name, took.Round(time.Second))
		return took, err
	}}
}

// tasksIn returns the task of a burst. An empty image means the class's own.
func (r runtimeCaller) tasksIn(imageOf func(int) string) func(context.Context, string) error {
	var count atomic.Int64
	return func(ctx context.Context, session string) error {
		_, err := r.task(ctx, session, imageOf(int(count.Add(1))%tasksInBurst), commandsOfTask)
		return err
	}
}

// task returns the time until its last command has answered.
func (r runtimeCaller) task(ctx context.Context, session, image string, commands int) (time.Duration, error) {
	url, began := r.in.url(r.runtime, session, initSandbox), time.Now()
	sandbox, err := awaitSandbox(ctx, r.caller, url, image)
	if err == nil {
		err = repeatTrue(ctx, sandbox, commands)
	}
	return time.Since(began), errors.Join(err, r.caller.API(ctx, url, "end", "{}", &struct{}{}))
}

// awaitSandbox acquires a sandbox. Like the Python package, it calls again if a start on a busy node outlasts the
// gateway's wait.
func awaitSandbox(ctx context.Context, caller framework.ToolCaller, url, image string) (framework.Streams, error) {
	for attempt := 1; ; attempt++ {
		sandbox, err := caller.StreamsIn(ctx, url, image)
		if err == nil || attempt == acquireAttempts || !strings.HasPrefix(err.Error(), "503 ") {
			return sandbox, err
		}
	}
}

// repeatTrue runs true in bash, or in sh if the image has no bash.
func repeatTrue(ctx context.Context, sandbox framework.Streams, times int) (err error) {
	for i := 0; i < times && err == nil; i++ {
		_, err = sandbox.RunAs(ctx, "", "", "-c", "true")
	}
	return err
}

func (p peerWithTools) task(ctx context.Context, name string) error {
	base, err := p.claim(ctx, name)
	if err != nil {
		return err
	}
	sandbox := framework.Streams{Client: &http.Client{Transport: &http.Transport{}}, Base: base}
	defer sandbox.Client.CloseIdleConnections()
	if err := repeatTrue(ctx, sandbox, commandsOfTask); err != nil {
		return err
	}
	return p.caller.Delete(ctx, newObject(peerClaim, p.bareNamespace, name, nil))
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
