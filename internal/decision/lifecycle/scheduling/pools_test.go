package scheduling

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
)

// shellSpec is what claims for the sandbox shell get.
func shellSpec() *v1alpha1.SandboxSpec { return specFor(fixture.Waiter("a", 0), fixture.PlainClass) }

// poolOf is a pool for the sandbox shell.
func poolOf(replicas int32) Pool {
	object := &v1alpha1.SandboxPool{ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: "shell"}}
	object.Spec = v1alpha1.SandboxPoolSpec{AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: "my-agent"}, Sandbox: "shell", Replicas: &replicas}
	return Pool{Object: object, Class: fixture.PlainClass, Request: sandboxspec.RequestOf(fixture.Waiter("a", 0))}
}

type change = func(*v1alpha1.Sandbox)

// free is a free Sandbox of the pool shell. It was Ready a minute ago, unless that is changed.
func free(name string, changes ...change) *v1alpha1.Sandbox {
	s := &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Name: name, CreationTimestamp: metav1.Time{Time: fixture.Now.Add(-time.Minute)}}, Spec: *shellSpec()}
	s.Spec.PoolName = "shell"
	isNow(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady)(s)
	s.Status.ReadyAt = fixture.At(-time.Minute)
	for _, c := range changes {
		c(s)
	}
	return s
}

func isNow(phase v1alpha1.SandboxPhase, reason string) change {
	return func(s *v1alpha1.Sandbox) {
		s.Status.Phase, s.Status.ReadyAt = phase, nil
		s.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason, Message: "in its own words", LastTransitionTime: metav1.Time{Time: fixture.Now}}}
	}
}

func age(d time.Duration) change {
	return func(s *v1alpha1.Sandbox) { s.CreationTimestamp = metav1.Time{Time: fixture.Now.Add(-d)} }
}

var (
	starting change = isNow(v1alpha1.SandboxPending, v1alpha1.ReasonCreating)
	broken   change = isNow(v1alpha1.SandboxPending, v1alpha1.ReasonImagePullBackOff)
	failing  change = isNow(v1alpha1.SandboxFailed, v1alpha1.ReasonInvalidImageName)
	dead     change = func(s *v1alpha1.Sandbox) { s.Status.Phase = v1alpha1.SandboxPending }
	outdated change = func(s *v1alpha1.Sandbox) { s.Spec.Class.Image = "earlier" }
)

