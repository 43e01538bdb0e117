package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	// peerTimeout ends a comparison of the short form in which a sandbox never gets ready.
	peerTimeout = 30 * time.Minute
	// inUseFor is how long a sandbox whose writes are counted is kept. Both systems put some writes off for a few seconds.
	inUseFor = 7 * time.Second
	// peerStanding is how many claims stand when memory is read.
	peerStanding = 200
)

// peerFlags have the peer do what this server does by default: cache only its own pods, and answer a burst before it refills a pool.
var peerFlags = []string{"--cache-label-selectors", "--sandbox-warm-pool-replenish-delay=2s"}

// contender is one way to get a sandbox, of this server or of the peer.
type contender struct {
	maker
	pool    pool
	process *rest.Config // leads to its controller's metrics
	target  targets      // what ours is to reach beside it
}

// comparison measures contenders in turns. The first is ours, and the others are its floors.
type comparison struct {
	*Bench
	start      string // warm or cold
	contenders []contender
}

// playPeer measures this server beside kubernetes-sigs/agent-sandbox.
func playPeer(ctx context.Context, b *Bench) (out []report.Section, err error) {
	peer, err := b.StartPeer(ctx, peerFlags...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, peer.Close()) }()
	ctx, cancel := context.WithTimeout(ctx, b.long(peerTimeout))
	defer cancel()
	f, err := b.openField(ctx, unlimited)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	ours := contender{maker: f.poolMaker(), process: b.Servers.List[0].Direct(b.Config)}
	if ours.pool, err = f.makePool(ctx); err != nil {
		return nil, err
	}
	p, err := f.furnishPeer(ctx, f.newBare(peerName, f.place()).pod().Spec, withService)
	if err != nil {
		return nil, err
	}
	theirs := func(m maker, p50 *report.Target) contender {
		return contender{m, p.pool, peer.Metrics, targets{p50: p50}}
	}
	warm := comparison{b, "warm", []contender{ours, theirs(p.claims(), report.AtMost(0.2))}}
	cold := comparison{b, "cold", []contender{
		ours, theirs(p.claims(), nil), theirs(p.maker("the peer's Sandbox", peerSandbox, p.blueprint(withService)), report.AtMost(1)),
		theirs(p.maker("the peer's Sandbox without a Service", peerSandbox, p.blueprint(withoutService)), nil),
	}}
	about := fmt.Sprintf("The floor is agent-sandbox %s with %s, and the same pod: from the create until a watch that is open already shows it Ready. "+
		"A ratio above 1 means that the peer is ahead.", peer.Version, strings.Join(peerFlags, " "))
	for _, part := range []struct {
		id, title string
		measure   func(context.Context) ([]report.Row, error)
	}{
		{"cold", "a sandbox that must be started", cold.times}, {"warm", "a sandbox that stands ready", warm.times},
		{"cold-writes", "writes to the host API for a cold sandbox", cold.writes}, {"warm-writes", "writes to the host API for a warm sandbox", warm.writes},
		{"memory", "memory of the server and of the peer's controller", comparison{b, "cold", cold.contenders[:2]}.memory},
	} {
		b.say("%-10s %s", "peer", part.title)
		rows, err := part.measure(ctx)
		if err != nil {
			return out, err
		}
		out = append(out, report.Section{ID: "peer-" + part.id, Title: "Beside agent-sandbox: " + part.title, About: about, Rows: rows})
	}
	return out, nil
}

// free is how many sandboxes stand free before this many are asked for.
func (c comparison) free(many int) int {
	if c.start == "warm" {
		return many
	}
	return 0
}

// round fills a contender's pool, lets use create this many sandboxes with a prefix, and waits until nothing of either is left. So whoever is
// measured has the machine to itself.
func (c comparison) round(ctx context.Context, who contender, many int, use func(prefix string) error) error {
	prefix := c.start + "-" + rand.String(6)
	if err := who.pool.settle(ctx, c.free(many), 0); err != nil {
		return err
	}
	if err := use(prefix); err != nil {
		return err
	}
	// Scale down only after use: right after a warm burst, it makes agent-sandbox remove some claimed Sandboxes.
	if err := errors.Join(who.pool.scale(ctx, 0), who.clear(ctx, prefix, many)); err != nil {
		return err
	}
	return who.pool.settle(ctx, 0, 0)
}

// demand is a way to ask for this many sandboxes, and how often that is measured.
type demand struct {
	words               string
	many, warmUp, turns int
	ask                 func(m maker, ctx context.Context, prefix string, many int) (measure.Times, error)
}

func (m maker) atOnce(ctx context.Context, prefix string, many int) (measure.Times, error) {
	load, err := m.arrive(ctx, prefix, measure.AtOnce(many))
	return load.Times, err
}

