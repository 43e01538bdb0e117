package scheduling

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

// ceilings is a runtime with this maxConcurrent and maxPerSession.
func ceilings(concurrent, perSession int32) *omniav1alpha1.AgentRuntime {
	return &omniav1alpha1.AgentRuntime{Spec: omniav1alpha1.AgentRuntimeSpec{Sandbox: &omniav1alpha1.AgentRuntimeSandbox{
		Enabled: true, MaxConcurrent: &concurrent, MaxPerSession: &perSession,
	}}}
}

func of(session string) func(*v1alpha1.SandboxClaim) {
	return func(claim *v1alpha1.SandboxClaim) { claim.Spec.SessionID = session }
}

// instances sets the claim's handle and maxInstances; 0 means that it has none.
func instances(handle string, most int32) func(*v1alpha1.SandboxClaim) {
	return func(claim *v1alpha1.SandboxClaim) {
		claim.Spec.Handle = handle
		if claim.Spec.MaxInstances = nil; most != 0 {
			claim.Spec.MaxInstances = &most
		}
	}
}

var (
	// anyClass has the class of the claims that name none.
	anyClass = Classes{{}: fixture.PlainClass}
)

// capacityOf is a runtime with these claims. Each admitted claim has its Sandbox.
func capacityOf(runtime *omniav1alpha1.AgentRuntime, claims ...*v1alpha1.SandboxClaim) Capacity {
	p := Capacity{Runtime: runtime, Claims: claims, Classes: anyClass}
	for _, claim := range claims {
		if lifecycle.Admitted(claim) {
			p.Sandboxes = append(p.Sandboxes, fixture.SandboxFor(claim.UID))
		}
	}
	return p
}

// outcome says what was decided for each claim, in order: a Sandbox is created for it, it is bound to one that exists, which limit it waits for, or
// why it failed.
func outcome(decided []Placement) string {
	var out []string
	for _, d := range decided {
		what := d.Verdict.Reason
		switch {
		case d.Create != nil:
			what = "created"
		case d.Sandbox != nil:
			what = "bound"
		case d.Verdict.Phase == v1alpha1.PhaseQueued:
			what = string(lifecycle.LimitOf(d.Verdict.Reason))
		}
		out = append(out, fmt.Sprintf("%s: %s", d.Claim.UID, what))
	}
	return strings.Join(out, ", ")
}

// capacityCase is a runtime with claims as in capacityOf, and the outcome.
type capacityCase struct {
	runtime *omniav1alpha1.AgentRuntime
	claims  fixture.ClaimList
	want    string
}

func (c capacityCase) check(t *testing.T) {
	assert.Equal(t, c.want, outcome(capacityOf(c.runtime, c.claims...).Decide().Placements))
}

func TestCapacity_MaxConcurrent(t *testing.T) {
	x, a, b, c := fixture.Holder("x"), fixture.Waiter("a", 0), fixture.Waiter("b", 1), fixture.Waiter("c", 2)
	tests := map[string]capacityCase{
		"room for all: all are admitted":  {ceilings(2, 3), fixture.ClaimList{a, b}, "a: created, b: created"},
		"no room: all wait":               {ceilings(1, 3), fixture.ClaimList{x, a, b}, "a: maxConcurrent, b: maxConcurrent"},
		"one slot free: one, the oldest":  {ceilings(2, 3), fixture.ClaimList{x, b, a}, "a: created, b: maxConcurrent"},
		"as many as there are free slots": {ceilings(3, 3), fixture.ClaimList{x, a, b, c}, "a: created, b: created, c: maxConcurrent"},
		"maxConcurrent 0: none":           {ceilings(0, 3), fixture.ClaimList{a}, "a: maxConcurrent"},
		"a negative maxConcurrent: none":  {ceilings(-1, 3), fixture.ClaimList{a}, "a: maxConcurrent"},
		"maxConcurrent unset: ten at once": {fixture.Unlimited(), fixture.ClaimList{
			fixture.Holder("1"), fixture.Holder("2"), fixture.Holder("3"), fixture.Holder("4"), fixture.Holder("5"), fixture.Holder("6"), fixture.Holder("7"), fixture.Holder("8"), a, b, c,
		}, "a: created, b: created, c: maxConcurrent"},
		"a ceiling lowered below what exists: nothing admitted is refused, and nobody follows": {
			ceilings(1, 3), fixture.ClaimList{x, fixture.Holder("y"), fixture.Holder("z"), a}, "a: maxConcurrent",
		},
	}
	for name, tt := range tests {
		t.Run(name, tt.check)
	}
}

