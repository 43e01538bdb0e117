// Package storage assembles the registry of SandboxClaims for the server, with the subresources of snapshots and
// builds, which work on claims. The tests here call the assembled subresources on a real etcd.
package storage

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	corev1listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/format1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/projectversion"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxbuild"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/acquire"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/enrol"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/hosts"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/promote"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/proxy"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/release"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/search"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/touch"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
)

// Config is what the registry of claims needs.
type Config struct {
	Scheme         *runtime.Scheme
	RESTOptions    generic.RESTOptionsGetter
	Clock          clock.Clock
	Neighbours     callers.Neighbours
	Authorizer     authorizer.Authorizer // says whether a caller may act for a runtime whose ServiceAccount it is not
	Classes        sandboxclaim.ClassFinder
	Namespaces     corev1listers.NamespaceLister
	VolumeClaims   acquire.VolumeClaimFinder
	Connections    sandboxclaim.ConnectionFinder
	Sessions       acquire.SessionFinder
	EnrolmentClass string // the ClusterSandboxClass of an enrolment that names none
	Keys           func() keys.Ring
	Free           acquire.FreeSandboxes
	Pools          acquire.PoolFinder
	Pods           sandboxclaim.PodFinder
	Sandboxes      sandboxclaim.SandboxFinder // may read from a cache, unlike Workspaces.Sandboxes
	Workspaces     sandboxclaim.Workspaces
	Snapshots      *sandboxsnapshot.Snapshots
	Builds         *sandboxbuild.Builds
	Uploads        sandboxbuild.Uploads
	MaxKeep        time.Duration // how far ahead keepUntil may be
	PreviewDomain  preview.Domain
	// SendVariables gives the tool server at an address the variables of its claim.
	SendVariables func(ctx context.Context, address string, variables map[string]string) error

	Etcd       *txn.Client         // creates claims under conditions, and together with the write that binds a Sandbox
	Admission  admission.Interface // admits the claims that acquire creates; may be nil
	MaxWaiters int                 // how many acquires may wait at once in this replica
	// Publish gets the record of each claim that this replica deletes. It may be nil.
	Publish func(accounting.Record)
	// Reauthorize repeats the authentication and authorization of a request through the gateway. It returns the user,
	// or nil if that fails. Without it, the time that an acquire has waited shortens the reuse of its answer.
	Reauthorize func(context.Context) user.Info
}

// Storage serves SandboxClaim and its subresources.
type Storage struct {
	Claims  *sandboxclaim.REST
	Status  *restutil.StatusREST
	Acquire *acquire.REST
	Enrol   *enrol.REST
	Touch   *touch.REST
	Release *release.REST
	Sync    *projectversion.PromoteREST
	Propose *projectversion.PromoteREST
	Outcome *projectversion.OutcomeREST
	Proxy   *proxy.REST
	Search  *search.REST
	Preview *touch.PreviewREST
	Hosts   *hosts.REST
	Waiters *sandboxclaim.Waiters // must run while the server serves

	TakeSnapshot    *sandboxsnapshot.TakeREST
	SearchSnapshots *sandboxsnapshot.SearchREST
	RemoveSnapshot  *sandboxsnapshot.RemoveREST
	StartBuild      *sandboxbuild.StartREST
	BuildProgress   *sandboxbuild.ProgressREST
	Upload          *sandboxbuild.UploadREST

	writes      *sandboxclaim.Store
	etcd        *txn.Client
	restOptions generic.RESTOptionsGetter
}

// NewStorage builds the storage of claims, and the subresources of claims, snapshots and builds.
func NewStorage(cfg Config) (*Storage, error) {
	store, err := sandboxclaim.NewStore(sandboxclaim.Config{
		Scheme: cfg.Scheme, RESTOptions: cfg.RESTOptions, Etcd: cfg.Etcd, Clock: cfg.Clock,
		Admission: cfg.Admission, MaxWaiters: cfg.MaxWaiters, Publish: cfg.Publish,
		Callers: &callers.Checker{Neighbours: cfg.Neighbours, Authorizer: cfg.Authorizer, Users: cfg.Workspaces.Users},
	})
	if err != nil {
		return nil, err
	}
	return withSubresources(store, cfg), nil
}

