package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

func TestRelease(t *testing.T) {
	unset, own := &omniav1alpha1.AgentRuntime{}, fixture.Graces(time.Minute, 10*time.Minute)
	atOnce, nothing := Released{Delete: true}, Released{}
	tests := map[string]struct {
		claim   *v1alpha1.SandboxClaim
		runtime *omniav1alpha1.AgentRuntime
		want    Released
	}{
		"no phase: never had a sandbox, deleted at once":                            {fixture.Waiter("a", 0), own, atOnce},
		"Queued: never had a sandbox, deleted at once":                              {fixture.Waiter("a", 0, fixture.In(v1alpha1.PhaseQueued)), own, atOnce},
		"Pending and never Bound: deleted at once":                                  {fixture.Waiter("a", 0, fixture.In(v1alpha1.PhasePending)), own, atOnce},
		"Pending, never Bound, mounts a project: deleted at once":                   {fixture.Waiter("a", 0, fixture.In(v1alpha1.PhasePending), fixture.Mounting("project")), own, atOnce},
		"Bound: after the runtime's releaseGrace":                                   {fixture.Bound(v1alpha1.PhaseBound), own, Released{At: fixture.At(time.Minute)}},
		"dropped back to Pending: after its grace, like a Bound one":                {fixture.Bound(v1alpha1.PhasePending), own, Released{At: fixture.At(time.Minute)}},
		"mounts a project: after the mountReleaseGrace":                             {fixture.Bound(v1alpha1.PhaseBound, fixture.Mounting("project")), own, Released{At: fixture.At(10 * time.Minute)}},
		"mounts the session workspace: after the mountReleaseGrace":                 {fixture.Bound(v1alpha1.PhaseBound, fixture.Mounting("session")), own, Released{At: fixture.At(10 * time.Minute)}},
		"mounts scratch: after the releaseGrace":                                    {fixture.Bound(v1alpha1.PhaseBound, fixture.Mounting("scratch")), own, Released{At: fixture.At(time.Minute)}},
		"dropped back to Pending and mounts a project: after the mountReleaseGrace": {fixture.Bound(v1alpha1.PhasePending, fixture.Mounting("project")), own, Released{At: fixture.At(10 * time.Minute)}},
		"releaseGrace unset: 2 minutes":                                             {fixture.Bound(v1alpha1.PhaseBound), unset, Released{At: fixture.At(2 * time.Minute)}},
		"mountReleaseGrace unset: 5 minutes":                                        {fixture.Bound(v1alpha1.PhaseBound, fixture.Mounting("project")), unset, Released{At: fixture.At(5 * time.Minute)}},
		"the runtime is gone: the default":                                          {fixture.Bound(v1alpha1.PhaseBound), nil, Released{At: fixture.At(2 * time.Minute)}},
		"a grace of zero: due now":                                                  {fixture.Bound(v1alpha1.PhaseBound), fixture.Graces(0, 0), Released{At: fixture.At(0)}},
		"a mount's grace of zero: due now":                                          {fixture.Bound(v1alpha1.PhaseBound, fixture.Mounting("project")), fixture.Graces(0, 0), Released{At: fixture.At(0)}},
		"a negative grace: counts as unset":                                         {fixture.Bound(v1alpha1.PhaseBound), fixture.Graces(-1, -1), Released{At: fixture.At(2 * time.Minute)}},
		"a mount's negative grace: counts as unset":                                 {fixture.Bound(v1alpha1.PhaseBound, fixture.Mounting("project")), fixture.Graces(-1, -1), Released{At: fixture.At(5 * time.Minute)}},
		"Bound, and no record of when: after its grace, since it has a sandbox":     {fixture.Waiter("a", 0, fixture.In(v1alpha1.PhaseBound)), own, Released{At: fixture.At(time.Minute)}},
		"scheduled already: keeps its time":                                         {fixture.Bound(v1alpha1.PhaseBound, fixture.ReleaseAt(time.Second)), own, Released{At: fixture.At(time.Second)}},
		"scheduled already, its time is past: keeps it":                             {fixture.Bound(v1alpha1.PhaseBound, fixture.ReleaseAt(-time.Second)), own, Released{At: fixture.At(-time.Second)}},
		"Failed: left to the reaper":                                                {fixture.Bound(v1alpha1.PhaseFailed), own, nothing},
		"Failed and never Bound: left to the reaper":                                {fixture.Waiter("a", 0, fixture.In(v1alpha1.PhaseFailed)), own, nothing},
		"terminating: goes already":                                                 {fixture.Bound(v1alpha1.PhaseBound, fixture.Terminating), own, nothing},
		"terminating, never Bound: goes already":                                    {fixture.Waiter("a", 0, fixture.Terminating), own, nothing},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { assert.Equal(t, tt.want, Release(tt.claim, tt.runtime, fixture.Now)) })
	}
}

func TestRelease_WithinAMicrosecond_IsWhatCanBeStored(t *testing.T) {
	claim := fixture.Bound(v1alpha1.PhaseBound)
	got := Release(claim, nil, fixture.Now.Add(1500*time.Nanosecond))
	assert.Equal(t, fixture.At(2*time.Minute+time.Microsecond), got.At, "whoever reads it back finds the same time")
}

func TestUseIsWritten(t *testing.T) {
	tests := map[string]struct {
		lastUsed, releaseAt *metav1.MicroTime
		want                bool
	}{
		"never used: written":                               {nil, nil, true},
		"used a moment ago: within the throttle":            {fixture.At(-time.Second), nil, false},
		"just within half the idle timeout: not written":    {fixture.At(-15*time.Minute + time.Microsecond), nil, false},
		"half the idle timeout ago: written":                {fixture.At(-15 * time.Minute), nil, true},
		"a scheduled release, used a moment ago: withdrawn": {fixture.At(-time.Second), fixture.At(time.Minute), true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, tt.want, UseIsWritten(tt.lastUsed, tt.releaseAt, 30*time.Minute, fixture.Now))
		})
	}
}
