package scheduling

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

func TestTwoPools_TheCapacityIsTooSmallForBoth_ShareIt(t *testing.T) {
	type sandboxes = []*v1alpha1.Sandbox
	web := func(s *v1alpha1.Sandbox) { s.Spec.PoolName, s.Spec.Sandbox = "web", "web" }
	ending := func(s *v1alpha1.Sandbox) { s.DeletionTimestamp = &metav1.Time{Time: fixture.Now} }
	a, b, c := free("a"), free("b"), free("c")
	for name, tt := range map[string]struct {
		maxConcurrent int32
		sandboxes     sandboxes
		shell, web    string
	}{
		"one has all: it gives one up":               {3, sandboxes{a, b, c}, "+0 -[c] CeilingReached", "+0 -[] CeilingReached"},
		"that one is ending: nothing else goes":      {3, sandboxes{a, b, free("c", ending)}, "+0 -[] CeilingReached", "+0 -[] CeilingReached"},
		"it has gone: the other pool gets its share": {3, sandboxes{a, b}, "+0 -[] CeilingReached", "+1 -[] CeilingReached"},
		"shared: it stays so":                        {3, sandboxes{a, b, free("x", web)}, "+0 -[] CeilingReached", "+0 -[] CeilingReached"},
		"shared the other way: it stays so too":      {3, sandboxes{a, free("x", web), free("y", web)}, "+0 -[] CeilingReached", "+0 -[] CeilingReached"},
		"the other works: it gets half":              {4, sandboxes{a, b, c, free("x", web)}, "+0 -[c] CeilingReached", "+0 -[] CeilingReached"},
		"the other cannot start: it gets no more":    {4, sandboxes{a, b, c, free("x", web, broken)}, "+0 -[] PoolFull", "+0 -[] BackOff"},
		"its Sandboxes are outdated: one makes way": {4, sandboxes{free("a", outdated), free("b", outdated), free("x", web), free("y", web)},
			"+0 -[b] CeilingReached", "+0 -[] CeilingReached"},
		"enough for both": {6, sandboxes{a, free("x", web)}, "+2 -[] Filling", "+2 -[] Filling"},
	} {
		second := poolOf(3)
		second.Object.Name, second.Object.Spec.Sandbox, second.Request.Sandbox = "web", "web", "web"
		p := Capacity{Runtime: ceilings(tt.maxConcurrent, 3), Sandboxes: tt.sandboxes, Classes: anyClass, Pools: []Pool{poolOf(3), second}, Now: fixture.Now}
		plans := p.Decide().Pools
		assert.Equal(t, []string{tt.shell, tt.web}, []string{planned(plans[0]), planned(plans[1])}, name)
	}
}
