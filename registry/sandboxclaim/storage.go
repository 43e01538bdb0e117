package sandboxclaim

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/names"
	corev1listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	"k8s.io/utils/keymutex"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/budget"
	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
	"github.com/altairalabs/omnia-sandboxes/registry/records"
	"github.com/altairalabs/omnia-sandboxes/registry/sharing"
	"github.com/altairalabs/omnia-sandboxes/registry/status"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// Config is what the registry of claims needs.
type Config struct {
	Scheme         *runtime.Scheme
	RESTOptions    generic.RESTOptionsGetter
	Clock          clock.Clock
	Neighbours     Neighbours
	Authorizer     authorizer.Authorizer // says whether a caller may act for a runtime whose ServiceAccount it is not
	Classes        ClassFinder
	Namespaces     corev1listers.NamespaceLister
	Connections    ConnectionFinder
	Sessions       SessionFinder
	EnrolmentClass string // the ClusterSandboxClass of an enrolment that names none
	Keys           func() keys.Ring
	Free           FreeSandboxes
	Pools          PoolFinder
	Pods           PodFinder
	Sandboxes      SandboxFinder
	Workspaces     Workspaces
	Snapshots      *records.Snapshots
	Builds         *records.Builds
	Uploads        Uploads
	MaxKeep        time.Duration // how far ahead keepUntil may be
	PreviewDomain  preview.Domain
	// SendVariables gives the tool server at an address the variables of its claim.
	SendVariables func(ctx context.Context, address string, variables map[string]string) error

	Etcd       *txn.Client         // creates claims under conditions, and together with the write that binds a Sandbox
	Admission  admission.Interface // admits the claims that acquire creates; may be nil
	MaxWaiters int                 // how many acquires may wait at once in this replica
}

// Storage serves SandboxClaim and its subresources.
type Storage struct {
	Claims  *REST
	Status  *status.REST
	Acquire *AcquireREST
	Enrol   *EnrolREST
	Touch   *TouchREST
	Release *ReleaseREST
	Sync    *records.PromoteREST
	Propose *records.PromoteREST
	Outcome *records.OutcomeREST
	Proxy   *ProxyREST
	Search  *SearchREST
	Preview *PreviewREST
	Waiters *Waiters // must run while the server serves

	TakeSnapshot    *SnapshotTakeREST
	SearchSnapshots *SnapshotSearchREST
	RemoveSnapshot  *SnapshotRemoveREST
	StartBuild      *BuildStartREST
	BuildProgress   *BuildProgressREST
	Upload          *UploadREST

	writes *claims
}

type REST struct{ *genericregistry.Store }

var (
	_ rest.StandardStorage    = &REST{}
	_ rest.ShortNamesProvider = &REST{}
)

func (*REST) ShortNames() []string { return []string{"sbclaim"} }