// planned says what was decided: Sandboxes to create and to delete, and the condition's reason.
func planned(plan PoolPlan) string {
	var names []string
	for _, s := range plan.Delete {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	return fmt.Sprintf("+%d -[%s] %s", plan.Create, strings.Join(names, " "), plan.Ready.Reason)
}

func TestPools(t *testing.T) {
	type freeOnes = []*v1alpha1.Sandbox
	afterFailures := func(count int32) func(*Pool) { return func(p *Pool) { p.Object.Status.Failures = count } }
	used := fixture.SandboxFor("x")
	used.Spec.AgentRuntimeRef, used.Spec.Sandbox, used.Spec.ClassRef, used.Status.ReadyAt = shellSpec().AgentRuntimeRef, "shell", shellSpec().ClassRef, fixture.At(0)
	for name, tt := range map[string]struct {
		replicas, maxConcurrent int32
		sandboxes               freeOnes
		change                  func(*Pool)
		want                    string
	}{
		"nothing was ever Ready: one is tried first":                   {3, 9, nil, nil, "+1 -[] Filling"},
		"the first one starts: no other yet":                           {3, 9, freeOnes{free("a", starting)}, nil, "+0 -[] Filling"},
		"one is Ready: the others at once":                             {3, 9, freeOnes{free("a")}, nil, "+2 -[] Filling"},
		"a claim's is Ready: all at once":                              {3, 9, freeOnes{used}, nil, "+3 -[] Filling"},
		"full":                                                         {2, 9, freeOnes{free("a"), free("b")}, nil, "+0 -[] PoolFull"},
		"replicas 0: full":                                             {0, 9, nil, nil, "+0 -[] PoolFull"},
		"too many: the newest go":                                      {1, 9, freeOnes{free("a"), free("new", age(0)), free("b", age(time.Hour))}, nil, "+0 -[a new] PoolFull"},
		"too many: those that are not Ready go first":                  {1, 9, freeOnes{free("a"), free("old", starting, age(time.Hour))}, nil, "+0 -[old] PoolFull"},
		"no place for all: as many as there are":                       {5, 3, freeOnes{free("a")}, nil, "+2 -[] CeilingReached"},
		"no place at all":                                              {2, 1, freeOnes{free("a")}, nil, "+0 -[] CeilingReached"},
		"the image cannot be pulled: no other is tried":                {3, 9, freeOnes{free("a"), free("b", broken)}, nil, "+0 -[] BackOff"},
		"one cannot start, but a later one did: others are created":    {3, 9, freeOnes{free("a"), free("b", broken, age(2*time.Minute))}, nil, "+1 -[] BackOff"},
		"one failed: no other is tried":                                {3, 9, freeOnes{free("a"), free("b", failing)}, nil, "+0 -[] BackOff"},
		"one failed, and none is missing: it goes at once":             {1, 9, freeOnes{free("a"), free("b", failing)}, nil, "+0 -[b] PoolFull"},
		"one failed before: one is tried":                              {3, 9, freeOnes{used}, afterFailures(2), "+1 -[] Filling"},
		"never Ready within ten minutes: failed":                       {1, 9, freeOnes{free("a", starting, age(10*time.Minute))}, nil, "+0 -[] BackOff"},
		"the class has changed: the old ones stay until the first new": {2, 9, freeOnes{free("a", outdated), free("b", outdated)}, nil, "+1 -[] Filling"},
		"a new one is Ready: an old one goes":                          {2, 9, freeOnes{free("a", outdated), free("b", outdated), free("c")}, nil, "+1 -[b] Filling"},
		"all new ones are Ready: the last old one goes":                {2, 9, freeOnes{free("a", outdated), free("b"), free("c")}, nil, "+0 -[a] PoolFull"},
		"no place for a new one: an old one goes first":                {2, 2, freeOnes{free("a", outdated), free("b", outdated)}, nil, "+0 -[b] CeilingReached"},
		"an old one is not Ready: it goes at once":                     {1, 9, freeOnes{free("a", outdated, failing)}, nil, "+1 -[a] Filling"},
		"it can have none: all go": {2, 9, freeOnes{free("a"), free("b", starting)}, func(p *Pool) {
			p.Class, p.Reason = nil, v1alpha1.ReasonClassNotFound
		}, "+0 -[a b] ClassNotFound"},
	} {
		t.Run(name, func(t *testing.T) {
			pool := poolOf(tt.replicas)
			if tt.change != nil {
				tt.change(&pool)
			}
			p := Capacity{Runtime: ceilings(tt.maxConcurrent, 3), Sandboxes: tt.sandboxes, Classes: anyClass, Pools: []Pool{pool}, Now: fixture.Now}
			decided := p.Decide()
			require.Len(t, decided.Pools, 1)
			assert.Equal(t, tt.want, planned(decided.Pools[0]))
			assert.Empty(t, decided.Delete)
		})
	}
}

func TestPools_FailedSandbox_IsReplacedAfterAGrowingPause(t *testing.T) {
	for failures, pause := range []time.Duration{10 * time.Second, 20 * time.Second, 40 * time.Second, 80 * time.Second, 160 * time.Second, 5 * time.Minute, 5 * time.Minute} {
		pool := poolOf(1)
		pool.Object.Status.Failures = int32(failures)
		p := Capacity{Runtime: ceilings(9, 3), Sandboxes: []*v1alpha1.Sandbox{free("a", failing)}, Classes: anyClass, Pools: []Pool{pool}, Now: fixture.Now}
		early := p.Decide().Pools[0]
		assert.Equal(t, "+0 -[] BackOff", planned(early))
		assert.Equal(t, pause, early.Recheck)
		assert.Contains(t, early.Ready.Message, "InvalidImageName: in its own words")
		p.Now = fixture.Now.Add(pause)
		due := p.Decide().Pools[0]
		assert.Equal(t, "+0 -[a] BackOff", planned(due))
		assert.Equal(t, int32(failures+1), due.Status.Failures)
	}
}

func TestPools_WasFull_RefillsAfterAMoment(t *testing.T) {
	pool := poolOf(2)
	p := Capacity{Runtime: ceilings(9, 3), Sandboxes: []*v1alpha1.Sandbox{free("a")}, Classes: anyClass, Pools: []Pool{pool}, Now: fixture.Now}
	is := func(reason string, since time.Time) {
		pool.Object.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason, LastTransitionTime: metav1.Time{Time: since}}}
	}
	for _, tt := range []struct {
		reason string
		since  time.Duration
		want   string
		after  time.Duration
	}{
		{v1alpha1.ReasonPoolFull, time.Hour, "+0 -[] Refilling", 2 * time.Second},
		{v1alpha1.ReasonRefilling, time.Second, "+0 -[] Refilling", time.Second},
		{v1alpha1.ReasonRefilling, -time.Hour, "+0 -[] Refilling", 2 * time.Second}, // another leader's clock
		{v1alpha1.ReasonRefilling, 2 * time.Second, "+1 -[] Filling", 0},
		{v1alpha1.ReasonFilling, 0, "+1 -[] Filling", 0},
	} {
		is(tt.reason, fixture.Now.Add(-tt.since))
		plan := p.Decide().Pools[0]
		assert.Equal(t, tt.want, planned(plan), "%s for %s", tt.reason, tt.since)
		assert.Equal(t, tt.after, plan.Recheck)
	}
	is(v1alpha1.ReasonPoolFull, fixture.Now)
	pool.Object.Generation = 2
	assert.Equal(t, "+1 -[] Filling", planned(p.Decide().Pools[0]), "somebody has scaled it")
}