func withSubresources(store *sandboxclaim.Store, cfg Config) *Storage {
	sandboxes := sandboxclaim.SandboxReader{Cached: cfg.Sandboxes, Stored: cfg.Workspaces.Sandboxes}
	if sandboxes.Stored == nil {
		sandboxes.Stored = cfg.Sandboxes
	}
	shared := sandboxclaim.Shared{
		Claims: store, Classes: cfg.Classes, Connections: cfg.Connections, Sandboxes: sandboxes, Pods: cfg.Pods,
		Keys: cfg.Keys, Workspaces: cfg.Workspaces, MaxKeep: cfg.MaxKeep,
		Variables: sandboxclaim.NewVariables(cfg.Keys, cfg.Pods, cfg.SendVariables),
		Grants:    &sandboxclaim.Grants{Sandboxes: sandboxes, Keys: cfg.Keys, Clock: cfg.Clock, Previews: cfg.PreviewDomain},
	}
	touches := touch.NewREST(shared)
	sync, propose := promote.NewREST(shared)
	return &Storage{
		Claims: &sandboxclaim.REST{Store: store.Main},
		Status: &restutil.StatusREST{Store: store.Status},
		Acquire: acquire.NewREST(shared, acquire.Config{
			Namespaces: cfg.Namespaces, Sessions: cfg.Sessions, Free: cfg.Free, Pools: cfg.Pools,
			Snapshots: cfg.Snapshots, VolumeClaims: cfg.VolumeClaims, Reauthorize: cfg.Reauthorize,
			SnapshotStore: cfg.Uploads.Store,
		}),
		Enrol:   enrol.NewREST(shared, cfg.EnrolmentClass),
		Touch:   touches,
		Release: release.NewREST(shared),
		Sync:    sync,
		Propose: propose,
		Outcome: cfg.Workspaces.Versions.Outcome(store.Callers.MayActFor),
		Proxy:   proxy.NewREST(shared),
		Search:  search.NewREST(shared),
		Preview: touch.NewPreviewREST(touches),
		Hosts:   hosts.NewREST(shared),
		Waiters: store.Waiters,

		TakeSnapshot:    sandboxsnapshot.NewTakeREST(shared, cfg.Snapshots),
		SearchSnapshots: sandboxsnapshot.NewSearchREST(shared, cfg.Snapshots),
		RemoveSnapshot:  sandboxsnapshot.NewRemoveREST(shared, cfg.Snapshots, sandboxbuild.Remover(cfg.Builds)),
		StartBuild:      sandboxbuild.NewStartREST(shared, cfg.Builds),
		BuildProgress:   sandboxbuild.NewProgressREST(shared, cfg.Builds),
		Upload:          sandboxbuild.NewUploadREST(shared, cfg.Builds, cfg.Snapshots, cfg.Uploads),

		writes: store, etcd: cfg.Etcd, restOptions: cfg.RESTOptions,
	}
}

// TrackFields makes the subresources record managed fields. Call it after installing the group, and before serving.
func (s *Storage) TrackFields(converter managedfields.TypeConverter) error {
	return s.writes.TrackFields(converter)
}

// BindClaim makes the claim of a Sandbox Bound, in the transaction that makes the Sandbox Ready.
func (s *Storage) BindClaim(ctx context.Context, ready *v1alpha1.Sandbox) error {
	return s.writes.BindClaim(ctx, ready)
}

// CatchUp waits until this replica's cache has all that etcd has now. Renewals with the context that it returns read
// their claims from the cache, and so share one read of etcd.
func (s *Storage) CatchUp(ctx context.Context) context.Context { return s.writes.CatchUp(ctx) }

// Migrate converts a claim of format 1. Only the leader may call it.
func (s *Storage) Migrate(ctx context.Context, namespace, name, resourceVersion string) (metav1.Object, error) {
	return s.writes.Migrate(ctx, namespace, name, resourceVersion)
}

// FollowDeletions calls deleted for each claim that any replica deletes, or has deleted within etcd's history. It
// returns when ctx ends or the watch fails.
func (s *Storage) FollowDeletions(ctx context.Context, deleted func(*v1alpha1.SandboxClaim)) error {
	return s.etcd.FollowDeletions(ctx, s.writes.Main, s.restOptions, func(object runtime.Object) {
		claim := sandboxclaim.Versioned(object.(*sandbox.SandboxClaim))
		if !format1.HasName(claim) { // or its migration has only moved it
			deleted(claim)
		}
	})
}

// SessionOf gives the session of a claim, as far as this replica's cache knows it.
func (s *Storage) SessionOf(ctx context.Context, namespace, name string) string {
	claim, err := s.writes.Cached(request.WithNamespace(ctx, namespace), name)
	if err != nil {
		return ""
	}
	return claim.Spec.SessionID
}
