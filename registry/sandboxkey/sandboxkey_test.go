package sandboxkey

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	clocktesting "k8s.io/utils/clock/testing"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
)

const (
	namespace = "agents"
	// creator may acquire for my-agent, and administrator has every verb on it. Nobody else has any right.
	creator, administrator = "alice", "root"
	patience               = 2 * time.Minute
)

var (
	server *etcd.Server
	ciKey  = callertoken.Key{Namespace: namespace, Name: "ci", Runtime: "my-agent"}
)

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

// fixture is the registry on a real etcd, with one AgentRuntime.
type fixture struct {
	*REST
	t     *testing.T
	clock *clocktesting.FakePassiveClock
	// runtime is nil if it does not exist.
	runtime                *omniav1alpha1.AgentRuntime
	runtimeErr, accountErr error
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{
		t:       t,
		clock:   clocktesting.NewFakePassiveClock(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)),
		runtime: &omniav1alpha1.AgentRuntime{ObjectMeta: metav1.ObjectMeta{Name: "my-agent", UID: "runtime-uid"}},
	}
	store := registrytest.NewStore(server)
	var err error
	f.REST, err = NewREST(Config{
		Scheme: store.Scheme, RESTOptions: store, Runtimes: f, Clock: f.clock,
		Authorizer: authorizer.AuthorizerFunc(authorize),
	})
	require.NoError(t, err)
	t.Cleanup(f.Destroy)
	require.Eventually(t, func() bool { return f.ReadinessCheck() == nil }, patience, time.Millisecond)
	return f
}

func authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	name := a.GetUser().GetName()
	granted := name == administrator || name == creator && a.GetVerb() == "acquire"
	if granted && a.GetResource() == "agentruntimes" && a.GetName() == "my-agent" {
		return authorizer.DecisionAllow, "", nil
	}
	return authorizer.DecisionNoOpinion, "", nil
}

func (f *fixture) AgentRuntime(_ context.Context, _, name string) (*omniav1alpha1.AgentRuntime, error) {
	if f.runtime == nil {
		return nil, apierrors.NewNotFound(omniav1alpha1.Resource("agentruntimes"), name)
	}
	return f.runtime, f.runtimeErr
}

func (f *fixture) ServiceAccount(_ context.Context, owner *omniav1alpha1.AgentRuntime) (string, error) {
	return owner.Name + "-facade", f.accountErr
}

func (f *fixture) as(name string) context.Context {
	return request.WithUser(request.WithNamespace(f.t.Context(), namespace), &user.DefaultInfo{Name: name})
}

// objectFor returns the SandboxKey that kubectl sandbox key create sends for a key.
func objectFor(text string) *sandbox.SandboxKey {
	names, _ := callertoken.ReadKey(text)
	key := &sandbox.SandboxKey{ObjectMeta: metav1.ObjectMeta{Name: names.Name}}
	key.Spec.AgentRuntimeRef.Name = names.Runtime
	key.Spec.Hash = callertoken.HashKey(text)
	return key
}