func TestPools_OneIsReady_FailuresAreForgotten(t *testing.T) {
	pool := poolOf(2)
	pool.Object.Status.Failures = 3
	p := Capacity{Runtime: ceilings(9, 3), Sandboxes: []*v1alpha1.Sandbox{free("a")}, Classes: anyClass, Pools: []Pool{pool}, Now: fixture.Now}
	assert.Zero(t, p.Decide().Pools[0].Status.Failures)
}

func TestPools_MaxReplicas_FollowsArrivals(t *testing.T) {
	for arrivals, target := range map[int]int{0: 2, 2: 2, 3: 3, 5: 5, 9: 5} {
		pool := poolOf(2)
		pool.Object.Spec.MaxReplicas, pool.Arrivals = ptr.To[int32](5), arrivals
		p := Capacity{Runtime: ceilings(99, 3), Sandboxes: []*v1alpha1.Sandbox{free("a")}, Classes: anyClass, Pools: []Pool{pool}, Now: fixture.Now}
		plan := p.Decide().Pools[0]
		assert.Equal(t, target, plan.Target)
		assert.Equal(t, target-1, plan.Create)
	}
}

func TestPools_TwoForOneSandbox_TheOlderHasIt(t *testing.T) {
	older, newer := poolOf(1), poolOf(1)
	older.Object.Name, older.Object.CreationTimestamp = "z", metav1.Time{Time: fixture.Now.Add(-time.Hour)}
	newer.Object.CreationTimestamp = metav1.Time{Time: fixture.Now}
	p := Capacity{Runtime: ceilings(9, 3), Sandboxes: []*v1alpha1.Sandbox{free("a")}, Classes: anyClass, Pools: []Pool{newer, older}, Now: fixture.Now}
	decided := p.Decide()
	require.Len(t, decided.Pools, 2)
	assert.Equal(t, "+1 -[] Filling", planned(decided.Pools[0]))
	assert.Equal(t, "+0 -[a] PoolExists", planned(decided.Pools[1]))
	assert.Contains(t, decided.Pools[1].Ready.Message, "SandboxPool z is for the same sandbox")
}

