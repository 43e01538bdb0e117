package projectversion

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore/recordtest"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
)

// patience is how long a test waits for something before it fails.
const patience = waittest.Patience

var server *etcd.Server

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

// replica is the registry on a real etcd.
type replica struct {
	t        *testing.T
	clock    *clocktesting.FakeClock
	versions *Versions
	projects workspacerules.Projects
}

func newReplica(t *testing.T, store *registrytest.Store) *replica {
	t.Helper()
	r := &replica{t: t, clock: clocktesting.NewFakeClock(time.Unix(1e9, 0))}
	var err error
	r.versions, err = New(store.Scheme, store, r.clock, Surroundings{
		Projects: func(context.Context) (workspacerules.Projects, error) { return r.projects, nil },
	})
	require.NoError(t, err)
	t.Cleanup(r.versions.Destroy)
	require.Eventually(t, func() bool { return r.versions.ReadinessCheck() == nil }, patience, time.Millisecond)
	return r
}

func alone(t *testing.T) *replica { return newReplica(t, registrytest.NewStore(server)) }

func (r *replica) admin() context.Context { return recordtest.Admin(r.t) }