func (f *fixture) create(ctx context.Context, key *sandbox.SandboxKey) (*sandbox.SandboxKey, error) {
	key.Namespace = request.NamespaceValue(ctx)
	obj, err := f.Create(ctx, key, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	created, _ := obj.(*sandbox.SandboxKey)
	return created, err
}

func (f *fixture) mustCreate(key *sandbox.SandboxKey) *sandbox.SandboxKey {
	f.t.Helper()
	created, err := f.create(f.as(creator), key)
	require.NoError(f.t, err)
	return created
}

func (f *fixture) revoke() {
	f.t.Helper()
	_, _, err := f.Delete(f.as(creator), ciKey.Name, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	require.NoError(f.t, err)
}

func (f *fixture) accepts(text string) bool {
	f.t.Helper()
	verified, err := f.Verify(f.t.Context(), text)
	require.NoError(f.t, err)
	return verified != nil
}

func (f *fixture) acceptsLinksOf(key *sandbox.SandboxKey) bool {
	f.t.Helper()
	verified, err := f.VerifyRef(f.t.Context(), namespace, callertoken.KeyRef{Name: key.Name, UID: key.UID})
	require.NoError(f.t, err)
	return verified != nil
}

func TestVerify_ValidKeyActsAsTheRuntimesServiceAccount(t *testing.T) {
	f, text := newFixture(t), ciKey.New()
	key := f.mustCreate(objectFor(text))

	verified, err := f.Verify(t.Context(), text)

	require.NoError(t, err)
	assert.Equal(t, &Verified{
		Ref: callertoken.KeyRef{Name: "ci", UID: key.UID},
		User: &user.DefaultInfo{
			Name:   "system:serviceaccount:agents:my-agent-facade",
			Groups: []string{"system:serviceaccounts", "system:serviceaccounts:agents", "system:authenticated"},
		},
	}, verified)
}

func TestVerify_RightNameWithWrongSecretIsRefused(t *testing.T) {
	f, text := newFixture(t), ciKey.New()
	f.mustCreate(objectFor(text))

	assert.True(t, f.accepts(text))
	assert.False(t, f.accepts(ciKey.New()))
}

func TestVerify_UnknownOrMalformedKeyIsRefused(t *testing.T) {
	f := newFixture(t)
	key := f.mustCreate(objectFor(ciKey.New()))

	for name, text := range map[string]string{
		"empty":           "",
		"too short":       "e2b_00",
		"the stored hash": key.Spec.Hash,
		"another name":    callertoken.Key{Namespace: namespace, Name: "other", Runtime: "my-agent"}.New(),
	} {
		assert.False(t, f.accepts(text), name)
	}
}

// The creator of a SandboxKey chooses its hash, so the hash may be that of a text with other names.
func TestVerify_TextThatNamesAnotherRuntimeOrNamespaceIsRefused(t *testing.T) {
	for _, claimed := range []callertoken.Key{
		{Namespace: namespace, Name: "ci", Runtime: "other"},
		{Namespace: "other", Name: "ci", Runtime: "my-agent"},
	} {
		f, text := newFixture(t), claimed.New()
		key := objectFor(text)
		key.Spec.AgentRuntimeRef.Name = "my-agent"
		f.mustCreate(key)

		assert.False(t, f.accepts(text), claimed)
	}
}

func TestVerify_KeyAndItsLinksStopWorking(t *testing.T) {
	for name, tc := range map[string]struct {
		finalizers []string
		end        func(*fixture)
	}{
		"at its expiry":                   {end: func(f *fixture) { f.clock.SetTime(f.clock.Now().Add(time.Second)) }},
		"when it is revoked":              {end: (*fixture).revoke},
		"when a finalizer holds it":       {end: (*fixture).revoke, finalizers: []string{"example.com/hold"}},
		"when its runtime is gone":        {end: func(f *fixture) { f.runtime = nil }},
		"when its runtime is recreated":   {end: func(f *fixture) { f.runtime.UID = "new-uid" }},
		"when its runtime is terminating": {end: func(f *fixture) { f.runtime.DeletionTimestamp = &metav1.Time{} }},
		"when another key takes its name": {end: func(f *fixture) {
			f.revoke()
			f.mustCreate(objectFor(ciKey.New()))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f, text := newFixture(t), ciKey.New()
			key := objectFor(text)
			key.Finalizers = tc.finalizers
			key.Spec.ExpiresAt = &metav1.Time{Time: f.clock.Now().Add(time.Second)}
			key = f.mustCreate(key)
			require.True(t, f.accepts(text))
			require.True(t, f.acceptsLinksOf(key))

			tc.end(f)

			assert.False(t, f.accepts(text))
			assert.False(t, f.acceptsLinksOf(key))
		})
	}
}

func TestVerify_FailedReadIsAnErrorAndNotARefusal(t *testing.T) {
	f, text := newFixture(t), ciKey.New()
	f.mustCreate(objectFor(text))
	unavailable := errors.New("the host cluster is unavailable")

	for _, failing := range []*error{&f.runtimeErr, &f.accountErr} {
		*failing = unavailable
		verified, err := f.Verify(t.Context(), text)
		require.ErrorIs(t, err, unavailable)
		assert.Nil(t, verified)
		*failing = nil
	}
}

func TestCreate_RecordsCreatorAndOwnerInPlaceOfTheClientsStatus(t *testing.T) {
	key := objectFor(ciKey.New())
	key.Status = sandbox.SandboxKeyStatus{CreatedBy: "mallory", AgentRuntimeUID: "forged"}

	created := newFixture(t).mustCreate(key)

	assert.Equal(t, sandbox.SandboxKeyStatus{CreatedBy: creator, AgentRuntimeUID: "runtime-uid"}, created.Status)
	assert.Equal(t, []metav1.OwnerReference{{
		APIVersion: omniav1alpha1.SchemeGroupVersion.String(), Kind: "AgentRuntime",
		Name: "my-agent", UID: "runtime-uid",
	}}, created.OwnerReferences)
}

func TestCreate_NeedsTheVerbAcquireOnTheRuntime(t *testing.T) {
	f := newFixture(t)
	otherRuntime := callertoken.Key{Namespace: namespace, Name: "ci", Runtime: "other"}

	for caller, text := range map[string]string{"bob": ciKey.New(), creator: otherRuntime.New()} {
		_, err := f.create(f.as(caller), objectFor(text))
		assert.True(t, apierrors.IsForbidden(err), "%s got %v", caller, err)
		assert.False(t, f.accepts(text))
	}
}

func TestCreate_ForAllUsers_NeedsAVerbOfItsOwn(t *testing.T) {
	f, text := newFixture(t), ciKey.New()
	key := objectFor(text)
	key.Spec.AllUsers = true

	_, err := f.create(f.as(creator), key.DeepCopy())
	require.ErrorContains(t, err, "ask for the verb acquire-for-all-users")

	_, err = f.create(f.as(administrator), key)
	require.NoError(t, err)
	verified, err := f.Verify(t.Context(), text)
	require.NoError(t, err)
	assert.True(t, verified.AllUsers)
}

func TestCreate_NeedsAnExistingRuntime(t *testing.T) {
	f := newFixture(t)
	f.runtime = nil

	_, err := f.create(f.as(creator), objectFor(ciKey.New()))

	assert.True(t, apierrors.IsNotFound(err), "got %v", err)
}

func TestCreate_KeyInPlaceOfItsHashIsRefusedAndNotQuoted(t *testing.T) {
	f, text := newFixture(t), ciKey.New()
	key := objectFor(text)
	key.Spec.Hash = text

	_, err := f.create(f.as(creator), key)

	require.True(t, apierrors.IsInvalid(err), "got %v", err)
	assert.NotContains(t, err.Error(), text)
}

func TestCreate_LimitIsPerNamespace(t *testing.T) {
	f := newFixture(t)
	for i := range maxKeys {
		key := objectFor(ciKey.New())
		key.Name = fmt.Sprint("key-", i)
		f.mustCreate(key)
	}
	require.Eventually(t, func() bool { // the limit counts the keys in the cache
		cached, err := f.List(f.as(creator), &internalversion.ListOptions{ResourceVersion: txn.FromCache})
		return err == nil && len(cached.(*sandbox.SandboxKeyList).Items) == maxKeys
	}, patience, time.Millisecond)

	_, err := f.create(f.as(creator), objectFor(ciKey.New()))
	require.ErrorContains(t, err, "at most 200 SandboxKeys")
	_, err = f.create(request.WithNamespace(f.as(creator), "other"), objectFor(ciKey.New()))
	require.NoError(t, err)
}

func TestUpdate_ChangesOnlyMetadata(t *testing.T) {
	f := newFixture(t)
	created := f.mustCreate(objectFor(ciKey.New()))
	update := func(change func(*sandbox.SandboxKey)) (*sandbox.SandboxKey, error) {
		key := created.DeepCopy()
		change(key)
		obj, _, err := f.Update(f.as("bob"), key.Name, rest.DefaultUpdatedObjectInfo(key),
			rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
		updated, _ := obj.(*sandbox.SandboxKey)
		return updated, err
	}

	_, err := update(func(key *sandbox.SandboxKey) { key.Spec.Hash = callertoken.HashKey(ciKey.New()) })
	require.ErrorContains(t, err, "is immutable")

	updated, err := update(func(key *sandbox.SandboxKey) {
		key.Labels = map[string]string{"team": "a"}
		key.Status.AgentRuntimeUID = "forged"
	})
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"team": "a"}, updated.Labels)
	assert.Equal(t, created.Status, updated.Status)
}

func TestTable_ShowsTheExpiryAndNotTheHash(t *testing.T) {
	f := newFixture(t)
	lasting := f.mustCreate(objectFor(ciKey.New()))
	expiring := lasting.DeepCopy()
	expiring.Spec.ExpiresAt = &metav1.Time{Time: f.clock.Now()}

	list := &sandbox.SandboxKeyList{Items: []sandbox.SandboxKey{*lasting, *expiring}}
	table, err := f.ConvertToTable(t.Context(), list, nil)

	require.NoError(t, err)
	require.Len(t, table.Rows, 2)
	assert.Equal(t, []any{"ci", "my-agent", creator, "<never>"}, table.Rows[0].Cells[:4])
	assert.Equal(t, "2026-01-02T03:04:05Z", table.Rows[1].Cells[3])
	assert.NotContains(t, table.Rows[0].Cells, lasting.Spec.Hash)
}