func TestPools_PoolIsGone_SoAreItsFreeSandboxes(t *testing.T) {
	a := free("a")
	p := Capacity{Runtime: ceilings(9, 3), Sandboxes: []*v1alpha1.Sandbox{a, fixture.SandboxFor("x")}, Classes: anyClass, Now: fixture.Now}
	assert.Equal(t, []*v1alpha1.Sandbox{a}, p.Decide().Delete)
}

func TestPools_TheStoreWasSetBack_OlderFreeSandboxesAreDeleted(t *testing.T) {
	old, fresh := free("old", age(time.Hour)), free("new", age(time.Minute))
	p := Capacity{Runtime: ceilings(9, 3), Claims: fixture.ClaimList{fixture.Waiter("a", 0)}, Sandboxes: []*v1alpha1.Sandbox{old, fresh},
		Classes: anyClass, Pools: []Pool{poolOf(1)},
		Now: fixture.Now, StoreSince: fixture.Now.Add(-2 * time.Minute)}
	decided := p.Decide()
	assert.Equal(t, []*v1alpha1.Sandbox{old}, decided.Delete)
	assert.Same(t, fresh, decided.Placements[0].Sandbox)
}

func TestPools_AnotherToolsImage_FreeSandboxesAreStillBound_AndReplaced(t *testing.T) {
	class, pool := fixture.PlainClass.DeepCopy(), poolOf(1)
	class.ToolServer = &v1alpha1.ToolServer{}
	pool.Class = class
	resolved, _ := sandboxspec.Resolve(class, sandboxspec.Request{}, sandboxspec.Environment{})
	old := free("old", func(s *v1alpha1.Sandbox) { s.Spec.Class, s.Spec.ToolsImage = resolved.Class, "tools:1" })
	p := Capacity{Runtime: ceilings(9, 3), Sandboxes: []*v1alpha1.Sandbox{old}, Pools: []Pool{pool}, Now: fixture.Now, ToolsImage: "tools:2",
		Classes: Classes{{}: class}}
	plan := p.Decide().Pools[0]
	assert.Equal(t, "+1 -[] Filling", planned(plan))
	assert.Equal(t, "tools:2", plan.Wanted.ToolsImage)
	p.Claims = fixture.ClaimList{fixture.Waiter("a", 0), fixture.Waiter("b", 1)}
	placed := p.Decide().Placements
	assert.Same(t, old, placed[0].Sandbox)
	assert.Equal(t, "tools:2", placed[1].Create.ToolsImage)
}

func TestCapacity_ABindThatCameLate_TheClaimKeepsTheSandboxThatItNames(t *testing.T) {
	claim, own, late := fixture.Holder("x"), fixture.SandboxFor("x"), fixture.SandboxFor("x")
	own.Name, late.Name = claim.Status.SandboxName, "late"
	for _, sandboxes := range [][]*v1alpha1.Sandbox{{own, late}, {late, own}} {
		decided := Capacity{Runtime: ceilings(9, 3), Claims: fixture.ClaimList{claim}, Sandboxes: sandboxes, Classes: anyClass, Now: fixture.Now}.Decide()
		assert.Equal(t, []*v1alpha1.Sandbox{late}, decided.Delete)
		assert.Empty(t, decided.Placements)
	}
}

