package buildrules

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var buildBegan = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func runningBuild(id string, names ...string) *v1alpha1.SandboxBuild {
	recipe := &v1alpha1.BuildRecipe{Steps: []v1alpha1.BuildStep{{Instruction: "RUN", Args: []string{"a"}, Title: id}}}
	return &v1alpha1.SandboxBuild{
		ObjectMeta: metav1.ObjectMeta{Name: id, UID: types.UID(id)},
		Spec:       v1alpha1.SandboxBuildSpec{AgentRuntimeUID: "runtime", Names: names, Recipe: recipe},
		Status: v1alpha1.SandboxBuildStatus{
			Phase: v1alpha1.SnapshotRunning, StartedAt: &metav1.MicroTime{Time: buildBegan}, Key: "key",
		},
	}
}

func TestBuildToFollow_IsOnlyAnEqualOneOfTheSameRuntimeThatRunsItself(t *testing.T) {
	build := runningBuild("own", "name")
	assert.Equal(t, "other", BuildToFollow(build, []*v1alpha1.SandboxBuild{build, runningBuild("other")}).Name)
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
	build.Spec.Settings.Metadata = map[string]string{"run": "own"}
	assert.NotNil(t, BuildToFollow(build, []*v1alpha1.SandboxBuild{runningBuild("other")}))
	build.Spec.Recipe.SkipCache = true
	assert.Empty(t, BuildToFollow(build, []*v1alpha1.SandboxBuild{runningBuild("other")}))
}

func TestIsFollowed_OnlyWhileItsFollowerRuns(t *testing.T) {
	build, other := runningBuild("own"), runningBuild("other")
	all := []*v1alpha1.SandboxBuild{build, other}
	assert.False(t, IsFollowed(build, all))
	other.Status.Follows = "own"
	assert.True(t, IsFollowed(build, all))
	other.Status.Phase = v1alpha1.SnapshotFailed
	assert.False(t, IsFollowed(build, all))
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
	assert.Equal(t, keyOf("a", "one@sha256:1", same), keyOf("a", "another@sha256:1", same))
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
	own := func(s *snapshot) { s.Name = planOf(build).ID }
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
		earlier := nextTemplate(runningBuild("earlier", "name"))
		for _, change := range tc.changes {
			change(earlier)
		}
		assert.Equal(t, tc.want, describePlan(planOf(build, earlier)), name)
	}
}

func TestPlanTemplate_CopiesForFurtherNames_AndForKeep(t *testing.T) {
	first := nextTemplate(runningBuild("own", "one"))
	plan := planOf(runningBuild("own", "one", "two"), first)
	assert.Equal(t, TemplatePlan{ID: plan.ID, Name: "two", Original: first}, plan)

	next := runningBuild("next", "one")
	next.Spec.Keep = true
	assert.Equal(t, "done", describePlan(planOf(next, first)), "a name keeps it anyway")

	first, next = nextTemplate(runningBuild("own")), runningBuild("next")
	next.Spec.Keep = true
	assert.Equal(t, "copy", describePlan(planOf(next, first)))
	next.Spec.Recipe.SkipCache = true
	assert.Equal(t, "steps", describePlan(planOf(next, first)))
}

func TestPlanTemplate_TakesAnInterruptedSnapshotThreeTimes(t *testing.T) {
	build := runningBuild("own", "name")
	var failed []*v1alpha1.SandboxSnapshot
	for range 3 {
		assert.Equal(t, "steps", describePlan(planOf(build, failed...)))
		attempt := nextTemplate(build, failed...)
		attempt.Status = v1alpha1.SandboxSnapshotStatus{Phase: v1alpha1.SnapshotFailed, Reason: v1alpha1.ReasonInterrupted}
		failed = append(failed, attempt)
	}
	assert.Equal(t, "fail", describePlan(planOf(build, failed...)))
}

func TestPlanTemplate_AnEarlierBuildDoesNotReplaceWhatALaterOneFoundInTheCache(t *testing.T) {
	cached := runningBuild("cached", "name")
	cached.Status.Phase = v1alpha1.SnapshotReady
	cached.Status.Key = "other"
	facts := TemplateFacts{Build: runningBuild("own", "name"), Builds: []*v1alpha1.SandboxBuild{cached}}
	assert.Equal(t, "steps", describePlan(facts.Plan()))
	cached.Status.StartedAt.Time = buildBegan.Add(time.Second)
	assert.Equal(t, "fail", describePlan(facts.Plan()))
}

func planOf(build *v1alpha1.SandboxBuild, snapshots ...*v1alpha1.SandboxSnapshot) TemplatePlan {
	return TemplateFacts{Build: build, Snapshots: snapshots, Now: buildBegan}.Plan()
}

// nextTemplate returns the snapshot that a build creates next, as Ready.
func nextTemplate(build *v1alpha1.SandboxBuild, existing ...*v1alpha1.SandboxSnapshot) *v1alpha1.SandboxSnapshot {
	template := NewTemplate(build, planOf(build, existing...), v1alpha1.SandboxSnapshotSpec{})
	template.Status.Phase = v1alpha1.SnapshotReady
	return template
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

func TestPlanTemplate_OnlyAnEvictableBuildIsGivenAnEvictableTemplate(t *testing.T) {
	earlier, next := runningBuild("earlier"), runningBuild("next")
	earlier.Spec.Evictable = true
	cache := nextTemplate(earlier)
	assert.Equal(t, "copy", describePlan(planOf(next, cache)))
	assert.False(t, NewTemplate(next, planOf(next, cache), cache.Spec).Template().Evictable)
	next.Spec.Evictable = true
	assert.Equal(t, "done", describePlan(planOf(next, cache)))
}

func TestRecordImageKey_VisitsEachImageOnce_AndEndsAtTheFirstStage(t *testing.T) {
	keyWith := func(digestOfB string) string {
		build := runningBuild("own")
		build.Spec.Recipe.Image = "a"
		for _, image := range []string{"b", "a", "c", "b"} {
			from := v1alpha1.BuildStep{Instruction: "FROM", Args: []string{image}}
			build.Spec.Recipe.Steps = append(build.Spec.Recipe.Steps, from)
		}
		var visited []int32
		for MoveToUnknownImage(build); build.Status.Key == ""; {
			stage, _ := CurrentStage(build)
			visited = append(visited, stage.Number)
			RecordImageKey(build, map[string]string{"a": "1", "b": digestOfB, "c": "1"}[stage.Image])
		}
		assert.Equal(t, []int32{4, 2, 1}, visited)
		return build.Status.Key
	}
	assert.NotEqual(t, keyWith("1"), keyWith("2"))
}

func TestRetryWithout_OnceForEachKnownAddition_InANewSession(t *testing.T) {
	build := runningBuild("00000000-0000-0000-0000-000000000001")
	first := StageSession(build)
	assert.False(t, RetryWithout(build, "what a hostile pod says"))
	assert.True(t, RetryWithout(build, "User"))
	assert.False(t, RetryWithout(build, "User"))
	assert.NotEqual(t, first, StageSession(build))
	assert.Equal(t, build.Name, BuildOfSession(StageSession(build)))
}
