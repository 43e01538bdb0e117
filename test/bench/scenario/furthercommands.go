package scenario

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	commandTurns, commandWarmUp = 2000, 50
	conversations, loadRounds   = 200, 3
	loadWarmUp, loadTime        = 10 * time.Second, 15 * time.Second
	// quietAfterPods is how long the real node's network plugin may still work on new pods.
	quietAfterPods = 20 * time.Second

	theDirectCall = "sent straight to the pod"
)

// furtherCommands measures commands in sandboxes that run.
func (n installed) furtherCommands(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "commands-further", Title: "A further command",
		About: "The command is true. The direct call comes from a gateway's pod. The class has gatewayOnly, " +
			"and for 200 sandboxes on one node it requests 2m of CPU."}
	replicas, err := n.GatewayReplicas(ctx)
	if err != nil {
		return section, err
	}
	from, err := framework.NetworkOf(&replicas[0], framework.GatewayName)
	if err != nil {
		return section, err
	}
	for _, play := range []func(context.Context, framework.Network) ([]report.Row, error){n.serial, n.atOnce} {
		rows, err := play(ctx, from)
		if err != nil {
			return section, err
		}
		section.Rows = append(section.Rows, rows...)
	}
	var resident float64
	for i := range replicas {
		process, err := framework.ProcessOf(replicas[i].UID, framework.GatewayName)
		if err != nil {
			return section, err
		}
		own, _ := memoryMiB(process.Pid, "VmHWM")
		resident = max(resident, own)
	}
	section.Rows = append(section.Rows, report.Row{What: "a replica of the gateway", Measure: "resident at most", Unit: report.MiB, Value: resident})
	return section, nil
}

// command returns what sends a conversation's commands through the gateway. Like the direct one, it has a connection of its own.
func (n installed) command(conversation int) func(context.Context) error {
	caller := framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{}}, Token: n.caller.Token}
	return func(ctx context.Context) error {
		return runTrue(ctx, caller, n.url(n.runtime, numbered("s", conversation), initSandbox))
	}
}

// directCommand starts a conversation's sandbox, and returns what sends a command straight to it.
func (n installed) directCommand(ctx context.Context, from framework.Network, conversation int) (func(context.Context) error, error) {
	claim, err := n.acquire(ctx, n.agent, numbered("s", conversation), initSandbox)
	if err != nil {
		return nil, err
	}
	name := sandboxpod.PodName(n.sandboxOf(claim.ClaimUID), 0)
	pod, err := n.Kube.CoreV1().Pods(n.namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	url := "http://" + strings.Replace(claim.Addresses["mcp"], v1alpha1.GatewayOnlyHost, pod.Status.PodIP, 1) + "/mcp"
	caller := framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{DialContext: from.Dial}}}
	return func(ctx context.Context) error { return runTrue(ctx, caller, url) }, nil
}

func (n installed) serial(ctx context.Context, from framework.Network) ([]report.Row, error) {
	const what = "a further command"
	direct, err := n.directCommand(ctx, from, 0)
	if err := errors.Join(err, pause(ctx, quietAfterPods/4)); err != nil {
		return nil, err
	}
	command := n.command(0)
	times, err := measure.InTurns(ctx, commandWarmUp, n.turns(commandTurns),
		measure.Timed(what, func(ctx context.Context, _ int) error { return command(ctx) }),
		measure.Timed(theDirectCall, func(ctx context.Context, _ int) error { return direct(ctx) }))
	if err != nil {
		return nil, err
	}
	return beside(what, times[0], theDirectCall, times[1], targets{p50: report.AtMost(2)}), nil
}

// atOnce has every conversation call its own sandbox without a pause. One call that fails ends it.
func (n installed) atOnce(ctx context.Context, from framework.Network) ([]report.Row, error) {
	if err := n.makeRoom(ctx, n.runtime, "2m"); err != nil {
		return nil, err
	}
	var commands, direct [conversations]func(context.Context) error
	var starts errgroup.Group
	starts.SetLimit(buildersAtOnce)
	for i := range direct {
		commands[i] = n.command(i)
		starts.Go(func() (err error) {
			direct[i], err = n.directCommand(ctx, from, i)
			return err
		})
	}
	if err := errors.Join(starts.Wait(), pause(ctx, quietAfterPods)); err != nil {
		return nil, err
	}
	var through, floor measure.Load
	for range n.turns(loadRounds) {
		if err := n.round(ctx, "a call through the gateway", commands[:], &through); err != nil {
			return nil, err
		}
		if err := n.round(ctx, "a call "+theDirectCall, direct[:], &floor); err != nil {
			return nil, err
		}
	}
	if err := n.profiles.idle(ctx, "a second of 200 idle sandboxes"); err != nil {
		return nil, err
	}
	const what = "200 conversations without pause"
	return append(beside(what, through.Times, theDirectCall, floor.Times, targets{}),
		perSecond(what, through.PerSecond(), theDirectCall, floor.PerSecond(), report.AtLeast(0.6))), nil
}

// round has each conversation repeat its call for a while, and adds the calls after the warm-up to a load.
func (n installed) round(ctx context.Context, what string, calls []func(context.Context) error, to *measure.Load) error {
	return n.profiles.during(what, func() (int, error) {
		var made atomic.Int64
		load, err := measure.Closed(ctx, len(calls), loadWarmUp, loadTime, func(ctx context.Context, i int) error {
			made.Add(1)
			return calls[i](ctx)
		})
		to.Add(load)
		return int(made.Load()), err
	})
}

// makeRoom lets the runtime and the node hold a sandbox for each conversation.
func (n installed) makeRoom(ctx context.Context, runtime, cpu string) error {
	class := framework.MakeClass(runtime + "-" + initSandbox).In(n.namespace)
	patch := func(object client.Object, text string) error {
		return n.Client.Patch(ctx, object, client.RawPatch(types.MergePatchType, []byte(text)))
	}
	return errors.Join(patch(class, `{"spec":{"resources":{"requests":{"cpu":"`+cpu+`"}}}}`),
		patch(framework.MakeRuntime(runtime, n.namespace).Obj(), `{"spec":{"sandbox":{"maxConcurrent":1000}}}`))
}