// TestPlaces_FreeSandboxes has a runtime with two places, which free Sandboxes hold.
func TestCapacity_FreeSandboxes(t *testing.T) {
	browser := instances("browser/default", 1)
	for name, tt := range map[string]struct {
		claims    fixture.ClaimList
		sandboxes []*v1alpha1.Sandbox
		want      string
		deleted   []string
	}{
		"one fits: the claim gets it": {fixture.ClaimList{fixture.Waiter("a", 0)}, []*v1alpha1.Sandbox{free("f"), free("g")}, "a: bound", nil},
		"a Ready one before one that starts": {
			fixture.ClaimList{fixture.Waiter("a", 0)}, []*v1alpha1.Sandbox{free("f", starting), free("g", age(0))}, "a: bound", nil,
		},
		"each to one claim": {
			fixture.ClaimList{fixture.Waiter("a", 0), fixture.Waiter("b", 1), fixture.Waiter("c", 2)}, []*v1alpha1.Sandbox{free("f"), free("g", starting)}, "a: bound, b: bound, c: maxConcurrent", nil,
		},
		"none fits: one gives way for each that waits": {
			fixture.ClaimList{fixture.Waiter("a", 0, browser)}, []*v1alpha1.Sandbox{free("f"), free("g", age(0))}, "a: maxConcurrent", []string{"g"},
		},
		"a failed one gives way first": {
			fixture.ClaimList{fixture.Waiter("a", 0, browser)}, []*v1alpha1.Sandbox{free("f", failing, age(time.Hour)), free("g")}, "a: maxConcurrent", []string{"f"},
		},
		"a place is about to be free: none gives way": {
			fixture.ClaimList{fixture.Waiter("a", 0, browser)}, []*v1alpha1.Sandbox{free("f"), fixture.BeingDeleted(free("g"))}, "a: maxConcurrent", nil,
		},
		"a Sandbox does not end: one gives way": {
			fixture.ClaimList{fixture.Waiter("a", 0, browser)},
			[]*v1alpha1.Sandbox{free("f"), free("g", func(s *v1alpha1.Sandbox) { s.DeletionTimestamp = &metav1.Time{Time: fixture.Now.Add(-endingTime)} })},
			"a: maxConcurrent", []string{"f"},
		},
		"of an earlier class: none gets it":     {fixture.ClaimList{fixture.Waiter("a", 0)}, []*v1alpha1.Sandbox{free("f", outdated), free("g", outdated, age(0))}, "a: maxConcurrent", []string{"g"}},
		"its pod has died: none gets it":        {fixture.ClaimList{fixture.Waiter("a", 0)}, []*v1alpha1.Sandbox{free("f", dead)}, "a: created", nil},
		"it cannot start: none gets it":         {fixture.ClaimList{fixture.Waiter("a", 0)}, []*v1alpha1.Sandbox{free("f", broken)}, "a: created", nil},
		"its session is full: none gives way":   {fixture.ClaimList{fixture.Holder("x", of("s")), fixture.Holder("y", of("s")), fixture.Waiter("a", 0, of("s"))}, []*v1alpha1.Sandbox{fixture.SandboxFor("x"), fixture.SandboxFor("y")}, "a: maxPerSession", nil},
		"the limit was lowered: free ones go":   {nil, []*v1alpha1.Sandbox{free("f"), free("g", age(0)), fixture.SandboxFor("x")}, "", []string{"g"}},
		"a claim that lost its own gets it too": {fixture.ClaimList{fixture.Holder("x")}, []*v1alpha1.Sandbox{free("f")}, "x: bound", nil},
	} {
		t.Run(name, func(t *testing.T) {
			p := Capacity{Runtime: ceilings(2, 2), Claims: tt.claims, Sandboxes: tt.sandboxes, Classes: anyClass, Pools: []Pool{poolOf(2)}, Now: fixture.Now}
			decided := p.Decide()
			assert.Equal(t, tt.want, outcome(decided.Placements))
			var deleted []string
			for _, s := range decided.Delete {
				deleted = append(deleted, s.Name)
			}
			assert.Equal(t, tt.deleted, deleted)
		})
	}
}

