package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	warmTurns, warmWarmUp = 40, 5
	// warmBurstTurns is how often each burst is played. One burst lasts less than a second, so whatever else the machine does then would decide its figure.
	warmBurstTurns = 5

	theWarm = "acquire of a free sandbox"
)

// warmBurst is how many free sandboxes are asked for at once, and within how many milliseconds a share of them is to be Bound on two cores.
type warmBurst struct {
	many          int
	share, within float64
}

var warmBursts = []warmBurst{{100, 0.99, 500}, {200, 1, 1500}}

// warm is a field with a pool, and with one claim that is there to be read.
type warm struct {
	maker
	pool
	get func(context.Context, int) error
}

// playWarm measures acquires of sandboxes that stand free.
func playWarm(ctx context.Context, b *Bench) (out []report.Section, err error) {
	f, err := b.openField(ctx, unlimited)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	standing, err := f.acquire(ctx, f.agent, "standing", f.place())
	if err != nil {
		return nil, err
	}
	w := warm{maker: f.poolMaker(), get: func(ctx context.Context, _ int) error { return f.get(ctx, f.agent, standing.ClaimName) }}
	if w.pool, err = f.makePool(ctx); err != nil {
		return nil, err
	}
	serial, err := w.serial(ctx)
	if err != nil {
		return nil, err
	}
	bursts, err := w.bursts(ctx)
	return []report.Section{serial, bursts}, err
}

func (w warm) serial(ctx context.Context) (report.Section, error) {
	turns := w.turns(warmTurns)
	if err := w.settle(ctx, warmWarmUp+turns, 1); err != nil {
		return report.Section{}, err
	}
	acquire := func(ctx context.Context, turn int) error { return w.make(ctx, numbered("warm", turn)) }
	times, err := measure.InTurns(ctx, warmWarmUp, turns, measure.Timed(theWarm, acquire), measure.Timed(theGet, w.get))
	if err != nil {
		return report.Section{}, err
	}
	return report.Section{ID: "warm", Title: "Acquire of a sandbox that stands free, one at a time",
		About: "Each acquire is for a new session, and all their sandboxes stood free before the first. The floor is a GET of a claim by the same caller.",
		Rows:  beside(theWarm, times[0], theGet, times[1], targets{p50: report.AtMost(2.5)}),
		Plots: []report.Plot{distribution("A free sandbox", line{w.name, times[0]}, line{theGet, times[1]})},
	}, w.clear(ctx, "warm", warmWarmUp+turns)
}

func (w warm) bursts(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "warm-burst", Title: "Acquires of sandboxes that stand free, many at once",
		About: "Each of another session, all at the same moment, by one ServiceAccount, for as many sandboxes as stand free. The floor is as many GETs of a claim."}
	for _, burst := range warmBursts {
		if err := w.addBurst(ctx, &section, burst); err != nil {
			return section, err
		}
	}
	return section, nil
}

// addBurst plays a burst several times, each from a pool that has just been filled, and adds its figures to the section.
func (w warm) addBurst(ctx context.Context, section *report.Section, burst warmBurst) error {
	var acquires, gets, boundAfter measure.Times
	for turn := range w.turns(warmBurstTurns) {
		if err := w.settle(ctx, burst.many, 1); err != nil {
			return err
		}
		floor, err := measure.Open(ctx, measure.AtOnce(burst.many), w.get)
		if err != nil {
			return err
		}
		prefix := numbered(numbered("burst", burst.many), turn)
		took, err := w.atOnce(ctx, prefix, burst.many)
		if err != nil {
			return err
		}
		acquires, gets, boundAfter = append(acquires, took...), append(gets, floor.Times...), append(boundAfter, took.At(burst.share))
		if err := w.clear(ctx, prefix, burst.many); err != nil {
			return err
		}
	}
	what, bound := fmt.Sprintf("%s, %d at once", theWarm, burst.many), fmt.Sprintf("%.0f %% Bound after", 100*burst.share)
	section.Rows = append(section.Rows, beside(what, acquires, theGet, gets, targets{})...)
	section.Rows = append(section.Rows,
		report.Row{What: what, Measure: fmt.Sprintf("%s, median of %d bursts", bound, len(boundAfter)), Unit: report.Milliseconds,
			Value: measure.Milliseconds(boundAfter.At(0.5)), Target: report.AtMost(burst.within)},
		report.Row{What: what, Measure: bound + ", slowest burst", Unit: report.Milliseconds, Value: measure.Milliseconds(boundAfter.At(1))})
	section.Plots = append(section.Plots, distribution(what, line{w.name, acquires}, line{theGet, gets}))
	return nil
}

// warmAcquiresOf measures acquires from two pools, of which the special one has a feature.
func (f *field) warmAcquiresOf(ctx context.Context, id, special, feature string) (report.Section, error) {
	with, without := "with "+feature, "without "+feature
	section := report.Section{ID: id, Title: "Acquire of a free sandbox " + with + ", on fake nodes",
		About: "All sandboxes stood free before the first acquire. The floor is a free sandbox of the same class " + without + "."}
	if f.place() != onFake {
		section.NotMeasured = "it needs fake nodes"
		return section, nil
	}
	turns := f.turns(3 * warmTurns) // with fewer, two medians differ by more than the target allows by chance
	var paths []measure.Path
	for i, sandbox := range []string{special, onFake} {
		p, err := f.makePoolOf(ctx, sandbox)
		if err != nil {
			return section, err
		}
		if err := p.settle(ctx, warmWarmUp+turns, i*(warmWarmUp+turns)); err != nil {
			return section, err
		}
		ours, _ := f.makers(sandbox)
		paths = append(paths, measure.Timed(sandbox, func(ctx context.Context, turn int) error { return ours.make(ctx, numbered(sandbox, turn)) }))
	}
	if err := pause(ctx, 20*time.Second); err != nil { // the real node's network plugin still works on so many policies
		return section, err
	}
	times, err := measure.InTurns(ctx, warmWarmUp, turns, paths...)
	if err != nil {
		return section, err
	}
	section.Rows = beside(theWarm+" "+with, times[0], without, times[1], targets{p50: report.AtMost(theSame)})
	section.Plots = []report.Plot{distribution("A free sandbox", line{with, times[0]}, line{without, times[1]})}
	return section, nil
}
