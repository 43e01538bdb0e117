package scenario

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	theWorkspace, theNoWorkspace = "with a workspace", "without a workspace"
	// theSame is the ratio up to which two medians count as equal.
	theSame = 1.1
	// realTurns is how often a sandbox is started on the real node.
	realTurns = 6
	// mostColdTurns keeps the sandboxes of all turns within what one node holds.
	mostColdTurns = 18
)

// onVolume is a field whose namespace has a workspace volume, which is a folder of this machine.
type onVolume struct {
	*field
	volume framework.Volume
}

// withVolume plays each of the measurements in a field of its own.
func withVolume(measurements ...func(onVolume, context.Context) (report.Section, error)) func(context.Context, *Bench) ([]report.Section, error) {
	return func(ctx context.Context, b *Bench) (out []report.Section, err error) {
		for _, play := range measurements {
			f, err := b.openField(ctx, unlimited)
			if err != nil {
				return out, err
			}
			var section report.Section
			workspace := framework.MakeWorkspace(f.namespace)
			volume, err := b.VolumeOf(ctx, workspace)
			if err = errors.Join(err, b.Client.Create(ctx, workspace)); err == nil {
				section, err = play(onVolume{f, volume}, ctx)
			}
			if err := errors.Join(err, f.close(ctx), b.Client.Delete(context.WithoutCancel(ctx), workspace)); err != nil {
				return out, err
			}
			out = append(out, section)
		}
		return out, nil
	}
}

// warmAcquires measures acquires from two pools, of which one has workspaces.
func (v onVolume) warmAcquires(ctx context.Context) (report.Section, error) {
	return v.warmAcquiresOf(ctx, "workspace", workspaceOnFake, "a workspace")
}

// coldAcquires measures what a workspace adds to a cold start, and how much of that is the init container's.
func (v onVolume) coldAcquires(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "workspace-cold", Title: "A new claim with a workspace, on the real node",
		About: "The floors are the same class with toolServer as root, which has only the init container prepare and no workspace, and with neither."}
	var paths []measure.Path
	for _, sandbox := range []string{workspaceOnReal, withPrepare, onReal} {
		ours, _ := v.makers(sandbox)
		// The sandboxes stay, because the pod that removes their directories would start during a later turn.
		paths = append(paths, measure.Path{Name: sandbox, Take: func(ctx context.Context, turn int) (time.Duration, error) {
			if err := desynchronize(ctx); err != nil {
				return 0, err
			}
			began := time.Now()
			err := ours.make(ctx, numbered(sandbox, turn))
			return time.Since(began), err
		}})
	}
	times, err := measure.InTurns(ctx, freshWarmUp, min(v.turns(realTurns), mostColdTurns), paths...)
	if err != nil {
		return section, err
	}
	section.Rows = append(beside(theWorkspace+", beside prepare", times[0], "with toolServer", times[1], targets{p50: report.AtMost(theSame)}),
		beside(theWorkspace, times[0], theNoWorkspace, times[2], targets{})...)
	return section, nil
}

// desynchronize pauses for a random part of a second. The kubelet looks at its containers once a second, and a turn that began when
// the last one ended would always meet that at the same point.
func desynchronize(ctx context.Context) error { return pause(ctx, rand.N(time.Second)) }
