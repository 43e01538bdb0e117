package scheduling

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
)

// trio returns the claims NAME0, NAME1 and NAME2 of a group, which have waited since these seconds.
func trio(name string, seconds ...int) (members lifecycle.Group) {
	group := &v1alpha1.SandboxGroup{Members: []v1alpha1.GroupMember{{Name: "m0"}, {Name: "m1"}, {Name: "m2"}}}
	for i, second := range seconds {
		claim := fixture.Waiter(types.UID(fmt.Sprint(name, i)), second, of(name), instances(fmt.Sprint("shell/m", i), 0))
		claim.Spec.Settings = &v1alpha1.SandboxSettings{Group: group}
		members = append(members, claim)
	}
	return members
}

// started admits the first few members.
func started(g lifecycle.Group, count int) lifecycle.Group {
	for _, claim := range g[:count] {
		fixture.Admitted(claim)
		claim.Status.Phase = v1alpha1.PhaseBound
		claim.Status.GroupUID = g.Uid()
		claim.Status.LastUsedAt = fixture.At(0)
	}
	return g
}

func groupClass() *v1alpha1.SandboxClassSpec {
	return &v1alpha1.SandboxClassSpec{Reuse: true, Snapshots: new(true), AllowedSettings: &v1alpha1.AllowedSettings{Groups: true}}
}

func decideWithGroups(limit int32, claims ...fixture.ClaimList) []Placement {
	p := capacityOf(ceilings(limit, 3), slices.Concat(claims...)...)
	p.Classes = Classes{{}: groupClass()}
	p.SetAsideSettled()
	return p.Decide().Placements
}

func TestCapacity_AGroupGetsAllItsCapacityOrNone(t *testing.T) {
	late := fixture.ClaimList{fixture.Waiter("late", 9)}
	replaced, refused := started(trio("a", 0, 1, 2), 2), trio("a", 0, 1, 2)
	replaced[2].UID = "stranger"
	refused[2].Spec.Settings.Image = "example.com/other"
	for name, tt := range map[string]struct {
		limit   int32
		claims  []fixture.ClaimList
		created string
	}{
		"interleaved groups do not share":    {5, []fixture.ClaimList{trio("a", 0, 2, 5), trio("b", 1, 3, 4)}, "a0 a1 a2"},
		"nobody overtakes one that waits":    {3, []fixture.ClaimList{{fixture.Holder("x")}, trio("a", 0, 1, 2), late}, ""},
		"the rest goes to later claims":      {4, []fixture.ClaimList{trio("a", 0, 1, 20), late}, "a0 a1 a2 late"},
		"an incomplete one holds up nobody":  {3, []fixture.ClaimList{trio("a", 0, 1), late}, "late"},
		"nor does one that can never fit":    {2, []fixture.ClaimList{trio("a", 0, 1, 2), late}, "late"},
		"nor one with a refused member":      {3, []fixture.ClaimList{refused, late}, "late"},
		"a half admitted one comes first":    {4, []fixture.ClaimList{trio("a", 0, 1, 2), started(trio("b", 3, 4, 5), 1)}, "b1 b2"},
		"a later claim joins no running one": {9, []fixture.ClaimList{replaced}, ""},
	} {
		var created []string
		for _, placement := range decideWithGroups(tt.limit, tt.claims...) {
			if placement.Create != nil {
				created = append(created, string(placement.Claim.UID))
			}
		}
		assert.Equal(t, tt.created, strings.Join(created, " "), name)
	}
}

func TestCapacity_AClaimWaitsBehindAGroup_ItsMessageSaysSo(t *testing.T) {
	late, running := fixture.ClaimList{fixture.Waiter("late", 9)}, fixture.ClaimList{fixture.Holder("x")}
	full := fixture.ClaimList{fixture.Holder("x"), fixture.Holder("y"), fixture.Holder("z")}
	for name, tt := range map[string]struct {
		claims []fixture.ClaimList
		behind string
	}{
		"capacity is free":        {[]fixture.ClaimList{running, trio("a", 0, 1, 20), late}, "late"},
		"none is free":            {[]fixture.ClaimList{full, trio("a", 0, 1, 2), late}, "late"},
		"another group":           {[]fixture.ClaimList{running, trio("a", 0, 2, 4), trio("b", 1, 3, 5)}, "b0 b1 b2"},
		"the group is later":      {[]fixture.ClaimList{full, late, trio("a", 10, 11, 12)}, ""},
		"the group is admitted":   {[]fixture.ClaimList{trio("a", 0, 1, 2), late}, ""},
		"the group is incomplete": {[]fixture.ClaimList{full, trio("a", 0, 1), late}, ""},
	} {
		var behind []string
		for _, placement := range decideWithGroups(3, tt.claims...) {
			message := placement.Verdict.Message
			if !strings.Contains(message, "behind a group") {
				continue
			}
			behind = append(behind, string(placement.Claim.UID))
			assert.Equal(t, v1alpha1.ReasonCeilingReached, placement.Verdict.Reason, name)
			assert.Contains(t, message, "spec.sandbox.maxConcurrent of 3", name)
			assert.Equal(t, placement.Claim.Group() != nil, strings.Contains(message, "Its group needs"), name)
		}
		assert.Equal(t, tt.behind, strings.Join(behind, " "), name)
	}
}