// TestPools_AnyWorld carries out the decisions again and again. Within the places that there are, the pools get full, and stay so.
func TestPools_AnyWorld(t *testing.T) {
	forAnyCapacity(t, func(t *testing.T, r *rand.Rand, p Capacity) {
		p.Now, p.Pools = fixture.Now, []Pool{poolOf(r.Int32N(4))}
		for i := range r.IntN(5) {
			s := free(fmt.Sprint("free-", i))
			oneOf(r, starting, broken, failing, outdated, func(*v1alpha1.Sandbox) {})(s)
			p.Sandboxes = append(p.Sandboxes, s)
		}
		for pass := 0; ; pass++ {
			decided, taken := p.Decide(), map[*v1alpha1.Sandbox]bool{}
			take := func(s *v1alpha1.Sandbox) {
				assert.False(t, taken[s], "%s is given or deleted twice", s.Name)
				assert.True(t, IsFree(s), "%s is not free", s.Name)
				taken[s] = true
			}
			before, created := len(p.Sandboxes), 0
			for _, d := range decided.Placements {
				if d.Create != nil {
					created++
				}
				if d.Sandbox != nil && IsFree(d.Sandbox) {
					take(d.Sandbox)
					assert.True(t, Fits(d.Sandbox, specFor(d.Claim, fixture.PlainClass)))
				}
			}
			for _, s := range append(slices.Clone(decided.Delete), decided.Pools[0].Delete...) {
				take(s)
			}
			created += decided.Pools[0].Create
			assert.LessOrEqual(t, before+created, max(before, int(p.Runtime.MaxConcurrent())), "more than maxConcurrent")
			if t.Failed() {
				return
			}
			next, changed := carryOut(p, decided)
			if !changed {
				pool := decided.Pools[0]
				assert.Contains(t, []string{v1alpha1.ReasonPoolFull, v1alpha1.ReasonCeilingReached}, pool.Ready.Reason, "it rests, and says %s", pool.Ready.Message)
				return
			}
			if p = next; !assert.Less(t, pass, 30, "it never rests") {
				return
			}
		}
	})
}

// carryOut gives the world some minutes later: what was created is Ready, and what was deleted is gone.
func carryOut(p Capacity, decided Decision) (Capacity, bool) {
	next := p
	next.Now, next.Claims, next.Sandboxes = p.Now.Add(6*time.Minute), nil, nil
	gone, now := map[*v1alpha1.Sandbox]bool{}, map[*v1alpha1.SandboxClaim]*v1alpha1.Sandbox{}
	for _, s := range append(slices.Clone(decided.Delete), decided.Pools[0].Delete...) {
		gone[s] = true
	}
	changed := len(gone) > 0 || decided.Pools[0].Create > 0 || decided.Pools[0].Recheck > 0
	for _, d := range decided.Placements {
		if d.Sandbox != nil && IsFree(d.Sandbox) {
			gone[d.Sandbox], now[d.Claim] = true, fixture.SandboxFor(d.Claim.UID)
		} else if d.Create != nil {
			now[d.Claim] = fixture.SandboxFor(d.Claim.UID)
		}
	}
	for _, s := range p.Sandboxes {
		if !gone[s] && s.DeletionTimestamp == nil {
			later := s.DeepCopy()
			if IsFree(later) && later.Status.Phase == v1alpha1.SandboxPending {
				later.Status.Phase, later.Status.ReadyAt = v1alpha1.SandboxReady, fixture.At(0)
				changed = true
			}
			next.Sandboxes = append(next.Sandboxes, later)
		}
		changed = changed || s.DeletionTimestamp != nil
	}
	for _, claim := range p.Claims {
		claim = claim.DeepCopy()
		next.Claims = append(next.Claims, claim)
	}
	for claim, s := range now {
		changed = true
		next.Sandboxes = append(next.Sandboxes, s)
		i := slices.Index(p.Claims, claim)
		fixture.Admitted(next.Claims[i])
	}
	for range decided.Pools[0].Create {
		next.Sandboxes = append(next.Sandboxes, free(fmt.Sprint("made-", len(next.Sandboxes), "-", next.Now.Unix()), func(s *v1alpha1.Sandbox) { s.CreationTimestamp = metav1.Time{Time: next.Now} }))
	}
	pool := *decided.Pools[0].Object
	pool.Status = decided.Pools[0].Status
	next.Pools = []Pool{{Object: &pool, Class: decided.Pools[0].Class, Request: decided.Pools[0].Request}}
	return next, changed
}

