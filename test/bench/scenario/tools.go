package scenario

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const toolsTurns = 6

// playTools measures what the init containers add to a cold start.
func playTools(ctx context.Context, b *Bench) (out []report.Section, err error) {
	section := report.Section{ID: "tools", Title: "A new claim whose class has toolServer, on the real node", About: "The floor is a claim of the same class without it."}
	if err := b.LoadToolImages(ctx); err != nil {
		return nil, err
	}
	f, err := b.openField(ctx, unlimited)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	with := measure.Path{Name: "acquire with toolServer", Take: (&lives{field: f, where: withTools}).claim}
	without := measure.Path{Name: "without", Take: (&lives{field: f, where: onReal}).claim}
	times, err := measure.InTurns(ctx, freshWarmUp, b.turns(toolsTurns), with, without)
	if err != nil {
		return nil, err
	}
	section.Rows = beside(with.Name, times[0], without.Name, times[1], targets{})
	return []report.Section{section}, nil
}

// servesTools asks for so little that 200 such sandboxes fit on two cores.
func servesTools(s *v1alpha1.SandboxClassSpec) {
	s.ToolServer, s.Resources.Requests[corev1.ResourceCPU] = &v1alpha1.ToolServer{}, resource.MustParse("2m")
}
