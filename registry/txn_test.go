package registry_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	etcdmetrics "k8s.io/apiserver/pkg/storage/etcd3/metrics"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/component-base/metrics/testutil"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
	sandboxregistry "github.com/altairalabs/omnia-sandboxes/registry/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/storage"
)

const (
	// patience is how long a test waits for something before it fails.
	patience = waittest.Patience
	// box is the Sandbox that each world has. Its label counter counts the second writes.
	box     = "my-agent-box"
	counter = "n"
)

var shell = sandbox.ClassReference{Name: "shell", Kind: sandbox.SandboxClassKind}

// server is one etcd for all tests of the package. Each test has its own prefix.
var server *etcd.Server

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

// world has the registries of claims and Sandboxes on a real etcd, both as they are served and as Over gives them.
type world struct {
	t                         *testing.T
	ctx                       context.Context
	claims, boxes             *genericregistry.Store
	joinedClaims, joinedBoxes *genericregistry.Store
}

func newWorld(t *testing.T) *world {
	t.Helper()
	store := registrytest.NewStore(server)
	client, err := txn.Connect(t.Context(), store.Config)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, client.Close()) })

	claims, err := storage.NewStorage(storage.Config{Scheme: store.Scheme, RESTOptions: store, Etcd: client, Clock: clock.RealClock{}})
	require.NoError(t, err)
	claims.Claims.BeginCreate = nil // it asks who creates a claim
	boxes, err := sandboxregistry.NewStorage(store.Scheme, store, client, clock.RealClock{}, time.Time{})
	require.NoError(t, err)
	w := &world{t: t, claims: claims.Claims.Store, boxes: boxes.Sandboxes.Store}
	w.joinedClaims, w.joinedBoxes = w.over(store, client, w.claims), w.over(store, client, w.boxes)

	ctx := request.WithRequestInfo(t.Context(), &request.RequestInfo{IsResourceRequest: true, APIGroup: sandbox.GroupName, APIVersion: "v1alpha1"})
	w.ctx = access.ByServer(request.WithNamespace(ctx, "agents"))
	fresh := &sandbox.Sandbox{ObjectMeta: metav1.ObjectMeta{Name: box, Labels: map[string]string{counter: "0"}}, Spec: sandbox.SandboxSpec{ClassRef: shell}}
	_, err = w.boxes.Create(w.ctx, fresh, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	require.NoError(t, err)
	return w
}

func (w *world) over(getter generic.RESTOptionsGetter, client *txn.Client, store *genericregistry.Store) *genericregistry.Store {
	w.t.Helper()
	w.t.Cleanup(store.Destroy)
	require.Eventually(w.t, func() bool { return store.ReadinessCheck() == nil }, patience, time.Millisecond)
	joined, err := txn.Over(store, getter, client)
	require.NoError(w.t, err)
	return joined
}

// create creates a claim, whose write is joined.
func (w *world) create(ctx context.Context, name string, join txn.Join) (*sandbox.SandboxClaim, error) {
	claim := &sandbox.SandboxClaim{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: sandbox.SandboxClaimSpec{
		AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: "my-agent"}, SessionID: "s", ClassRef: shell,
	}}
	out, err := w.joinedClaims.Create(txn.With(ctx, join), claim, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	return out.(*sandbox.SandboxClaim), nil
}

// update changes the Sandbox by one of its registries. change is asked again whenever the Sandbox has changed meanwhile.
func (w *world) update(ctx context.Context, boxes *genericregistry.Store, change func(*sandbox.Sandbox) error) error {
	info := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next := old.DeepCopyObject().(*sandbox.Sandbox)
		return next, change(next)
	})
	_, _, err := boxes.Update(ctx, box, info, nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return err
}

// count is a second write, which adds one to the Sandbox's label.
func (w *world) count(ctx context.Context) error { return w.update(ctx, w.joinedBoxes, countOne) }

func countOne(next *sandbox.Sandbox) error {
	n, err := strconv.Atoi(next.Labels[counter])
	next.Labels[counter] = strconv.Itoa(n + 1)
	return err
}

