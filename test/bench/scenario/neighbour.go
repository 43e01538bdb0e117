package scenario

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	// neighbourInterval is how often the other namespace starts a sandbox and a bare pod.
	neighbourInterval = time.Second
	manyRuntimes      = 50
	crowdTurns        = 3
	crowdTimeout      = time.Hour
)

// crowd is a burst of acquires in one namespace.
type crowd struct{ acquires, runtimes int }

// crowded is what the neighbour of a crowd has measured.
type crowded struct{ cold, bare measure.Times }

// playNeighbour measures the cold starts of one namespace while another asks for many sandboxes at once.
func playNeighbour(ctx context.Context, b *Bench) (_ []report.Section, err error) {
	release, err := b.buildLastRelease(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.replaceServer(context.WithoutCancel(ctx), framework.ServerOptions{})) }()
	sizes := b.given
	if len(sizes) == 0 {
		sizes = []int{500, 5000}
	}
	section := report.Section{ID: "neighbour", Title: "A cold start beside another namespace's burst"}
	section.About = fmt.Sprintf("One namespace asks for all its sandboxes at once, with the Go client. Every %s while "+
		"its claims wait, another namespace asks for one, and creates the same pod directly. No sandbox has a Service.",
		neighbourInterval)
	for _, size := range sizes {
		for _, runtimes := range []int{1, manyRuntimes} {
			rows, err := b.compareCrowds(ctx, crowd{size, runtimes}, release.server)
			if err != nil {
				return []report.Section{section}, err
			}
			b.sayRows(section.ID, rows)
			section.Rows = append(section.Rows, rows...)
		}
	}
	return []report.Section{section}, nil
}

// compareCrowds measures a crowd with this tree's server and with the release's, each being first in turn.
func (b *Bench) compareCrowds(ctx context.Context, c crowd, release string) ([]report.Row, error) {
	var ours, before crowded
	side := func(name, binary string, into *crowded) measure.Path {
		return measure.Path{Name: name, Take: func(ctx context.Context, _ int) (time.Duration, error) {
			took, err := b.besideCrowd(ctx, c, binary, into)
			b.say("           %s: %+v in %s", name, c, took.Round(100*time.Millisecond))
			return took, err
		}}
	}
	turns := max(1, min(crowdTurns, crowdTurns*500/c.acquires)) // a large burst evens out the machine's noise by itself
	bursts, err := measure.InTurns(ctx, 0, turns, side("this server", "", &ours), side(lastRelease, release, &before))
	if err != nil {
		return nil, err
	}
	what := fmt.Sprintf("%d acquires in one runtime", c.acquires)
	if c.runtimes > 1 {
		what = fmt.Sprintf("%d acquires in %d runtimes", c.acquires, c.runtimes)
	}
	const floor = "its bare pod"
	rows := beside("cold start beside "+what, ours.cold, floor, ours.bare, targets{report.AtMost(3), report.AtMost(3)})
	rows = append(rows, beside("the same at "+lastRelease+", "+what, before.cold, floor, before.bare, targets{})...)
	return append(rows, report.Row{
		What: what, Measure: "until all are Bound", Unit: report.Seconds, Samples: turns, Target: report.AtMost(1.1),
		Value: bursts[0].At(0.5).Seconds(), Floor: new(bursts[1].At(0.5).Seconds()), FloorName: "at " + lastRelease,
	}), nil
}

// besideCrowd starts a server from this binary, adds the neighbour's times, and returns how long the burst took.
func (b *Bench) besideCrowd(ctx context.Context, c crowd, binary string,
	into *crowded) (burst time.Duration, err error) {
	if err := b.replaceServer(ctx, framework.ServerOptions{Binary: binary}); err != nil {
		return 0, err
	}
	f, err := b.openGatewayOnlyField(ctx)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	neighbour, err := b.addField(ctx, func(f *field) error { return f.furnishGatewayOnly(ctx) })
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, neighbour.close(ctx)) }()
	if err := f.addRuntimes(ctx, c.runtimes); err != nil {
		return 0, err
	}
	if _, _, err := neighbour.coldAndBare(ctx, "first"); err != nil {
		return 0, err
	}
	all, ctx := errgroup.WithContext(ctx)
	during, end := context.WithCancel(ctx)
	defer end()
	all.Go(func() (err error) {
		defer end()
		burst, err = f.acquireAll(ctx, c)
		return err
	})
	var mu sync.Mutex
	// Priority and Fairness can make the last callers pause for half a minute, during which the machine is idle.
	waits := func(s *timeline) bool { return s.claim != nil && s.claim.Status.Phase != v1alpha1.PhaseBound }
	for i := 0; pause(during, neighbourInterval) == nil && f.timelines.awaitAll(during, 1, waits) == nil; i++ {
		all.Go(func() error {
			cold, bare, err := neighbour.coldAndBare(ctx, numbered("neighbour", i))
			mu.Lock()
			defer mu.Unlock()
			into.cold = append(into.cold, cold)
			into.bare = append(into.bare, bare)
			return err
		})
	}
	err = all.Wait()
	return burst, err
}

// addRuntimes creates more runtimes for the field's agent.
func (f *field) addRuntimes(ctx context.Context, count int) error {
	var runtimes []framework.Object
	for i := range count {
		runtime := framework.MakeRuntime(numbered(runtimeName, i), f.namespace).ServiceAccount(runtimeName + "-facade")
		runtime = runtime.ToolRegistry("tools").MaxConcurrent(unlimited).IdleTimeout(idleTimeout)
		runtimes = append(runtimes, runtime.Obj())
	}
	return f.create(ctx, runtimes)
}

// acquireAll returns how long it takes until the crowd has its sandboxes. It has connections of its own, as it would
// have in another process.
func (f *field) acquireAll(ctx context.Context, c crowd) (time.Duration, error) {
	config := rest.CopyConfig(f.agentConfig)
	config.Dial = (&net.Dialer{}).DialContext
	set, err := versioned.NewForConfig(config)
	if err != nil {
		return 0, err
	}
	agent := client.New(set.SandboxV1alpha1(), f.namespace)
	agent.Deadline = crowdTimeout
	load, err := measure.Open(ctx, measure.AtOnce(c.acquires), func(ctx context.Context, i int) error {
		_, err := agent.Acquire(ctx, v1alpha1.SandboxAcquireSpec{
			AgentRuntime: numbered(runtimeName, i%c.runtimes), SessionID: numbered("crowd", i),
			Handle: handleOf(f.place()), KeepWaiting: true,
		})
		return err
	})
	return load.Took, err
}

// coldAndBare starts a sandbox and its bare pod at the same moment, and returns how long each took to be ready.
func (f *field) coldAndBare(ctx context.Context, name string) (cold, bare time.Duration, _ error) {
	began := time.Now()
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error {
		defer func() { cold = time.Since(began) }()
		_, err := f.acquire(ctx, f.agent, name, f.place())
		return err
	})
	both.Go(func() error {
		defer func() { bare = time.Since(began) }()
		pod := f.newBare(name, f.place()).pod()
		if _, err := f.builder.CoreV1().Pods(f.bareNamespace).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			return err
		}
		return f.timelines.await(ctx, name, func(s *timeline) bool { return s.podReady })
	})
	err := both.Wait()
	return cold, bare, err
}
