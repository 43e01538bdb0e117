package scenario

import (
	"context"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// wakes measures the acquire of a suspended sandbox beside that of a new one.
func (v onVolume) wakes(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "wake", Title: "Waking a suspended sandbox, on the real node",
		About: "From the acquire until it answers Bound. The floor is a new claim of the same class. Each sandbox is suspended before the next turn."}
	take := func(ctx context.Context, session string) (time.Duration, error) {
		if err := desynchronize(ctx); err != nil {
			return 0, err
		}
		began := time.Now()
		got, err := v.acquire(ctx, v.agent, session, sleepsOnReal)
		if err != nil {
			return 0, err
		}
		took := time.Since(began)
		return took, v.IdleOvernight(ctx, v.namespace, got.ClaimName)
	}
	if _, err := take(ctx, "sleeper"); err != nil {
		return section, err
	}
	times, err := measure.InTurns(ctx, freshWarmUp, v.turns(realTurns),
		measure.Path{Name: "wake", Take: func(ctx context.Context, _ int) (time.Duration, error) { return take(ctx, "sleeper") }},
		measure.Path{Name: "cold", Take: func(ctx context.Context, turn int) (time.Duration, error) { return take(ctx, numbered("cold", turn)) }})
	if err != nil {
		return section, err
	}
	section.Rows = beside("a wake", times[0], "a cold start", times[1], targets{p50: report.AtMost(theSame)})
	return section, nil
}
