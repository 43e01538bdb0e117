package registry_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/connectionsession"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
)

func TestSessions_OnlyTheServerWritesThem_UpToTheNamespacesLimit(t *testing.T) {
	store := registrytest.NewStore(server)
	sessions, err := connectionsession.New(store.Scheme, store)
	require.NoError(t, err)
	t.Cleanup(sessions.Destroy)
	require.Eventually(t, func() bool { return sessions.ReadinessCheck() == nil }, time.Minute, time.Millisecond)
	person := request.WithNamespace(t.Context(), "jobs")
	count := 0
	create := func(ctx context.Context) error {
		count++
		_, err := sessions.Create(ctx, &sandbox.ConnectionSession{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("s", count)}, Spec: sandbox.ConnectionSessionSpec{Sealed: make([]byte, 512<<10)},
		}, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
		return err
	}
	require.ErrorContains(t, create(person), "only the server can write connectionsessions")
	for err == nil && count < 200 {
		err = create(recordstore.ByServer(person, sessions.REST))
	}
	require.ErrorContains(t, err, "may use at most 32 MiB in total")
	assert.Greater(t, count, 64)

	stored, err := sessions.Get(person, "s2", &metav1.GetOptions{})
	require.NoError(t, err)
	stored.(*sandbox.ConnectionSession).Spec.Subject = "mallory"
	replace := func(ctx context.Context) error {
		_, _, err := sessions.Update(ctx, "s2", rest.DefaultUpdatedObjectInfo(stored), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
		return err
	}
	require.ErrorContains(t, replace(person), "only the server can write")
	require.NoError(t, replace(recordstore.ByServer(person, sessions.REST)), "one that is no larger replaces another")
}
