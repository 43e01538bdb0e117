package leadership

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
)

const (
	own   = "pod-a_uid"
	other = "pod-b_uid"
	// longest is the duration of a Lease that does not expire in a test.
	longest = time.Hour
)

// leased is a host cluster with a Lease, and a term's lock for it.
type leased struct {
	*termLock
	t     *testing.T
	host  *fake.Clientset
	clock *clocktesting.FakeClock
}

func newLeased(t *testing.T, holder string) *leased {
	t.Helper()
	c := clocktesting.NewFakeClock(time.Now())
	l := &leased{t: t, host: fake.NewClientset(leaseOf(holder)), clock: c}
	l.termLock = lockOn(t, l.host, c)
	return l
}

func lockOn(t *testing.T, host *fake.Clientset, c clock.Clock) *termLock {
	t.Helper()
	election := DefaultElection()
	election.Identity = own
	term := newTerm(t.Context(), election, c)
	t.Cleanup(func() { term.finish(errReleased) })
	lock, ok := (&Candidate{Election: election, namespace: "system", leases: host.CoordinationV1()}).Lock(term).(*termLock)
	require.True(t, ok)
	return lock
}

func leaseOf(holder string) *coordinationv1.Lease {
	now := metav1.NowMicro()
	return &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: LeaseName},
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity: ptr.To(holder), LeaseDurationSeconds: ptr.To(int32(longest / time.Second)), AcquireTime: &now, RenewTime: &now,
		},
	}
}

// give changes the Lease's holder, as an edit by hand does.
func (l *leased) give(holder string) {
	l.t.Helper()
	_, err := l.host.CoordinationV1().Leases("system").Update(l.t.Context(), leaseOf(holder), metav1.UpdateOptions{})
	require.NoError(l.t, err)
}

func (l *leased) remove() {
	l.t.Helper()
	require.NoError(l.t, l.host.CoordinationV1().Leases("system").Delete(l.t.Context(), LeaseName, metav1.DeleteOptions{}))
}

func holderOf(t *testing.T, host *fake.Clientset) string {
	t.Helper()
	lease, err := host.CoordinationV1().Leases("system").Get(t.Context(), LeaseName, metav1.GetOptions{})
	require.NoError(t, err)
	return ptr.Deref(lease.Spec.HolderIdentity, "")
}

func (l *leased) recordOf(holder string) resourcelock.LeaderElectionRecord {
	now := metav1.NewTime(l.clock.Now())
	return resourcelock.LeaderElectionRecord{HolderIdentity: holder, LeaseDurationSeconds: 15, AcquireTime: now, RenewTime: now}
}

// read reads the Lease, as the election does before it writes.
func (l *leased) read() {
	l.t.Helper()
	_, _, err := l.Get(l.t.Context())
	require.NoError(l.t, err)
}

func TestLock_ReleasesOnlyItsOwnLease(t *testing.T) {
	l := newLeased(t, own)
	l.read()
	require.NoError(t, l.Update(t.Context(), l.recordOf(own)))
	require.NoError(t, l.term.mayWrite())
	l.give(other)
	l.read()
	require.ErrorContains(t, l.Update(t.Context(), l.recordOf("")), other)
	assert.Equal(t, other, holderOf(t, l.host))
	assert.Error(t, l.term.mayWrite())

	l = newLeased(t, own)
	l.read()
	require.NoError(t, l.Update(t.Context(), l.recordOf(own)))
	require.NoError(t, l.Update(t.Context(), l.recordOf("")))
	assert.Empty(t, holderOf(t, l.host))
	assert.ErrorIs(t, l.term.mayWrite(), errReleased, "nothing is written once another replica may hold it")
}

func TestLock_TakenByHand_EndsTheTermThatHeldIt(t *testing.T) {
	for _, holder := range []string{other, ""} {
		l := newLeased(t, own)
		l.read()
		require.NoError(t, l.Update(t.Context(), l.recordOf(own)))
		l.give(holder)
		l.read()
		require.ErrorIs(t, l.term.Over(), errLeaseLost)
		require.ErrorIs(t, l.Update(t.Context(), l.recordOf(own)), errLeaseLost, "a term that is over cannot acquire the Lease")
		assert.Equal(t, holder, holderOf(t, l.host))
	}
}

func TestLock_DeletedByHand_TheLeaderCreatesItAgainAndGoesOn(t *testing.T) {
	l := newLeased(t, own)
	l.read()
	require.NoError(t, l.Update(t.Context(), l.recordOf(own)))
	l.remove()
	require.Error(t, l.Update(t.Context(), l.recordOf(own)))
	_, _, err := l.Get(t.Context())
	require.True(t, apierrors.IsNotFound(err))
	require.NoError(t, l.Create(t.Context(), l.recordOf(own)))
	assert.NoError(t, l.term.mayWrite())
}

// The holder goes on until it notices that the Lease is gone. With a new Lease there would be two leaders.
func TestLock_DeletedWhileAnotherLeads_ItIsNotCreatedBeforeItWouldHaveExpired(t *testing.T) {
	l := newLeased(t, other)
	l.read()
	l.clock.Step(time.Second)
	l.remove()
	for range 4 {
		_, _, err := l.Get(t.Context())
		require.True(t, apierrors.IsNotFound(err))
		require.ErrorContains(t, l.Create(t.Context(), l.recordOf(own)), "its holder may still lead")
		l.clock.Step(defaultLeaseDuration / 4)
	}
	require.NoError(t, l.Create(t.Context(), l.recordOf(own)))
	assert.NoError(t, l.term.mayWrite())
}

