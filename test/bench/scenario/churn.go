package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// Each side is measured in consecutive rounds, which together take ten minutes.
const churnRounds, churnRound = 5, 2 * time.Minute

// churned has one figure for each round.
type churned struct{ perSecond, resident, heap []float64 }

// playChurn creates and ends sandboxes without a pause, beside kubernetes-sigs/agent-sandbox.
func playChurn(ctx context.Context, b *Bench) (_ []report.Section, err error) {
	peer, err := b.StartPeer(ctx, peerFlags...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, peer.Close()) }()
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	f, err := b.openGatewayOnlyField(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	p, err := f.furnishPeer(ctx, f.newBare(peerName, f.place()).pod().Spec, withoutService)
	if err != nil {
		return nil, err
	}
	claims, _ := f.makers(f.place())
	ours, err := f.churn(ctx, contender{maker: claims, process: b.Servers.List[0].Direct(b.Config)})
	if err != nil {
		return nil, err
	}
	theirs, err := f.churn(ctx, contender{maker: p.claims(), process: peer.Metrics})
	if err != nil {
		return nil, err
	}
	about := fmt.Sprintf("%d callers each create a sandbox without a pool, wait until it is ready, end it, and wait "+
		"until it has gone. The floor is agent-sandbox %s with the same pod. Neither side has Services.",
		fillers, peer.Version)
	rows := append(churnRows(ours, theirs, p.claims().name), f.profiles.rows()...)
	return []report.Section{{ID: "churn", Title: "Create and end for ten minutes", About: about, Rows: rows}}, nil
}

func (f *field) churn(ctx context.Context, who contender) (out churned, _ error) {
	var begun atomic.Int64
	life := func(ctx context.Context, _ int) error {
		name := numbered("churn", int(begun.Add(1)))
		if err := who.make(ctx, name); err != nil {
			return err
		}
		return who.remove(ctx, name)
	}
	for range churnRounds {
		var load measure.Load
		err := f.profiles.during("a life by "+who.name, func() (_ int, err error) {
			before := begun.Load()
			load, err = measure.Closed(ctx, fillers, 0, churnRound, life)
			return int(begun.Load() - before), errors.Join(err, f.awaitNoPods(ctx))
		})
		if err != nil {
			return out, err
		}
		resident, heap, err := who.memoryMiB(ctx)
		if err != nil {
			return out, err
		}
		f.say("           %s: %.1f lives a second, %.0f MiB of heap", who.name, load.PerSecond(), heap)
		out.perSecond = append(out.perSecond, load.PerSecond())
		out.resident = append(out.resident, resident)
		out.heap = append(out.heap, heap)
	}
	return out, nil
}

// churnRows compares the memory of the last round with that of the second, because the first still fills caches.
func churnRows(ours, theirs churned, peer string) (rows []report.Row) {
	for i := range churnRounds {
		what := fmt.Sprint("lives in round ", i+1)
		rows = append(rows, perSecond(what, ours.perSecond[i], peer, theirs.perSecond[i], nil))
	}
	median := func(figures []float64) float64 { return slices.Sorted(slices.Values(figures))[len(figures)/2] }
	growth := func(what, name string, figures []float64, target *report.Target) report.Row {
		return report.Row{
			What: what + " after the last round", Measure: name, Unit: report.MiB, Value: figures[churnRounds-1],
			Floor: &figures[1], FloorName: "after the second", Target: target,
		}
	}
	return append(rows,
		perSecond("lives in the median round", median(ours.perSecond), peer, median(theirs.perSecond),
			report.AtLeast(3)),
		growth("this server", "heap", ours.heap, report.AtMost(1.1)),
		growth("this server", "resident", ours.resident, report.AtMost(1.1)),
		growth("the peer", "heap", theirs.heap, nil),
		growth("the peer", "resident", theirs.resident, nil))
}