func TestCapacity_Order(t *testing.T) {
	queuedAt := func(d time.Duration) func(*v1alpha1.SandboxClaim) {
		return func(claim *v1alpha1.SandboxClaim) { claim.Status.QueuedAt = fixture.At(d) }
	}
	createdFirst := func(claim *v1alpha1.SandboxClaim) { claim.CreationTimestamp.Time = fixture.Now.Add(-time.Hour) }
	tests := map[string]capacityCase{
		"oldest first, by queuedAt and not by place, name or creation": {
			ceilings(2, 3), fixture.ClaimList{fixture.Waiter("a", 3, createdFirst), fixture.Waiter("c", 1), fixture.Waiter("b", 2)}, "c: created, b: created, a: maxConcurrent",
		},
		"queued within a second: by the microsecond": {
			ceilings(1, 3), fixture.ClaimList{fixture.Waiter("a", 0, queuedAt(2*time.Microsecond)), fixture.Waiter("b", 0, queuedAt(time.Microsecond))},
			"b: created, a: maxConcurrent",
		},
		"queued at the same moment: by UID": {ceilings(1, 3), fixture.ClaimList{fixture.Waiter("b", 0), fixture.Waiter("a", 0)}, "a: created, b: maxConcurrent"},
		"without queuedAt: the oldest": {
			ceilings(1, 3), fixture.ClaimList{fixture.Waiter("a", 0), fixture.Waiter("b", 0, func(c *v1alpha1.SandboxClaim) { c.Status.QueuedAt = nil })},
			"b: created, a: maxConcurrent",
		},
	}
	for name, tt := range tests {
		t.Run(name, tt.check)
	}
}

// TestPlaces_Sandboxes has a runtime with one place, and the claim a, which waits for it.
func TestCapacity_Sandboxes(t *testing.T) {
	exists := []*v1alpha1.Sandbox{fixture.SandboxFor("x")}
	ends := []*v1alpha1.Sandbox{fixture.BeingDeleted(fixture.SandboxFor("x"))}
	tests := map[string]struct {
		claims    fixture.ClaimList
		sandboxes []*v1alpha1.Sandbox
		want      string
	}{
		"terminating, its Sandbox exists: holds its place":               {fixture.ClaimList{fixture.Holder("x", fixture.Terminating)}, exists, "a: maxConcurrent"},
		"terminating, its Sandbox gone: holds none, and gets no other":   {fixture.ClaimList{fixture.Holder("x", fixture.Terminating)}, nil, "a: created"},
		"failed, its Sandbox exists: holds its place":                    {fixture.ClaimList{fixture.Holder("x", fixture.In(v1alpha1.PhaseFailed))}, exists, "a: maxConcurrent"},
		"failed, its Sandbox gone: holds none, and gets no other":        {fixture.ClaimList{fixture.Holder("x", fixture.In(v1alpha1.PhaseFailed))}, nil, "a: created"},
		"gone, its Sandbox exists: holds its place":                      {nil, exists, "a: maxConcurrent"},
		"a Sandbox of nobody: holds a place":                             {nil, []*v1alpha1.Sandbox{{}}, "a: maxConcurrent"},
		"its Sandbox is being deleted: it gets no second one":            {fixture.ClaimList{fixture.Holder("x")}, ends, "a: maxConcurrent"},
		"its Sandbox was lost: it gets another, before those who waited": {fixture.ClaimList{fixture.Holder("x")}, nil, "x: created, a: maxConcurrent"},
		"its Sandbox was lost, and the place is taken: it waits, as first": {
			fixture.ClaimList{fixture.Holder("x")}, []*v1alpha1.Sandbox{fixture.SandboxFor("y")}, "x: maxConcurrent, a: maxConcurrent",
		},
		"its Sandbox was lost, and its session is full: it gets another all the same": {
			fixture.ClaimList{fixture.Holder("x", of("s")), fixture.Holder("y", of("s"))}, nil, "x: created, y: maxConcurrent, a: maxConcurrent",
		},
		"a Sandbox names it, and it does not say so yet: bound, and gets no second one": {
			fixture.ClaimList{fixture.Waiter("x", 1)}, exists, "a: maxConcurrent, x: bound",
		},
		"a Sandbox names it and is being deleted, and it does not say so yet: it gets no second one": {
			fixture.ClaimList{fixture.Waiter("x", 1)}, ends, "a: maxConcurrent, x: bound",
		},
		"a Sandbox names it, and it does not say so yet: counts toward its session": {
			fixture.ClaimList{fixture.Waiter("x", 1, of("of-a"))}, exists, "a: maxPerSession, x: bound",
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			p := Capacity{Runtime: ceilings(1, 1), Claims: append(tt.claims, fixture.Waiter("a", 0)), Sandboxes: tt.sandboxes, Classes: anyClass}
			assert.Equal(t, tt.want, outcome(p.Decide().Placements))
		})
	}
}

