package capacity

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func (w *world) describe(cache *pairCache) (out []string) {
	var p scheduling.Capacity
	runtime := client.ObjectKey{Namespace: setuptest.Namespace, Name: setuptest.RuntimeName}
	require.NoError(w, cache.read(w.Context(), w.Own, runtime, &p))
	for _, claim := range p.Claims {
		out = append(out, "claim "+claim.Name)
	}
	for _, s := range p.Sandboxes {
		out = append(out, "Sandbox "+s.Name)
	}
	for _, pair := range p.Settled {
		out = append(out, pair.Claim.Name+" with "+pair.Sandbox.Name)
	}
	return out
}

// createPair creates a Bound claim and its Sandbox.
func (w *world) createPair(claimName, sandboxName string) (*v1alpha1.SandboxClaim, *v1alpha1.Sandbox) {
	claim := setuptest.Claim(claimName)
	claim.Status.Phase, claim.Status.SandboxName = v1alpha1.PhaseBound, sandboxName
	s := setuptest.Sandbox(claim)
	s.Name = sandboxName
	w.Create(claim, s)
	return claim, s
}

func TestPairCache_AfterAnyEvents_EqualsAFullRead(t *testing.T) {
	w, random := newWorld(t), rand.New(rand.NewPCG(1, 2))
	var objects []client.Object
	for _, names := range [][2]string{{"a", "sa"}, {"b", "sb"}, {"c", "sc"}, {"d", "sd"}, {"sa", "b"}} {
		claim, s := w.createPair(names[0], names[1])
		objects = append(objects, claim, s)
	}
	second := setuptest.Sandbox(setuptest.Claim("c"))
	w.Create(second)
	objects = append(objects, second)
	for step := range 600 {
		object := objects[random.IntN(len(objects))]
		key := setup.Ref(object).Kind + " " + object.GetName()
		w.Lags[key] = nil
		if random.IntN(3) > 0 {
			delete(w.Lags, key)
		}
		w.r.pairs.invalidate(object)
		if random.IntN(3) == 0 {
			require.ElementsMatch(t, w.describe(&pairCache{}), w.describe(&w.r.pairs), "step %d", step)
		}
	}
}

func TestPairCache_BeforeTheEvents_HasANewSandbox_AndReadsNoSettledPair(t *testing.T) {
	w := newWorld(t, setuptest.Claim("new"))
	w.createPair("a", "sa")
	_, _, err := w.pass()
	require.NoError(t, err)
	w.Lags["SandboxClaim a"] = nil
	want := []string{"claim new", "Sandbox " + w.status("new").SandboxName, "a with sa"}
	require.Equal(t, want, w.describe(&w.r.pairs))
}