// written gives how many claims there are, and the Sandbox.
func (w *world) written() (int, *sandbox.Sandbox) {
	w.t.Helper()
	list, err := w.claims.List(w.ctx, &internalversion.ListOptions{})
	require.NoError(w.t, err)
	stands, err := w.boxes.Get(w.ctx, box, &metav1.GetOptions{})
	require.NoError(w.t, err)
	return len(list.(*sandbox.SandboxClaimList).Items), stands.(*sandbox.Sandbox)
}

func TestJoin_TwoWrites_AreMadeInOneRevision(t *testing.T) {
	w := newWorld(t)
	created, err := w.create(w.ctx, "a", txn.Join{Also: w.count})
	require.NoError(t, err)
	claims, counted := w.written()
	assert.Equal(t, 1, claims)
	assert.Equal(t, "1", counted.Labels[counter])
	assert.Equal(t, created.ResourceVersion, counted.ResourceVersion)
}

// createdSince is true if no claim whose name differs only in its last character was created after this revision.
func createdSince(revision int64) func(string) []clientv3.Cmp {
	return func(key string) []clientv3.Cmp {
		return []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(key[:len(key)-1]), "<", revision+1).WithPrefix()}
	}
}

func TestJoin_OneOfTwoWritesCannotBeMade_NeitherIs(t *testing.T) {
	taken := errors.New("taken")
	for name, tt := range map[string]struct {
		claim string
		join  func(w *world) txn.Join
		is    func(error) bool
	}{
		"the claim exists": {"a", func(w *world) txn.Join { return txn.Join{Also: w.count} }, apierrors.IsAlreadyExists},
		"the Sandbox changes meanwhile, and is refused then": {"b", func(w *world) txn.Join {
			return txn.Join{Also: func(ctx context.Context) error {
				asked := 0
				return w.update(ctx, w.joinedBoxes, func(next *sandbox.Sandbox) error {
					if asked++; asked > 1 {
						return taken
					}
					require.NoError(w.t, w.update(w.ctx, w.boxes, func(other *sandbox.Sandbox) error {
						other.Annotations = map[string]string{"changed": "meanwhile"}
						return nil
					}))
					return countOne(next)
				})
			}}
		}, func(err error) bool { return errors.Is(err, taken) }},
		"a further condition does not hold": {"b", func(w *world) txn.Join { return txn.Join{Also: w.count, Only: createdSince(1)} },
			func(err error) bool { return errors.Is(err, txn.ErrCondition) }},
		"the second write changes nothing": {"b", func(w *world) txn.Join {
			return txn.Join{Also: func(ctx context.Context) error {
				return w.update(ctx, w.joinedBoxes, func(*sandbox.Sandbox) error { return nil })
			}}
		}, func(err error) bool { return err != nil && strings.Contains(err.Error(), "changed nothing") }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			_, err := w.create(w.ctx, "a", txn.Join{Also: w.count})
			require.NoError(t, err)
			_, err = w.create(w.ctx, tt.claim, tt.join(w))
			assert.Truef(t, tt.is(err), "%v", err)
			claims, counted := w.written()
			assert.Equal(t, 1, claims)
			assert.Equal(t, "1", counted.Labels[counter])
		})
	}
}

// The Sandbox's registry tries again with the current Sandbox.
func TestJoin_SecondObjectChangesMeanwhile_BothWritesAreMade(t *testing.T) {
	w := newWorld(t)
	once := sync.OnceFunc(func() { require.NoError(t, w.update(w.ctx, w.boxes, countOne)) })
	_, err := w.create(w.ctx, "a", txn.Join{Also: func(ctx context.Context) error {
		return w.update(ctx, w.joinedBoxes, func(next *sandbox.Sandbox) error {
			once()
			return countOne(next)
		})
	}})
	require.NoError(t, err)
	claims, counted := w.written()
	assert.Equal(t, 1, claims)
	assert.Equal(t, "2", counted.Labels[counter])
}

func TestJoin_OneWriteUnderACondition(t *testing.T) {
	w := newWorld(t)
	list, err := w.claims.List(w.ctx, &internalversion.ListOptions{ResourceVersion: "0"})
	require.NoError(t, err)
	revision, err := strconv.ParseInt(list.(*sandbox.SandboxClaimList).ResourceVersion, 10, 64)
	require.NoError(t, err)
	alone := txn.Join{Only: createdSince(revision)}
	_, err = w.create(w.ctx, "a", alone)
	require.NoError(t, err)
	failures := failedCreates()
	_, err = w.create(w.ctx, "b", alone)
	require.ErrorIs(t, err, txn.ErrCondition)
	assert.Equal(t, failures, failedCreates(), "an alert tells of etcd's failures")
	_, err = w.create(w.ctx, "a", alone)
	assert.Truef(t, apierrors.IsAlreadyExists(err), "that the claim exists is said before that the condition does not hold: %v", err)
}

