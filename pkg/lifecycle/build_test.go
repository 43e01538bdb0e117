package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var buildBegan = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func runningBuild(id string, names ...string) *v1alpha1.SandboxBuild {
	recipe := &v1alpha1.BuildRecipe{Steps: []v1alpha1.BuildStep{{Instruction: "RUN", Args: []string{"a"}, Title: id}}}
	return &v1alpha1.SandboxBuild{
		ObjectMeta: metav1.ObjectMeta{Name: id, UID: "uid"},
		Spec:       v1alpha1.SandboxBuildSpec{AgentRuntimeUID: "runtime", Names: names, Recipe: recipe},
		Status: v1alpha1.SandboxBuildStatus{
			Phase: v1alpha1.SnapshotRunning, StartedAt: &metav1.MicroTime{Time: buildBegan}, Key: "key",
		},
	}
}

func TestBuildToFollow_IsOnlyAnEqualOneOfTheSameRuntimeThatRunsItself(t *testing.T) {
	build := runningBuild("own", "name")
	assert.Equal(t, "other", BuildToFollow(build, []*v1alpha1.SandboxBuild{build, runningBuild("other")}))
	for what, change := range map[string]func(*v1alpha1.SandboxBuild){
		"runtime":  func(b *v1alpha1.SandboxBuild) { b.Spec.AgentRuntimeUID = "stranger" },
		"network":  func(b *v1alpha1.SandboxBuild) { b.Spec.Settings.NoNetwork = true },
		"files":    func(b *v1alpha1.SandboxBuild) { b.Spec.Recipe.Steps[0].Files = "hash" },
		"ended":    func(b *v1alpha1.SandboxBuild) { b.Status.Phase = v1alpha1.SnapshotFailed },
		"follower": func(b *v1alpha1.SandboxBuild) { b.Status.Follows = "own" },
	} {
		other := runningBuild("other")
		change(other)
		assert.Empty(t, BuildToFollow(build, []*v1alpha1.SandboxBuild{other}), what)
	}
	build.Spec.Recipe.SkipCache = true
	assert.Empty(t, BuildToFollow(build, []*v1alpha1.SandboxBuild{runningBuild("other")}))
}

func TestBuildKey_DependsOnClassNetworkImageAndSource(t *testing.T) {
	keyOf := func(id, imageID string, change func(*v1alpha1.SandboxClaim, *v1alpha1.Sandbox)) string {
		claim, s := &v1alpha1.SandboxClaim{}, &v1alpha1.Sandbox{}
		claim.Name = id
		change(claim, s)
		return BuildKey(runningBuild(id).Spec.Recipe, claim, s, imageID)
	}
	same := func(*v1alpha1.SandboxClaim, *v1alpha1.Sandbox) {}
	key := keyOf("a", "1", same)

	assert.Equal(t, key, keyOf("b", "1", same))
	assert.NotContains(t, []string{
		keyOf("a", "2", same),
		keyOf("a", "1", func(_ *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) { s.Spec.Class.FullRoot = true }),
		keyOf("a", "1", func(_ *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) { s.Spec.Egress = &v1alpha1.SandboxEgress{} }),
		keyOf("a", "1", func(c *v1alpha1.SandboxClaim, _ *v1alpha1.Sandbox) {
			c.Spec.SnapshotRef = &v1alpha1.SnapshotReference{}
		}),
	}, key)
}

func TestPlanTemplate(t *testing.T) {
	type snapshot = v1alpha1.SandboxSnapshot
	build := runningBuild("own", "name")
	own := func(s *snapshot) { s.Name = templateID(build, 0) }
	later := func(s *snapshot) { s.Spec.RequestedAt.Time = buildBegan.Add(time.Second) }
	otherKey := func(s *snapshot) { s.Spec.Template.Key = "other" }
	phase := func(phase v1alpha1.SnapshotPhase) func(*snapshot) {
		return func(s *snapshot) { s.Status.Phase = phase }
	}
	for name, tc := range map[string]struct {
		changes []func(*snapshot)
		want    string
	}{
		"an equal one":            {nil, "done"},
		"under another name":      {[]func(*snapshot){func(s *snapshot) { s.Spec.Name = "other" }}, "copy"},
		"of other steps":          {[]func(*snapshot){otherKey}, "steps"},
		"about to expire":         {[]func(*snapshot){func(s *snapshot) { s.Status.ExpiresAt = &metav1.Time{Time: buildBegan} }}, "steps"},
		"being deleted":           {[]func(*snapshot){func(s *snapshot) { s.DeletionTimestamp = &metav1.Time{} }}, "steps"},
		"being taken":             {[]func(*snapshot){phase(v1alpha1.SnapshotRunning)}, "wait"},
		"failed for another":      {[]func(*snapshot){phase(v1alpha1.SnapshotFailed)}, "steps"},
		"failed for this build":   {[]func(*snapshot){own, phase(v1alpha1.SnapshotFailed)}, "fail"},
		"a later, equal one":      {[]func(*snapshot){later}, "done"},
		"a later one of its name": {[]func(*snapshot){later, otherKey}, "fail"},
	} {
		earlier := NewTemplate(runningBuild("earlier", "name"), 0, v1alpha1.SandboxSnapshotSpec{})
		earlier.Name = "snap-earlier"
		earlier.Status.Phase = v1alpha1.SnapshotReady
		for _, change := range tc.changes {
			change(earlier)
		}
		assert.Equal(t, tc.want, describePlan(PlanTemplate(build, []*snapshot{earlier}, buildBegan)), name)
	}
}

func TestPlanTemplate_CopiesForFurtherNames_AndForKeep(t *testing.T) {
	first := NewTemplate(runningBuild("own", "one"), 0, v1alpha1.SandboxSnapshotSpec{})
	first.Status.Phase = v1alpha1.SnapshotReady
	all := []*v1alpha1.SandboxSnapshot{first}
	assert.Equal(t, TemplatePlan{Name: 1, Original: first}, PlanTemplate(runningBuild("own", "one", "two"), all, buildBegan))

	next := runningBuild("next", "one")
	next.UID = "next"
	next.Spec.Keep = true
	assert.Equal(t, "copy", describePlan(PlanTemplate(next, all, buildBegan)))
	next.Spec.Recipe.SkipCache = true
	assert.Equal(t, "steps", describePlan(PlanTemplate(next, all, buildBegan)))
}

func describePlan(plan TemplatePlan) string {
	switch {
	case plan.SnapshotID != "":
		return "done"
	case plan.Failure != nil:
		return "fail"
	case plan.Awaited != nil:
		return "wait"
	case plan.Original != nil:
		return "copy"
	}
	return "steps"
}