func TestCapacity_AMember_HasItsGroupsUID_AndIsNeitherReusedNorSuspended(t *testing.T) {
	g := started(trio("a", 0, 1, 2), 2)
	spec := decideWithGroups(3, g)[0].Create
	assert.Equal(t, g[0].Status.GroupUID, spec.Group.UID)
	assert.Equal(t, "m2", spec.Group.Member)
	assert.False(t, spec.Class.Reuse)
	assert.False(t, lifecycle.CanSuspend(spec))
}

func TestGroup_LivesAndEndsAsOne(t *testing.T) {
	const later = 24 * time.Hour
	for name, tt := range map[string]struct {
		change func(own, other *v1alpha1.SandboxClaimStatus)
		want   lifecycle.ExpiryCause
	}{
		"all are idle":    {func(_, _ *v1alpha1.SandboxClaimStatus) {}, lifecycle.ExpiredIdle},
		"another is used": {func(_, other *v1alpha1.SandboxClaimStatus) { other.LastUsedAt = fixture.At(later) }, ""},
		"another is kept": {func(_, other *v1alpha1.SandboxClaimStatus) { other.KeepUntil = (*metav1.Time)(fixture.At(2 * later)) }, ""},
		"another fails":   {func(_, other *v1alpha1.SandboxClaimStatus) { other.Phase = v1alpha1.PhaseFailed }, lifecycle.ExpiredGroup},
		"another ends":    {func(_, other *v1alpha1.SandboxClaimStatus) { other.Stop = lifecycle.StopAt(fixture.Now, false) }, lifecycle.ExpiredGroup},
		"a use has cancelled another's release": {func(own, other *v1alpha1.SandboxClaimStatus) {
			own.ReleaseAt, other.LastUsedAt = fixture.At(0), fixture.At(later)
		}, ""},
	} {
		g := started(trio("a", 0, 1, 2), 3)
		tt.change(&g[0].Status, &g[1].Status)
		expiry, _ := lifecycle.GroupOf(g).Expire(g[0], nil, fixture.Unlimited(), fixture.At(later).Time)
		assert.Equal(t, tt.want, expiry.Cause, name)
	}
}

func TestGroup_ThatTheNodesCannotHold_EndsWithinTwoMinutes_UnlessItHasRun(t *testing.T) {
	g, s := started(trio("a", 0, 1, 2), 3), fixture.SandboxFor("a0")
	s.CreationTimestamp = metav1.Time(*fixture.At(0))
	lifecycle.SetStatus(g[0], lifecycle.Pending(v1alpha1.ReasonUnschedulable, "Insufficient cpu"), *fixture.At(0))
	_, after := g.Expire(g[0], s, fixture.Unlimited(), fixture.At(0).Time)
	assert.InDelta(t, 90, after.Seconds(), 30)
	expiry, _ := g.Expire(g[0], s, fixture.Unlimited(), fixture.At(after).Time)
	assert.Equal(t, lifecycle.ExpiredUnfit, expiry.Cause)
	g[0].Status.BoundAt = fixture.At(0)
	expiry, _ = g.Expire(g[0], s, fixture.Unlimited(), fixture.At(after).Time)
	assert.False(t, expiry.Due())
}

func TestResolve_AMember_NeedsAClassThatPermitsGroupsAndNeverSuspends(t *testing.T) {
	suspends := groupClass()
	suspends.SuspendIdle = true
	for want, class := range map[string]*v1alpha1.SandboxClassSpec{"--groups": fixture.PlainClass, "suspendIdle": suspends} {
		_, verdict := sandboxspec.Resolve(class, sandboxspec.RequestOf(trio("a", 0)[0]), sandboxspec.Environment{})
		assert.Contains(t, verdict.Message, want)
	}
}

func TestResolve_ASandboxWithABrowserSession_JoinsNoGroup(t *testing.T) {
	class, request := groupClass(), sandboxspec.RequestOf(trio("a", 0)[0])
	class.Connections = []v1alpha1.ClassConnection{{Role: "site", Session: &v1alpha1.ClassSession{}}}
	request.Connections = []v1alpha1.ConnectionBinding{{Role: "site", Connection: "forum"}}
	forum := &v1alpha1.Connection{Spec: v1alpha1.ConnectionSpec{BrowserSession: &v1alpha1.BrowserSession{}}}
	env := sandboxspec.Environment{Connections: func(string) *v1alpha1.Connection { return forum }}
	env.Sessions.Find = func(string) *v1alpha1.ConnectionSession { return nil }
	_, verdict := sandboxspec.Resolve(class, request, env)
	assert.Contains(t, verdict.Message, "cannot join a group")
}