// failedCreates is how many creates the metrics count as failed.
func failedCreates() float64 {
	etcdmetrics.Register()
	counts, _ := testutil.GetCounterValuesFromGatherer(legacyregistry.DefaultGatherer, "etcd_request_errors_total", nil, "operation") // an error if there are none
	return counts["create"]
}

func TestJoin_CutOffAtAnyMoment_AsManyFirstWritesAsSecondOnes(t *testing.T) {
	w := newWorld(t)
	var (
		workers    sync.WaitGroup
		mu         sync.Mutex
		made       int
		unanswered []string
	)
	for worker := range 4 {
		workers.Go(func() {
			for i := range 250 {
				name := fmt.Sprintf("c%d-%d", worker, i)
				ctx, cancel := context.WithCancel(w.ctx)
				_, err := w.create(ctx, name, txn.Join{Also: func(ctx context.Context) error {
					return w.update(ctx, w.joinedBoxes, func(next *sandbox.Sandbox) error {
						// The put follows at once. It is cancelled just before it is sent, or up to 5 ms later.
						time.AfterFunc(time.Duration(i%50)*100*time.Microsecond, cancel)
						return countOne(next)
					})
				}})
				cancel()
				mu.Lock()
				if err == nil {
					made++
				} else if errors.Is(err, txn.ErrUnknown) {
					unanswered = append(unanswered, name)
				}
				mu.Unlock()
			}
		})
	}
	waittest.Call(t, workers.Wait)
	// Some may not have reached etcd yet.
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		claims, counted := w.written()
		assert.Equal(t, strconv.Itoa(claims), counted.Labels[counter])
	}, patience, 10*time.Millisecond)
	claims, _ := w.written()
	t.Logf("answered %d, not answered %d, of which made %d", made, len(unanswered), claims-made)
	assert.Greater(t, claims, made, "some were made that were not answered")
	assert.LessOrEqual(t, claims, made+len(unanswered), "all others were refused")
}

func TestJoin_EtcdRefusesTheTransaction_ItIsNotUnknown(t *testing.T) {
	w := newWorld(t)
	_, err := w.create(w.ctx, "a", txn.Join{Also: func(ctx context.Context) error {
		return w.update(ctx, w.joinedBoxes, func(next *sandbox.Sandbox) error {
			next.Spec.ClaimRef = &sandbox.ClaimReference{Kind: strings.Repeat("a", 1_800_000)} // more than etcd takes
			return nil
		})
	}})
	require.ErrorContains(t, err, "too large")
	assert.NotErrorIs(t, err, txn.ErrUnknown, "whoever looks again would do so for ever")
}

// kine answers as kine does, which has etcd's API and knows only the transactions of a Kubernetes API server.
type kine struct{ pb.UnimplementedKVServer }

func (kine) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 1}}, nil
}

func (kine) Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error) {
	return nil, errors.New("unsupported transaction")
}

func TestConnect_AStoreThatCannotWriteTwoKeysAtOnce_IsRefused(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	api := grpc.NewServer()
	pb.RegisterKVServer(api, kine{})
	go func() { _ = api.Serve(listener) }()
	t.Cleanup(api.Stop)

	config := storagebackend.Config{Prefix: "/registry", Transport: storagebackend.TransportConfig{ServerList: []string{listener.Addr().String()}}}
	_, err = txn.Connect(t.Context(), config)
	require.ErrorContains(t, err, "the store cannot write two keys at once: name the members of an etcd by --etcd-servers")
}

func TestConnect_EtcdIsFull_Connects(t *testing.T) {
	full, err := etcd.Start(t.Context(), etcd.Config{Dir: t.TempDir(), QuotaBytes: 1})
	require.NoError(t, err)
	t.Cleanup(full.Stop)
	client, err := txn.Connect(t.Context(), registrytest.NewStore(full).Config)
	require.NoError(t, err, "a server that does not start lets nobody delete what fills etcd")
	assert.NoError(t, client.Close())
}