func NewStorage(cfg Config) (*Storage, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: cfg.Scheme}, NameGenerator: names.SimpleNameGenerator, clock: cfg.Clock}
	store := &genericregistry.Store{
		NewFunc:                   func() runtime.Object { return &sandbox.SandboxClaim{} },
		NewListFunc:               func() runtime.Object { return &sandbox.SandboxClaimList{} },
		DefaultQualifiedResource:  sandbox.Resource("sandboxclaims"),
		SingularQualifiedResource: sandbox.Resource("sandboxclaim"),
		PredicateFunc:             predicate,
		CreateStrategy:            rules,
		UpdateStrategy:            rules,
		DeleteStrategy:            rules,
		ResetFieldsStrategy:       rules,
		TableConvertor:            tableConvertor{},
	}
	options := &generic.StoreOptions{
		RESTOptions: cfg.RESTOptions,
		AttrFunc:    sharing.Attributes(getAttrs),
		TriggerFunc: storage.IndexerFuncs{sessionField: func(obj runtime.Object) string { return obj.(*sandbox.SandboxClaim).Spec.SessionID }},
		Indexers: &cache.Indexers{
			storage.FieldIndex(sessionField): indexBy(func(c *sandbox.SandboxClaim) string { return c.Spec.SessionID }),
			storage.FieldIndex(uidField):     indexBy(func(c *sandbox.SandboxClaim) string { return string(c.UID) }),
		},
	}
	if err := store.CompleteWithOptions(options); err != nil {
		return nil, fmt.Errorf("building the storage of sandboxclaims: %w", err)
	}
	callers := &callers{neighbours: cfg.Neighbours, authorizer: cfg.Authorizer, users: cfg.Workspaces.Users}
	waiters := NewWaiters(store, cfg.MaxWaiters, cfg.Clock)
	store.BeginCreate = byHand{callers, &waiters.backlog}.beginCreate
	joined, err := txn.Over(store, cfg.RESTOptions, cfg.Etcd)
	if err != nil {
		return nil, err
	}
	statusStore := *store
	statusStore.UpdateStrategy = statusStrategy{rules}
	statusStore.ResetFieldsStrategy = statusStrategy{rules}
	joinedStatus, err := txn.Over(&statusStore, cfg.RESTOptions, cfg.Etcd)
	if err != nil {
		return nil, err
	}

	writes := &claims{
		store: store, status: &statusStore, joined: joined, joinedStatus: joinedStatus, clock: cfg.Clock,
		admission: admission.WithAudit(cfg.Admission), interfaces: admission.NewObjectInterfacesFromScheme(cfg.Scheme), scheme: cfg.Scheme,
	}
	variables := &variables{keys: cfg.Keys, pods: cfg.Pods, send: cfg.SendVariables, delivered: lru.New(maxDeliveries)}
	grants := &grants{sandboxes: cfg.Sandboxes, keys: cfg.Keys, clock: cfg.Clock, previews: cfg.PreviewDomain}
	touch := &TouchREST{
		claims: writes, callers: callers, pods: cfg.Pods, finding: fairshare.New[string](maxFinding), variables: variables, grants: grants, maxKeep: cfg.MaxKeep,
	}
	snapshots := snapshotActions{
		claims: writes, callers: callers, classes: cfg.Classes, sandboxes: cfg.Sandboxes,
		snapshots: cfg.Snapshots, builds: cfg.Builds,
	}
	syncs := syncing{writes, callers, cfg.Workspaces}
	return &Storage{
		Claims: &REST{store},
		Status: &status.REST{Store: &statusStore},
		Acquire: &AcquireREST{
			claims: writes, callers: callers, neighbours: cfg.Neighbours, classes: cfg.Classes, free: cfg.Free, pools: cfg.Pools,
			waiters: waiters, clock: cfg.Clock, workspaces: cfg.Workspaces, connections: cfg.Connections, sessions: cfg.Sessions, keys: cfg.Keys,
			variables: variables, grants: grants, maxKeep: cfg.MaxKeep, namespaces: cfg.Namespaces, snapshots: cfg.Snapshots,
			pods: cfg.Pods,
		},
		Enrol: &EnrolREST{
			claims: writes, callers: callers, classes: cfg.Classes, connections: cfg.Connections, keys: cfg.Keys, waiters: waiters, defaultClass: cfg.EnrolmentClass,
		},
		Sync:    cfg.Workspaces.Versions.Action("sync", syncs.source),
		Propose: cfg.Workspaces.Versions.Action("propose", syncs.proposal),
		Outcome: cfg.Workspaces.Versions.Outcome(syncs.mayActFor),
		Touch:   touch,
		Search:  &SearchREST{claims: writes, callers: callers, sandboxes: cfg.Sandboxes, classes: cfg.Classes},
		Preview: &PreviewREST{claims: writes, touch: touch},
		Release: &ReleaseREST{claims: writes, callers: callers, clock: cfg.Clock},
		Proxy: &ProxyREST{
			claims: writes, callers: callers, pods: cfg.Pods, open: fairshare.New[string](maxProxied), closing: waiters.closing, keys: cfg.Keys, variables: variables,
		},
		TakeSnapshot:    &SnapshotTakeREST{snapshots},
		SearchSnapshots: &SnapshotSearchREST{snapshots},
		RemoveSnapshot:  &SnapshotRemoveREST{snapshots},
		StartBuild:      &BuildStartREST{snapshots, budget.NewPace(cfg.Clock), keymutex.NewHashed(maxParsing)},
		BuildProgress:   &BuildProgressREST{snapshots, cfg.Pods, fairshare.New[string](maxLogReads)},
		Upload:          &UploadREST{snapshots, cfg.Uploads, grants},
		Waiters:         waiters,
		writes:          writes,
	}, nil
}

// TrackFields makes the writes of acquire, touch and release record managed fields, as every other write does. It is called before the server
// serves, but after the group is installed, because the converter does not exist earlier.
func (s *Storage) TrackFields(converter managedfields.TypeConverter) error {
	main, err := s.writes.newFieldManager(converter, "", s.writes.store.ResetFieldsStrategy)
	if err != nil {
		return err
	}
	status, err := s.writes.newFieldManager(converter, "status", s.writes.status.ResetFieldsStrategy)
	if err != nil {
		return err
	}
	s.writes.fields, s.writes.statusFields = main, status
	return nil
}