func TestCapacity_SessionLimits(t *testing.T) {
	s := of("s")
	tests := map[string]capacityCase{
		"a session's claims are admitted oldest first, and the rest waits": {
			ceilings(9, 2), fixture.ClaimList{fixture.Waiter("c", 2, s), fixture.Waiter("b", 1, s), fixture.Waiter("a", 0, s)}, "a: created, b: created, c: maxPerSession",
		},
		"maxPerSession unset: three": {
			fixture.Unlimited(), fixture.ClaimList{fixture.Holder("x", s), fixture.Holder("y", s), fixture.Waiter("a", 0, s), fixture.Waiter("b", 1, s)}, "a: created, b: maxPerSession",
		},
		"maxPerSession 0: none":                 {ceilings(9, 0), fixture.ClaimList{fixture.Waiter("a", 0)}, "a: maxPerSession"},
		"another session's claims: not counted": {ceilings(9, 1), fixture.ClaimList{fixture.Holder("x"), fixture.Waiter("a", 0), fixture.Waiter("b", 1)}, "a: created, b: created"},
		"whatever their sandbox: counted": {
			ceilings(9, 1), fixture.ClaimList{fixture.Holder("x", s, instances("browser/default", 1)), fixture.Waiter("a", 0, s, instances("shell/default", 1))}, "a: maxPerSession",
		},
		"a terminating or failed claim leaves its place in the session, though its Sandbox exists": {
			ceilings(9, 1), fixture.ClaimList{fixture.Holder("x", s, fixture.Terminating), fixture.Holder("y", s, fixture.In(v1alpha1.PhaseFailed)), fixture.Waiter("a", 0, s)}, "a: created",
		},
		"limits lowered below what is admitted: none of them is refused": {
			ceilings(9, 1), fixture.ClaimList{fixture.Holder("x", s, instances("shell/1", 1)), fixture.Holder("y", s, instances("shell/2", 1)), fixture.Waiter("a", 0, s)}, "a: maxPerSession",
		},
	}
	for name, tt := range tests {
		t.Run(name, tt.check)
	}
}

func TestCapacity_MaxInstances(t *testing.T) {
	s, shell1, shell2, browser := of("s"), instances("shell/1", 1), instances("shell/2", 1), instances("browser/1", 1)
	tests := map[string]capacityCase{
		"maxInstances: the newer instance waits, another sandbox does not": {
			ceilings(9, 9), fixture.ClaimList{fixture.Waiter("a", 0, s, shell1), fixture.Waiter("b", 1, s, shell2), fixture.Waiter("c", 2, s, browser)},
			"a: created, b: maxInstances, c: created",
		},
		"another session's instances: not counted": {
			ceilings(9, 9), fixture.ClaimList{fixture.Holder("x", shell1), fixture.Waiter("a", 0, s, shell1)}, "a: created",
		},
		"without maxInstances: not held to it": {
			ceilings(9, 9), fixture.ClaimList{fixture.Holder("x", s, shell1), fixture.Waiter("a", 0, s, instances("shell/2", 0))}, "a: created",
		},
		"without maxInstances: counted among the others' instances": {
			ceilings(9, 9), fixture.ClaimList{fixture.Holder("x", s, instances("shell/1", 0)), fixture.Waiter("a", 0, s, shell2)}, "a: maxInstances",
		},
		"each by its own maxInstances, as it was when it was created": {
			ceilings(9, 9), fixture.ClaimList{fixture.Holder("x", s, shell1), fixture.Waiter("a", 0, s, shell2), fixture.Waiter("b", 1, s, instances("shell/3", 2))},
			"a: maxInstances, b: created",
		},
		"one that waits for its session's instances does not count toward its maxPerSession": {
			ceilings(9, 2), fixture.ClaimList{fixture.Holder("x", s, shell1), fixture.Waiter("a", 0, s, shell2), fixture.Waiter("b", 1, s, browser)},
			"a: maxInstances, b: created",
		},
	}
	for name, tt := range tests {
		t.Run(name, tt.check)
	}
}

