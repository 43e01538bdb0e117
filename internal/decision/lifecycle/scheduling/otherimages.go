package scheduling

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// A claim that no free Sandbox fits can get one whose pod takes another image.

// NodeImages has the names of the images that each node reports.
type NodeImages map[string]sets.Set[string]

// NodesToCompare returns the nodes whose NodeImages can affect the decision.
func (p Capacity) NodesToCompare() sets.Set[string] {
	nodes := sets.New[string]()
	for _, s := range p.Sandboxes {
		if IsFree(s) && reuse.TakesOtherImages(s) {
			nodes.Insert(s.Status.NodeName)
		}
	}
	if len(nodes) < 2 || !slices.ContainsFunc(p.Claims, WaitsForPod) {
		return nil
	}
	return nodes
}

// WaitsForPod reports whether a claim is new, or lacks the capacity that a free pod would give it.
func WaitsForPod(claim *v1alpha1.SandboxClaim) bool {
	return claim.Status.Phase == "" || lifecycle.WaitsForCapacity(claim) || lifecycle.ReportsNoCapacity(claim.Status.Conditions)
}

// fitsWithImage reports whether a Sandbox can take the image of a spec, and then Fits it.
func fitsWithImage(s *v1alpha1.Sandbox, want *v1alpha1.SandboxSpec) bool {
	if !reuse.TakesOtherImages(s) {
		return false
	}
	rest := *want
	rest.Class.Image = s.Spec.Class.Image
	return Fits(s, &rest)
}

// findForImage returns the index of the best Sandbox that fitsWithImage, or -1. That is one whose node has the image,
// and then one that needs a restart anyway.
func (s *freeList) findForImage(want *v1alpha1.SandboxSpec) int {
	if !want.Class.Reuse || len(s.free) == 0 {
		return -1
	}
	image := patterns.NormalizeImage(want.Class.Image)
	best, bestScore := -1, -1
	for i, one := range s.free {
		score := 0
		if s.images[one.Status.NodeName].Has(image) {
			score += 2
		}
		if one.Unclean() {
			score++
		}
		if score > bestScore && usefulnessOf(one, s.now) <= starts && fitsWithImage(one, want) {
			best, bestScore = i, score
		}
	}
	return best
}

// assign gives a free Sandbox to a claim that wants this spec.
func assign(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, want *v1alpha1.SandboxSpec) Placement {
	placement := Placement{Claim: claim, Verdict: lifecycle.FollowFor(claim, s), Sandbox: s}
	if image := want.Class.Image; image != s.Spec.Class.Image {
		placement.Image = image
		placement.Verdict = lifecycle.Pending(v1alpha1.ReasonCleaning, lifecycle.ChangingMessage(image))
	}
	return placement
}
