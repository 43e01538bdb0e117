package scheduling

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// cleanWith returns a reused Sandbox that is Ready on a node of the same name.
func cleanWith(name, image string) *v1alpha1.Sandbox {
	s := free(name, freedAgo(0))
	s.Spec.Class.Image = image
	s.Status.Use = &v1alpha1.SandboxUse{Number: 1, Image: image}
	s.Status.Phase = v1alpha1.SandboxReady
	s.Status.NodeName = name
	return s
}

func TestClaims_TakeAPodWithTheImage_ThenANodeWithIt_ThenAnyPodThatCanChange(t *testing.T) {
	unclean, fixed, otherClass := cleanWith("unclean", "a"), cleanWith("fixed", "a"), cleanWith("other", "a")
	unclean.Spec.Reuses++
	fixed.Status.Use.Image = ""
	otherClass.Spec.Class.Hostname = "other"
	p := withReuse(9, fixed, fixture.Waiter("a", 0), fixture.Waiter("b", 1), fixture.Waiter("c", 2), fixture.Waiter("d", 3), fixture.Waiter("e", 4))
	p.Classes = Classes{{}: {Reuse: true, Image: "b"}}
	p.Sandboxes = append(p.Sandboxes, unclean, otherClass,
		cleanWith("any", "a"), cleanWith("node", "a"), cleanWith("same", "b"))
	assert.Contains(t, p.NodesToCompare(), "node")
	p.NodeImages = NodeImages{"node": sets.New("docker.io/library/b:latest")}

	placements := p.Decide().Placements
	for i, want := range []string{"same  Bound", "node b Pending", "unclean b Pending", "any b Pending"} {
		got := placements[i]
		assert.Equal(t, want, got.Sandbox.Name+" "+got.Image+" "+string(got.Verdict.Phase))
	}
	assert.NotNil(t, placements[4].Create)
}

func TestPool_ReplacesAPodOfAnotherImage_OnceNoClaimHasTakenIt(t *testing.T) {
	p := withReuse(9, cleanWith("used", "a"))
	p.Pools = []Pool{poolOf(1)}
	p.Pools[0].Class = &v1alpha1.SandboxClassSpec{Reuse: true, Image: "b"}
	assert.Zero(t, p.Decide().Pools[0].Create)
	p.Now = fixture.Now.Add(reuse.Linger)
	assert.Equal(t, 1, p.Decide().Pools[0].Create)
}