func TestCapacity_SeveralLimits(t *testing.T) {
	s := of("s")
	tests := map[string]capacityCase{
		"both limits full: maxPerSession is named": {
			ceilings(9, 1), fixture.ClaimList{fixture.Holder("x", s), fixture.Waiter("a", 0, s, instances("shell/second", 1))}, "a: maxPerSession",
		},
		"an older one that waits for its session takes no slot, though only one is free": {
			ceilings(2, 1), fixture.ClaimList{fixture.Holder("x", s), fixture.Waiter("a", 0, s), fixture.Waiter("b", 1)}, "a: maxPerSession, b: created",
		},
		"one that waits for a slot counts toward its session": {
			ceilings(1, 1), fixture.ClaimList{fixture.Holder("x"), fixture.Waiter("a", 0, s), fixture.Waiter("b", 1, s)}, "a: maxConcurrent, b: maxPerSession",
		},
	}
	for name, tt := range tests {
		t.Run(name, tt.check)
	}
}

func TestCapacity_RefusedClaim_FailsAtOnceAndTakesNoPlace(t *testing.T) {
	p := capacityOf(ceilings(1, 3), fixture.Waiter("a", 0), fixture.Waiter("b", 1), fixture.Waiter("c", 2))
	class := &v1alpha1.SandboxClassSpec{Image: "shell:1"}
	p.Claims[1].Spec.ClassRef.Name = "exists"
	p.Classes = Classes{{Name: "exists"}: class}
	decided := p.Decide().Placements
	require.Equal(t, "a: ClassNotFound, b: created, c: ClassNotFound", outcome(decided), "a cause for ever is told before a limit, which passes")
	assert.Equal(t, v1alpha1.PhaseFailed, decided[0].Verdict.Phase)
	assert.Equal(t, v1alpha1.PhasePending, decided[1].Verdict.Phase)
	assert.Equal(t, *class, decided[1].Create.Class)
}

func TestCapacity_Queued(t *testing.T) {
	s := of("s")
	shell := func(handle string) func(*v1alpha1.SandboxClaim) { return instances(handle, 2) }
	tests := map[string]struct {
		runtime  *omniav1alpha1.AgentRuntime
		others   fixture.ClaimList
		reason   string
		messages []string
	}{
		"the runtime's maxConcurrent is full: CeilingReached, names the field and what it waits for": {
			ceilings(2, 2), fixture.ClaimList{fixture.Holder("x"), fixture.Holder("y")},
			v1alpha1.ReasonCeilingReached, []string{"AgentRuntime agents/my-agent", "spec.sandbox.maxConcurrent of 2", "waiting for a sandbox to end"},
		},
		"the runtime's maxPerSession is full: SessionLimitReached, names the field and the remedy": {
			ceilings(2, 1), fixture.ClaimList{fixture.Holder("x", s, instances("browser/default", 1))},
			v1alpha1.ReasonSessionLimit, []string{"session s", "AgentRuntime agents/my-agent", "spec.sandbox.maxPerSession is 1", "release one"},
		},
		"the claim's maxInstances is full: InstanceLimitReached, names the field and the remedy": {
			ceilings(9, 9), fixture.ClaimList{fixture.Holder("x", s, shell("shell/1")), fixture.Holder("y", s, shell("shell/2"))},
			v1alpha1.ReasonInstanceLimit, []string{"session s", "instances of sandbox shell", "maxInstances is 2", "release one"},
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			decided := capacityOf(tt.runtime, append(tt.others, fixture.Waiter("a", 0, s, shell("shell/default")))...).Decide().Placements
			require.Len(t, decided, 1)
			got := decided[0].Verdict
			assert.Equal(t, v1alpha1.PhaseQueued, got.Phase)
			assert.Equal(t, tt.reason, got.Reason)
			for _, message := range tt.messages {
				assert.Contains(t, got.Message, message)
			}
		})
	}
}

func TestSurplus_OldestFailedClaimsBeyondTheLimit(t *testing.T) {
	runtime := ceilings(2, 3)
	claims := fixture.ClaimList{fixture.Waiter("waits", 0), fixture.Holder("holds"), fixture.Waiter("deleted", 0, fixture.In(v1alpha1.PhaseFailed), fixture.Terminating)}
	for i := range MaxWaiting(runtime) {
		claims = append(claims, fixture.Waiter(types.UID(fmt.Sprint("new-", i)), 10, fixture.In(v1alpha1.PhaseFailed)))
	}
	p := capacityOf(runtime, claims...)
	assert.Empty(t, p.Surplus())
	second, first := fixture.Waiter("second", 2, fixture.In(v1alpha1.PhaseFailed)), fixture.Waiter("first", 1, fixture.In(v1alpha1.PhaseFailed))
	p.Claims = append(p.Claims, second, first)
	assert.Equal(t, fixture.ClaimList{first, second}, p.Surplus())
}
