package scenario

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	gatewayTurns, gatewayWarmUp = 1000, 50
	firstCalls                  = 20
	conversations               = 200
	// quietAfterPods is how long the real node's network plugin may still work on new pods.
	quietAfterPods                = 20 * time.Second
	theGatewayCall, theDirectCall = "a call through the gateway", "dialled directly"
)

// atGateway is a field whose agent calls the gateway's two replicas in turns.
type atGateway struct {
	*field
	gateway *framework.Gateway
	caller  framework.ToolCaller
	pool    pool
}

// playGateway measures what the gateway adds to a tool call.
func playGateway(ctx context.Context, b *Bench) (out []report.Section, err error) {
	if err := b.LoadToolImages(ctx); err != nil {
		return nil, err
	}
	gateway, stop, err := b.StartGateway(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	f, err := b.openField(ctx, unlimited)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	g := &atGateway{field: f, gateway: gateway, caller: framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: conversations}}}}
	if g.caller.Token, err = b.GatewayToken(ctx, f.namespace, f.runtime+"-facade"); err != nil {
		return nil, err
	}
	if g.pool, err = f.makePoolOf(ctx, withTools); err != nil {
		return nil, err
	}
	section := report.Section{ID: "gateway", Title: "The gateway, on the real node",
		About: "The tool is list_files of an empty folder. The direct call comes from a gateway's pod, and the GET of the claim goes through the aggregator."}
	for _, play := range []func(context.Context) ([]report.Row, error){g.serial, g.first, g.atOnce} {
		rows, err := play(ctx)
		if err != nil {
			return nil, err
		}
		section.Rows = append(section.Rows, rows...)
	}
	return []report.Section{section}, nil
}

func (g *atGateway) call(ctx context.Context, conversation int) error {
	replica := g.gateway.Replicas[conversation%len(g.gateway.Replicas)].Status.PodIP
	_, err := g.caller.Call(ctx, fmt.Sprintf("http://%s:8080/mcp/%s/%s/%s/%s", replica, g.namespace, g.runtime, numbered("s", conversation), withTools), "list_files", "{}")
	return err
}

// floor returns the two things that a call through the gateway cannot do without.
func (g *atGateway) floor(ctx context.Context, conversation int) (direct, get measure.Path, err error) {
	claim, err := g.acquire(ctx, g.agent, numbered("s", conversation), withTools)
	if err != nil {
		return direct, get, err
	}
	from, err := framework.NetworkOf(&g.gateway.Replicas[0], framework.GatewayName)
	caller := framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{DialContext: from.Dial}}}
	direct = measure.Timed(theDirectCall, func(ctx context.Context, _ int) error {
		_, err := caller.Call(ctx, "http://"+claim.Addresses["mcp"]+"/mcp", "list_files", "{}")
		return err
	})
	return direct, measure.Timed("a GET", func(ctx context.Context, _ int) error { return g.get(ctx, g.agent, claim.ClaimName) }), err
}

func (g *atGateway) serial(ctx context.Context) ([]report.Row, error) {
	direct, get, err := g.floor(ctx, 0)
	if err := errors.Join(err, pause(ctx, quietAfterPods/4)); err != nil {
		return nil, err
	}
	through := measure.Timed(theGatewayCall, func(ctx context.Context, _ int) error { return g.call(ctx, 0) })
	times, err := measure.InTurns(ctx, gatewayWarmUp, g.turns(gatewayTurns), through, direct, get)
	if err != nil {
		return nil, err
	}
	more := measure.Milliseconds(times[0].At(0.5) - times[1].At(0.5) - times[2].At(0.5))
	return append(slices.Concat(beside(theGatewayCall, times[0], theDirectCall, times[1], targets{}), alone(get.Name, times[2])),
		report.Row{What: theGatewayCall, Measure: "more than both at p50", Unit: report.Milliseconds, Value: more, Target: report.AtMost(2)}), nil
}

// first measures calls that take a free sandbox, while the pool makes the next ones.
func (g *atGateway) first(ctx context.Context) ([]report.Row, error) {
	direct, _, err := g.floor(ctx, 0)
	if err := errors.Join(err, g.pool.settle(ctx, firstCalls, 1), pause(ctx, quietAfterPods)); err != nil {
		return nil, err
	}
	taken := 0
	first := measure.Timed("the first call, with a free sandbox", func(ctx context.Context, _ int) error { taken++; return g.call(ctx, taken) })
	times, err := measure.InTurns(ctx, 0, firstCalls, first, direct)
	if err != nil {
		return nil, err
	}
	more := measure.Milliseconds(times[0].At(0.5) - times[1].At(0.5))
	return append(beside(first.Name, times[0], theDirectCall, times[1], targets{}),
		report.Row{What: first.Name, Measure: "more at p50", Unit: report.Milliseconds, Value: more, Target: report.AtMost(50)}), g.pool.scale(ctx, 0)
}

// atOnce has every conversation call its own sandbox without a pause. One call that fails ends it.
func (g *atGateway) atOnce(ctx context.Context) ([]report.Row, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*settleTimeout) // The node may have no room for so many.
	defer cancel()
	var floors [conversations][2]measure.Path
	var starts errgroup.Group
	starts.SetLimit(8)
	for i := range floors {
		starts.Go(func() (err error) { floors[i][0], floors[i][1], err = g.floor(ctx, i); return err })
	}
	if err := errors.Join(starts.Wait(), pause(ctx, quietAfterPods)); err != nil {
		return nil, err
	}
	through, err := measure.Closed(ctx, conversations, 5*time.Second, 15*time.Second, g.call)
	if err != nil {
		return nil, err
	}
	floor, err := measure.Closed(ctx, conversations, 5*time.Second, 15*time.Second, func(ctx context.Context, i int) error {
		_, called := floors[i][0].Take(ctx, 0)
		_, read := floors[i][1].Take(ctx, 0)
		return errors.Join(called, read)
	})
	replica, notFound := framework.ProcessOf(g.gateway.Replicas[0].UID, framework.GatewayName)
	if err := errors.Join(err, notFound); err != nil {
		return nil, err
	}
	const what, both = "200 conversations at once", "a direct call and a GET"
	resident, _ := memoryMiB(replica.Pid, "VmHWM")
	return append(beside(what, through.Times, both, floor.Times, targets{}), perSecond(what, through.PerSecond(), both, floor.PerSecond(), nil),
		report.Row{What: "one of the two replicas", Measure: "resident at most", Unit: report.MiB, Value: resident}), nil
}