func TestLock_DeletedAndCreatedByAnother_TheWaitBeginsAgain(t *testing.T) {
	l := newLeased(t, other)
	l.read()
	l.remove()
	_, _, err := l.Get(t.Context())
	require.True(t, apierrors.IsNotFound(err))
	l.clock.Step(10 * time.Second)
	_, err = l.host.CoordinationV1().Leases("system").Create(t.Context(), leaseOf("a third"), metav1.CreateOptions{})
	require.NoError(t, err)
	l.read()
	l.remove()
	_, _, err = l.Get(t.Context())
	require.True(t, apierrors.IsNotFound(err))
	l.clock.Step(10 * time.Second)
	require.Error(t, l.Create(t.Context(), l.recordOf(own)))
}

func TestLock_NoLease_ItIsCreatedAtOnce(t *testing.T) {
	l := newLeased(t, other)
	l.remove()
	require.NoError(t, l.Create(t.Context(), l.recordOf(own)))
	assert.NoError(t, l.term.mayWrite())
}

func TestLock_AFailedRenewal_DoesNotExtendTheDeadline(t *testing.T) {
	l := newLeased(t, own)
	l.read()
	require.NoError(t, l.Update(t.Context(), l.recordOf(own)))
	l.host.PrependReactor("update", "leases", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("connection refused")
	})
	l.clock.Step(defaultRenewDeadline - 1)
	require.Error(t, l.Update(t.Context(), l.recordOf(own)))
	require.NoError(t, l.term.mayWrite())
	l.clock.Step(1)
	assert.ErrorIs(t, l.term.mayWrite(), errLeaseLost)
}

// inElection marks the context of the election's requests, except for the release of the Lease, which has another context.
type inElection struct{}

// elect runs client-go's leader election until the test ends or stop is called. stop waits for the end.
func elect(t *testing.T, lock *termLock, election Election) (leads, ended <-chan struct{}, stop func()) {
	t.Helper()
	started, over := make(chan struct{}), make(chan struct{})
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: election.LeaseDuration, RenewDeadline: election.RenewDeadline, RetryPeriod: election.RetryPeriod,
		ReleaseOnCancel: true, Name: t.Name(),
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) { close(started) }, OnStoppedLeading: func() {}},
	})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.WithValue(t.Context(), inElection{}, true))
	go func() {
		defer close(over)
		elector.Run(ctx)
	}()
	stop = func() {
		cancel()
		<-over
	}
	t.Cleanup(stop)
	return started, over, stop
}

func await(t *testing.T, what string, happens <-chan struct{}) {
	t.Helper()
	select {
	case <-happens:
	case <-time.After(patience):
		t.Fatal(what)
	}
}

func TestElection_LeaseOfAnEarlierProcessWithTheSameIdentity_LeadsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := fake.NewClientset(leaseOf(own))
		leads, _, stop := elect(t, lockOn(t, host, clock.RealClock{}), DefaultElection())
		await(t, "it waits until its own Lease expires", leads)
		assert.Equal(t, own, holderOf(t, host))
		stop()
		assert.Empty(t, holderOf(t, host), "a clean stop releases it")
	})
}

func TestElection_LeaseOfAnother_IsNotAcquiredBeforeItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := fake.NewClientset(leaseOf(other))
		looked := make(chan struct{}, 100)
		host.PrependReactor("get", "leases", func(clienttesting.Action) (bool, runtime.Object, error) {
			looked <- struct{}{}
			return false, nil, nil
		})
		quick := Election{Identity: own, LeaseDuration: 3 * time.Second, RenewDeadline: 2 * time.Second, RetryPeriod: 10 * time.Millisecond}
		_, _, stop := elect(t, lockOn(t, host, clock.RealClock{}), quick)
		for range 10 {
			await(t, "it does not read the Lease again", looked)
		}
		stop()
		assert.Equal(t, other, holderOf(t, host))
	})
}

// away is a Lease on a host cluster that can become unreachable for the election.
type away struct {
	resourcelock.Interface
	mu   sync.RWMutex
	gone bool
}

// goes makes the host unreachable, after it has answered the current request.
func (a *away) goes() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.gone = true
}

// ask sends the request, if the host is reachable.
func (a *away) ask(ctx context.Context, what func() error) error {
	a.mu.RLock()
	defer a.mu.RUnlock()
	if a.gone && ctx.Value(inElection{}) != nil {
		return errors.New("connection refused")
	}
	return what()
}

func (a *away) Get(ctx context.Context) (record *resourcelock.LeaderElectionRecord, raw []byte, err error) {
	err = a.ask(ctx, func() (err error) {
		record, raw, err = a.Interface.Get(ctx)
		return err
	})
	return record, raw, err
}

func (a *away) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return a.ask(ctx, func() error { return a.Interface.Update(ctx, record) })
}

// The host answers again just when the leader releases the Lease. Another replica holds it by then, and client-go would release that one's Lease.
func TestElection_LostWhileTheHostWasUnreachable_TheLeaseOfAnotherIsNotReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := fake.NewClientset()
		lock := lockOn(t, host, clock.RealClock{})
		lease := &away{Interface: lock.lease}
		lock.lease = lease
		quick := Election{Identity: own, LeaseDuration: 2 * time.Second, RenewDeadline: time.Second, RetryPeriod: 100 * time.Millisecond}
		leads, ended, _ := elect(t, lock, quick)
		await(t, "it leads", leads)
		lease.goes()
		require.NoError(t, host.Tracker().Update(coordinationv1.SchemeGroupVersion.WithResource("leases"), leaseOf(other), "system"))
		await(t, "the election ends", ended)
		assert.Equal(t, other, holderOf(t, host))
		assert.Error(t, lock.term.mayWrite())
	})
}
