package storage

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
)

func groupOf(names ...string) *sandbox.SandboxGroup {
	group := &sandbox.SandboxGroup{}
	for _, name := range names {
		group.Members = append(group.Members, sandbox.GroupMember{Name: name})
	}
	return group
}

func inPair() sandbox.SandboxSettings {
	return sandbox.SandboxSettings{Group: groupOf("default", "db")}
}

func (w *world) joins(member string, settings sandbox.SandboxSettings) (*sandbox.SandboxAcquireStatus, error) {
	body := acquireWith("s", settings)
	body.Spec.Handle = "shell/" + member
	return w.acquire(w.agent(), anyClaim, body)
}

func TestGroup_ABadOne_IsRefusedByName(t *testing.T) {
	w := newPermissiveWorld(t)
	withAliases := func(aliases ...string) *sandbox.SandboxGroup {
		group := groupOf("default")
		group.Members[0].Networks = []sandbox.MemberNetwork{{Name: "front", Aliases: aliases}}
		return group
	}
	for want, group := range map[refused]*sandbox.SandboxGroup{
		{422, "Invalid", "spec.handle"}:                    groupOf("db"),
		{422, "Invalid", "members[1].name: Duplicate"}:     groupOf("default", "default"),
		{422, "Invalid", "as an alias"}:                    groupOf("default", "my_db"),
		{422, "Invalid", "nor localhost"}:                  groupOf("default", "localhost"),
		{422, "Invalid", "at most 16"}:                     groupOf(make([]string, 17)...),
		{422, "Invalid", "aliases[1]"}:                     withAliases("my_db", "a\n10.0.0.1 b"),
		{422, "Invalid", "aliases[0]"}:                     withAliases("10.0.0.1"),
		{422, "Invalid", "4098 bytes"}:                     withAliases(slices.Repeat([]string{"a"}, 2049)...),
		{403, "SettingNotPermitted", "maxPerSession is 3"}: groupOf("default", "b", "c", "d"),
	} {
		_, err := w.joins("default", sandbox.SandboxSettings{Group: group})
		want.require(t, err)
	}
	_, err := w.joins("db", sandbox.SandboxSettings{Group: groupOf("db"), SuspendAtEnd: true})
	refused{422, "Invalid", "cannot be suspended"}.require(t, err)

	w.registry.Spec.Sandboxes = w.registry.Spec.Sandboxes[:1]
	body := acquireOf("s", "-/a", 0)
	body.Spec.Settings = &sandbox.SandboxSettings{Group: groupOf("a", "b", "c")}
	_, err = w.acquire(w.agent(), anyClaim, body)
	refused{403, "SettingNotPermitted", "maxInstances of sandbox shell is 2"}.require(t, err)
}

func TestGroup_ItsMembersMustAgree(t *testing.T) {
	isolated, offline := inPair(), inPair()
	isolated.RequireNoEgress = true
	offline.NoNetwork = true
	for _, order := range [][]sandbox.SandboxSettings{{isolated, inPair()}, {inPair(), isolated}} {
		w := newPermissiveWorld(t)
		_, err := w.joins("default", order[0])
		require.NoError(t, err)
		_, err = w.joins("db", order[1])
		require.ErrorContains(t, err, "could relay")
		_, err = w.joins("db", sandbox.SandboxSettings{Group: groupOf("db")})
		refused{409, "DeclarationMismatch", "another group"}.require(t, err)
		got, err := w.joins("db", offline)
		require.NoError(t, err)
		assert.Equal(t, offline.Group, got.Settings.Group)
	}
}

func TestGroup_ALifetimeOrARelease_AppliesToAll(t *testing.T) {
	w := newPermissiveWorld(t)
	_, firstErr := w.joins("default", inPair())
	db, err := w.joins("db", inPair())
	require.NoError(t, errors.Join(firstErr, err))
	end := metav1.NewTime(began.Add(time.Hour).Truncate(time.Second))
	touch := &sandbox.SandboxTouch{Spec: sandbox.SandboxTouchSpec{EndAt: &end}}
	_, err = w.Touch.Create(w.agent(), shellClaim, touch, nil, &metav1.CreateOptions{})
	require.NoError(t, err)
	assert.True(t, end.Equal(w.get(db.ClaimName).Status.EndAt))

	_, err = w.release(w.agent(), shellClaim, sandbox.SandboxReleaseSpec{})
	require.NoError(t, err)
	assert.True(t, w.isGone(db.ClaimName))
}

func TestGroup_AFailedMember_IsReportedAndDeleted_ButNotReplaced(t *testing.T) {
	w := newPermissiveWorld(t)
	_, err := w.joins("default", inPair())
	require.NoError(t, err)
	w.becomes(shellClaim, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "")
	_, err = w.joins("default", inPair())
	refused{409, "SandboxFailed", "create its group again"}.require(t, err)
	assert.True(t, w.isGone(shellClaim))
}

func TestGroup_AFullQueue_AdmitsTheRestOfOneThatHasBegun(t *testing.T) {
	w := newPermissiveWorld(t)
	_, err := w.joins("default", inPair())
	require.NoError(t, err)
	require.Eventually(t, func() bool { return waitingClaims(w) == 1 }, patience, time.Millisecond)
	other := w.get(shellClaim).DeepCopy()
	for i := range scheduling.MaxWaiting(nil) {
		other.Name = fmt.Sprint(i)
		w.writes.Waiters.Backlog.Set(other, true)
	}
	_, err = w.acquire(w.agent(), anyClaim, acquireWith("another", inPair()))
	refused{429, "MaxWaiting", "try again later"}.require(t, err)
	_, err = w.joins("db", inPair())
	require.NoError(t, err)
}