func (m maker) oneAfterTheOther(ctx context.Context, prefix string, many int) (measure.Times, error) {
	times, err := measure.InTurns(ctx, 0, many, measure.Timed(m.name, func(ctx context.Context, i int) error { return m.make(ctx, numbered(prefix, i)) }))
	return times[0], err
}

// times measures how long a sandbox takes under each demand.
func (c comparison) times(ctx context.Context) (rows []report.Row, err error) {
	for _, d := range []demand{
		{"one, on an idle cluster", 1, 2, 40, maker.atOnce},
		{"one after the other", 10, 1, 24, maker.oneAfterTheOther},
		{"20 at once", 20, 0, 3, maker.atOnce},
		{"100 at once", 100, 0, 1, maker.atOnce},
		{"200 at once", 200, 0, 1, maker.atOnce},
	} {
		more, err := c.timesUnder(ctx, d)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

func (c comparison) timesUnder(ctx context.Context, d demand) (rows []report.Row, err error) {
	what := c.start + ", " + d.words
	times := make([]measure.Times, len(c.contenders))
	var paths []measure.Path
	for i, who := range c.contenders {
		paths = append(paths, measure.Timed(who.name, func(ctx context.Context, turn int) error {
			return c.round(ctx, who, d.many, func(prefix string) error {
				took, err := d.ask(who.maker, ctx, prefix, d.many)
				if turn >= d.warmUp {
					times[i] = append(times[i], took...)
				}
				return err
			})
		}))
	}
	if _, err := measure.InTurns(ctx, d.warmUp, c.turns(d.turns), paths...); err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	for i, other := range c.contenders[1:] {
		rows = append(rows, beside(what+", beside "+other.name, times[0], other.name, times[i+1], other.target)...)
	}
	return rows, nil
}

// writes counts what anybody writes to the host API for a sandbox: until its caller has it, and in its whole life, which for a warm one includes
// that its pool creates another.
func (c comparison) writes(ctx context.Context) ([]report.Row, error) {
	return c.figures(c.start, report.Count, []string{"writes until the answer", "writes of a life", "Events of a life"}, func(who contender) ([]float64, error) {
		if err := who.pool.settle(ctx, c.free(livesCounted), 0); err != nil {
			return nil, err
		}
		prefix := c.start + "-" + rand.String(6)
		var answer spent
		life, err := c.during(ctx, func() (err error) {
			answer, err = c.during(ctx, func() error {
				_, err := who.atOnce(ctx, prefix, livesCounted)
				return err
			})
			if err != nil {
				return err
			}
			return errors.Join(pause(ctx, inUseFor), who.clear(ctx, prefix, livesCounted), who.pool.settle(ctx, c.free(livesCounted), 0))
		})
		if err != nil {
			return nil, err
		}
		each := func(s spent, events bool) float64 { return perLife(countWrites(s[kubeAPIServer].HostWrites(), events)) }
		return []float64{each(answer, false), each(life, false), each(life, true)}, who.pool.settle(ctx, 0, 0)
	})
}

// memory reads what each process holds while many claims stand.
func (c comparison) memory(ctx context.Context) ([]report.Row, error) {
	return c.figures(fmt.Sprintf("%d claims", peerStanding), report.MiB, []string{"resident", "heap"}, func(who contender) (out []float64, err error) {
		err = c.round(ctx, who, peerStanding, func(prefix string) error {
			if _, err := who.atOnce(ctx, prefix, peerStanding); err != nil {
				return err
			}
			if err := who.pool.settle(ctx, 0, peerStanding); err != nil {
				return err
			}
			resident, heap, err := who.memoryMiB(ctx)
			out = []float64{resident, heap}
			return err
		})
		return out, err
	})
}

// memoryMiB reads the memory of a contender's controller after a garbage collection.
func (c contender) memoryMiB(ctx context.Context) (resident, heap float64, _ error) {
	reading, err := readAfterGC(ctx, c.name, c.process)
	if err != nil {
		return 0, 0, err
	}
	residentBytes, heapBytes := reading.Memory()
	return float64(residentBytes) / (1 << 20), float64(heapBytes) / (1 << 20), nil
}

// figures takes some measures of each contender, and gives ours beside each of the others'.
func (c comparison) figures(what string, unit report.Unit, measures []string, of func(contender) ([]float64, error)) ([]report.Row, error) {
	ours, err := of(c.contenders[0])
	if err != nil {
		return nil, err
	}
	var rows []report.Row
	for _, other := range c.contenders[1:] {
		theirs, err := of(other)
		if err != nil {
			return nil, err
		}
		for i, name := range measures {
			rows = append(rows, report.Row{What: what + ", beside " + other.name, Measure: name, Unit: unit, Value: ours[i], Floor: &theirs[i], FloorName: other.name})
		}
	}
	return rows, nil
}
