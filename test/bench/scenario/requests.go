package scenario

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	countedTasks, countedAtOnce = 100, 10
	countedLives                = 200
	// Each busy conversation calls every callInterval, for busyTime.
	callInterval, busyTime = time.Second, 30 * time.Second
)

// usages has the usage of each load.
type usages struct{ task, life, busy usage }

// playRequests measures what three loads cost the programs of this tree, beside those of lastRelease.
func playRequests(ctx context.Context, b *Bench) (_ []report.Section, err error) {
	if b.Info.FakeNodes == 0 {
		return nil, errors.New("the scenario needs fake nodes beside the real one")
	}
	release, err := b.buildLastRelease(ctx)
	if err := errors.Join(err, b.LoadToolImages(ctx)); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.replaceServer(context.WithoutCancel(ctx), framework.ServerOptions{})) }()
	var ours, before usages
	side := func(name string, with programs, into *usages) measure.Path {
		return measure.Timed(name, func(ctx context.Context, _ int) error { return b.addUsages(ctx, with, into) })
	}
	// With two turns, each side is first once.
	_, err = measure.InTurns(ctx, 0, 2, side("this tree", programs{}, &ours), side(lastRelease, release, &before))
	if err != nil {
		return nil, err
	}
	section := report.Section{ID: "requests", Title: "What the control plane spends"}
	section.About = fmt.Sprintf("The server has an embedded etcd. A task acquires a reused pod through the gateway, "+
		"runs five commands and ends it, %d at once. A cold sandbox is acquired on a fake node and released. A busy "+
		"conversation calls once a second, through this tree's gateway on both sides. The CPU time of a task includes "+
		"the gateway's. A transaction with two objects counts as two writes.", countedAtOnce)
	section.Rows = slices.Concat(
		usageRows("a task", ours.task, before.task, 0.6),
		limitRows("a task", ours.task, map[string]float64{theRequests: 8, theReads: 5, theWrites: 6}),
		usageRows("a cold sandbox", ours.life, before.life, 0.7),
		usageRows("a second of 200 busy conversations", ours.busy, before.busy, 0.3))
	b.sayRows(section.ID, section.Rows)
	return []report.Section{section}, nil
}

// addUsages starts the programs, and adds what each load costs them.
func (b *Bench) addUsages(ctx context.Context, with programs, into *usages) error {
	options := framework.ServerOptions{Binary: with.server, Storage: framework.EmbeddedEtcd}
	if err := b.replaceServer(ctx, options); err != nil {
		return err
	}
	if err := b.addTasks(ctx, with.gateway, &into.task); err != nil {
		return fmt.Errorf("running tasks: %w", err)
	}
	if err := b.addLives(ctx, &into.life); err != nil {
		return fmt.Errorf("starting cold sandboxes: %w", err)
	}
	return b.addBusy(ctx, &into.busy)
}

func (b *Bench) addTasks(ctx context.Context, gatewayBinary string, to *usage) (err error) {
	pods, stop, err := b.StartGatewayFrom(ctx, gatewayBinary)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	class := framework.MakeClass(initSandbox).OnRealNodes().With(framework.WithToolServer).With(framework.Reuse)
	n, err := b.openGatewayField(ctx, class)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.close(ctx)) }()
	n.gateway, _, _ = net.SplitHostPort(pods.Address)
	n.caller.Client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: conversations}}
	task := runtimeCaller{n, n.runtime, n.caller}.tasksIn(always(""))
	run := func(prefix string, count int) error {
		return spread(ctx, count, countedAtOnce, func(ctx context.Context, i int) error {
			return task(ctx, numbered(prefix, i))
		})
	}
	if err := run("warm-up", 2*countedAtOnce); err != nil {
		return err
	}
	return b.addUsage(ctx, to, countedTasks, func() error { return run("task", countedTasks) })
}

func (b *Bench) addLives(ctx context.Context, to *usage) (err error) {
	f, err := b.openGatewayOnlyField(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	claims, _ := f.makers(onFake)
	return b.addUsage(ctx, to, countedLives, func() error {
		return spread(ctx, countedLives, fillers, func(ctx context.Context, i int) error {
			if err := claims.make(ctx, numbered("life", i)); err != nil {
				return err
			}
			return claims.remove(ctx, numbered("life", i))
		})
	})
}

// addBusy runs the gateway's core in this process, and sends its calls nowhere, because they cost the server nothing.
func (b *Bench) addBusy(ctx context.Context, to *usage) (err error) {
	config, err := b.AsGateway(ctx)
	if err != nil {
		return err
	}
	config.Wrap(gateway.ForCallers)
	api, err := versioned.NewForConfig(config)
	if err != nil {
		return err
	}
	n, err := b.openGatewayField(ctx, framework.MakeClass(initSandbox).OnFakeNodes().With(framework.GatewayOnly))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.close(ctx)) }()
	g := core.New(core.Config{API: api.SandboxV1alpha1(), Wait: gateway.DefaultWait, Clock: clock.RealClock{}})
	defer g.Close()
	call := func(ctx context.Context, i int) error {
		route := core.Route{Namespace: n.namespace, Runtime: n.runtime, Session: numbered("s", i%conversations)}
		return g.NewCall(route).Do(core.WithToken(ctx, n.caller.Token), func(*client.Sandbox) error { return nil })
	}
	converse := func(duration time.Duration) error {
		arrivals := make([]time.Duration, conversations*int(duration/callInterval))
		for i := range arrivals {
			arrivals[i] = time.Duration(i) * callInterval / conversations
		}
		_, err := measure.Open(ctx, arrivals, call)
		return err
	}
	if err := errors.Join(spread(ctx, conversations, fillers, call), pause(ctx, quietAfterPods/2)); err != nil {
		return err
	}
	if err := converse(loadWarmUp / 2); err != nil {
		return err
	}
	return b.addUsage(ctx, to, int(busyTime.Seconds()), func() error { return converse(busyTime) })
}

// openGatewayField opens a field with one class, whose runtime has the default grace. Without a grace, the gateway
// could reuse no answer.
func (b *Bench) openGatewayField(ctx context.Context, class *framework.ClassWrapper) (n installed, err error) {
	n.field, err = b.openFieldWith(ctx, func(f *field) error {
		registry := framework.MakeToolRegistry("tools", f.namespace)
		return f.create(ctx, []framework.Object{
			serviceAccount(f.namespace, runtimeName+"-facade"), class.In(f.namespace),
			registry.SandboxOf(initSandbox, v1alpha1.SandboxClassKind, initSandbox).Obj(),
			framework.MakeRuntime(runtimeName, f.namespace).ToolRegistry("tools").MaxConcurrent(unlimited).Obj(),
		})
	})
	if err != nil {
		return n, err
	}
	n.caller, err = n.callerOf(ctx, n.runtime)
	if err != nil {
		return n, errors.Join(err, n.close(ctx))
	}
	return n, nil
}