func TestPoolOf(t *testing.T) {
	small := v1alpha1.ClassReference{Name: "small", Kind: v1alpha1.ClusterSandboxClassKind}
	runtime := fixture.Unlimited()
	runtime.Name = "my-agent"
	runtime.Spec.ToolRegistryRef = &omniav1alpha1.ToolRegistryReference{Name: "tools"}
	class := &v1alpha1.SandboxClassSpec{Image: "shell:1"}
	registry := func(change func(*omniav1alpha1.RegistrySandbox)) *omniav1alpha1.ToolRegistry {
		declared := omniav1alpha1.RegistrySandbox{Name: "shell", ClassRef: omniav1alpha1.ClassReference{Name: "small", Kind: "ClusterSandboxClass"}}
		change(&declared)
		return &omniav1alpha1.ToolRegistry{ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: "tools"}, Spec: omniav1alpha1.ToolRegistrySpec{Sandboxes: []omniav1alpha1.RegistrySandbox{declared}}}
	}
	asIs := func(*omniav1alpha1.RegistrySandbox) {}
	withWorkspace := &v1alpha1.SandboxClassSpec{Filesystem: &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}}
	for name, tt := range map[string]struct {
		runtime         *omniav1alpha1.AgentRuntime
		registry        *omniav1alpha1.ToolRegistry
		class           *v1alpha1.SandboxClassSpec
		reason, message string
	}{
		"all there":        {runtime, registry(asIs), class, "", ""},
		"no runtime":       {nil, nil, class, v1alpha1.ReasonAgentRuntimeNotFound, "AgentRuntime agents/my-agent does not exist: create it"},
		"it forbids":       {&omniav1alpha1.AgentRuntime{}, registry(asIs), class, v1alpha1.ReasonSandboxesDisabled, "spec.sandbox.enabled"},
		"no ToolRegistry":  {runtime, nil, class, v1alpha1.ReasonUnknownSandbox, "ToolRegistry tools does not exist (AgentRuntime my-agent refers to it)"},
		"not declared":     {runtime, registry(func(s *omniav1alpha1.RegistrySandbox) { s.Name = "browser" }), class, v1alpha1.ReasonUnknownSandbox, "ToolRegistry agents/tools does not declare sandbox shell"},
		"no class":         {runtime, registry(asIs), nil, v1alpha1.ReasonClassNotFound, "there is no ClusterSandboxClass small"},
		"a workspace":      {runtime, registry(asIs), withWorkspace, "", ""},
		"no scratch mount": {runtime, registry(asIs), offering("project"), v1alpha1.ReasonNotPoolable, "add it to the class's spec.mounts"},
		"a target path": {runtime, registry(func(s *omniav1alpha1.RegistrySandbox) { s.TargetPath = "a" }), class,
			v1alpha1.ReasonNotPoolable, "created for a specific claim"},
		"its own scratch": {runtime, registry(func(s *omniav1alpha1.RegistrySandbox) { s.Workspace = "scratch" }), class, "", ""},
		"a session directory": {runtime, registry(func(s *omniav1alpha1.RegistrySandbox) { s.Workspace = "session" }), class,
			v1alpha1.ReasonNotPoolable, "created for a specific claim"},
	} {
		t.Run(name, func(t *testing.T) {
			pool := PoolOf(poolOf(1).Object, tt.runtime, tt.registry, Classes{small: tt.class})
			assert.Equal(t, tt.reason, pool.Reason)
			assert.Contains(t, pool.Message, tt.message)
			assert.Equal(t, tt.reason == "", pool.Class != nil)
		})
	}
	claim := fixture.Waiter("a", 0)
	claim.Spec.ClassRef = small
	for _, class := range []*v1alpha1.SandboxClassSpec{class, withWorkspace} {
		pool := PoolOf(poolOf(1).Object, runtime, registry(asIs), Classes{small: class})
		kept, _ := sandboxspec.Resolve(pool.Class, pool.Request, sandboxspec.Environment{})
		assert.Equal(t, specFor(claim, class), kept, "what a claim gets is what the pool keeps")
	}
}
