package apiserver

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/registry/rest"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/healthz"
	restclient "k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/budget"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/internal/server/portproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/server/sharing"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/endings"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/neighbours"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/podendpoint"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/scheme"
	"github.com/altairalabs/omnia-sandboxes/registry/connection"
	"github.com/altairalabs/omnia-sandboxes/registry/connectionsession"
	"github.com/altairalabs/omnia-sandboxes/registry/governance"
	"github.com/altairalabs/omnia-sandboxes/registry/projectversion"
	sandboxregistry "github.com/altairalabs/omnia-sandboxes/registry/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxbuild"
	claimstorage "github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/storage"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclass"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxkey"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxpool"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
)

// Server serves the sandbox.omnia group.
type Server struct {
	Generic *genericapiserver.GenericAPIServer

	neighbours *neighbours.Reader
	claims     *claimstorage.Storage
	free       *sandboxregistry.Free
	versions   *projectversion.Versions
	snapshots  *sandboxsnapshot.Snapshots
	governance *governance.Storage
	etcd       *txn.Client
	keys       *keystore.Store
	pods       *podendpoint.Endpoint
	endings    *endings.Publisher
}

// New builds the server and installs the group. It starts nothing.
func (c *Config) New() (*Server, error) {
	reader, err := neighbours.New(c.Generic.ClientConfig)
	if err != nil {
		return nil, err
	}
	limits := &budgets{pace: budget.NewPace(c.Clock)}
	c.Generic.AdmissionControl = admission.NewChainHandler(c.Generic.AdmissionControl, limits)
	completed := c.Generic.Complete()
	generic, err := completed.New("sandbox-apiserver", genericapiserver.NewEmptyDelegate())
	if err != nil {
		return nil, fmt.Errorf("building the generic server: %w", err)
	}
	// The controllers' metrics cannot be part of /metrics: both registries have metrics of the same names (workqueue_*) with different labels.
	generic.Handler.NonGoRestfulMux.Handle("/metrics/controllers", promhttp.HandlerFor(metrics.Registry, promhttp.HandlerOpts{}))
	s := &Server{Generic: generic, neighbours: reader, etcd: c.Etcd, keys: c.Keys}
	s.endings = endings.New(os.Stdout, c.Host.CoreV1(), c.Clock)
	resources, err := s.sessionResources(c, completed)
	if err != nil {
		return nil, err
	}
	claims, err := s.addResources(c, completed, resources)
	if err != nil {
		return nil, err
	}
	limits.resources = resources
	loopback := restclient.CopyConfig(c.Generic.LoopbackClientConfig)
	loopback.DisableCompression = true
	own, err := versioned.NewForConfig(loopback)
	if err != nil {
		return nil, fmt.Errorf("making a client of our own group: %w", err)
	}
	s.pods = podendpoint.New(podendpoint.Config{
		Host: c.Host, Own: own, Keys: c.Keys.Ring, SessionOf: claims.SessionOf,
		Sessions: c.Sessions, IssuerHost: c.IssuerHost, Revocations: s.governance.KnownRevocations, Clock: c.Clock, StoreSince: c.StoreSince,
	})
	return s, nil
}

// addResources builds the registries of sandboxes, and installs them beside these resources.
func (s *Server) addResources(c *Config, completed genericapiserver.CompletedConfig, resources map[string]rest.Storage) (*claimstorage.Storage, error) {
	classes, err := sandboxclass.NewNamespacedREST(scheme.Scheme, completed.RESTOptionsGetter, c.ClassPodKeys...)
	if err != nil {
		return nil, err
	}
	clusterClasses, err := sandboxclass.NewClusterREST(scheme.Scheme, completed.RESTOptionsGetter, c.ClassPodKeys...)
	if err != nil {
		return nil, err
	}
	shared := sharing.Options(completed.RESTOptionsGetter)
	boxes, err := sandboxregistry.NewStorage(scheme.Scheme, shared, c.Etcd, c.Clock, c.StoreSince)
	if err != nil {
		return nil, err
	}
	pools, err := sandboxpool.NewStorage(scheme.Scheme, completed.RESTOptionsGetter)
	if err != nil {
		return nil, err
	}
	projects, err := governance.NewProjects(scheme.Scheme, completed.RESTOptionsGetter)
	if err != nil {
		return nil, err
	}
	workspaces, err := c.newWorkspaces(completed.RESTOptionsGetter, boxes, projectversion.Surroundings{
		Authorizer: completed.Authorization.Authorizer, Projects: projects.All,
		VolumeFacts: c.volumeFacts(s.neighbours),
	})
	if err != nil {
		return nil, err
	}
	connections, err := connection.NewREST(scheme.Scheme, completed.RESTOptionsGetter, completed.Authorization.Authorizer, c.Clock)
	if err != nil {
		return nil, err
	}
	sessions, err := connectionsession.New(scheme.Scheme, completed.RESTOptionsGetter)
	if err != nil {
		return nil, err
	}
	if s.snapshots, err = sandboxsnapshot.New(scheme.Scheme, completed.RESTOptionsGetter, c.Clock, c.Snapshots.NamespaceCount); err != nil {
		return nil, err
	}
	builds, err := sandboxbuild.New(scheme.Scheme, completed.RESTOptionsGetter, c.Snapshots.NamespaceCount)
	if err != nil {
		return nil, err
	}
	callerKeys, err := sandboxkey.NewREST(sandboxkey.Config{
		Scheme: scheme.Scheme, RESTOptions: completed.RESTOptionsGetter, Runtimes: s.neighbours, Authorizer: completed.Authorization.Authorizer, Clock: c.Clock,
	})
	if err != nil {
		return nil, err
	}
	c.credentials.Keys, c.credentials.Ring = callerKeys, c.Keys.Ring
	namespaces := c.Generic.SharedInformerFactory.Core().V1().Namespaces().Lister()
	claims, err := claimstorage.NewStorage(claimstorage.Config{
		Scheme: scheme.Scheme, RESTOptions: shared, Etcd: c.Etcd, Clock: c.Clock, Neighbours: s.neighbours, Workspaces: workspaces,
		Classes: sandboxclass.Finder{Namespaced: classes, ClusterWide: clusterClasses, Namespaces: namespaces}.Find,
		Free:    boxes.Free, Pools: pools.Pools.ExistsFor, Pods: boxes.PodFinder(c.Host.CoreV1()), Connections: connections.Find, Keys: c.Keys.Ring,
		Authorizer: completed.Authorization.Authorizer, Admission: completed.AdmissionControl, MaxWaiters: c.MaxWaiters,
		Sessions: sessions.Find, EnrolmentClass: c.EnrolmentClass, MaxKeep: c.MaxKeep, PreviewDomain: c.PreviewDomain,
		Sandboxes: boxes.FindCached, SendVariables: portproxy.SendVariables, Namespaces: namespaces, Snapshots: s.snapshots,
		Builds: builds, Uploads: c.uploads(), Publish: s.endings.Publish,
		VolumeClaims: volumeClaimFinder(c.Generic.SharedInformerFactory, c.Host.CoreV1()),
		Reauthorize:  c.credentials.Reauthorizer(completed.Authorization.Authorizer),
	})
	if err != nil {
		return nil, err
	}
	boxes.Status.BindClaim = claims.BindClaim
	c.batches.Acquire = claims.Acquire
	c.batches.Admission = completed.AdmissionControl
	c.batches.CatchUp = claims.CatchUp
	s.claims, s.free, s.versions = claims, boxes.Free, workspaces.Versions
	diffs, transfers := workspaces.Versions.Relays(c.Host.CoreV1(), c.Keys.Ring)
	maps.Copy(resources, map[string]rest.Storage{
		"sandboxclaims":         claims.Claims,
		"sandboxclaims/status":  claims.Status,
		"sandboxclaims/acquire": claims.Acquire,
		"sandboxclaims/enrol":   claims.Enrol,
		"sandboxclaims/touch":   claims.Touch,
		"sandboxclaims/release": claims.Release,
		"sandboxclaims/sync":    claims.Sync,
		"sandboxclaims/proxy":   claims.Proxy,
		"sandboxclaims/search":  claims.Search,
		"sandboxclaims/preview": claims.Preview,
		"sandboxclaims/hosts":   claims.Hosts,
		"sandboxkeys":           callerKeys,
		"sandboxes":             boxes.Sandboxes,
		"sandboxes/status":      boxes.Status,
		"sandboxes/scale":       boxes.Scale,
		"sandboxpools":          pools.Pools,
		"sandboxpools/status":   pools.Status,
		"sandboxpools/scale":    pools.Scale,
		"sandboxclasses":        classes,
		"clustersandboxclasses": clusterClasses,
		"connections":           connections,
		"connections/status":    connections.Status,
		"connectionsessions":    sessions,
		"workspacedirectories":  workspaces.Directories,
		"projectversions":       workspaces.Versions,
		"projectversions/undo":  workspaces.Versions.Undo(),
		"projectversions/retry": workspaces.Versions.Retry(),
		"projectversions/diff":  diffs,

		"sandboxprojects":         projects,
		"sandboxprojects/push":    workspaces.Versions.Push(),
		"sandboxprojects/pull":    workspaces.Versions.Pull(),
		"sandboxclaims/propose":   claims.Propose,
		"projectversions/outcome": claims.Outcome,
		"projectversions/review":  workspaces.Versions.Review(),
		"projectversions/approve": workspaces.Versions.Approve(),
		"projectversions/reject":  workspaces.Versions.Reject(),
		"projectversions/proxy":   transfers,

		"sandboxclaims/snapshot":  claims.TakeSnapshot,
		"sandboxsnapshots":        s.snapshots,
		"sandboxsnapshots/search": claims.SearchSnapshots,
		"sandboxsnapshots/remove": claims.RemoveSnapshot,
		"sandboxbuilds":           builds,
		"sandboxbuilds/start":     claims.StartBuild,
		"sandboxbuilds/progress":  claims.BuildProgress,
		"sandboxbuilds/proxy":     claims.Upload,
	})
	return claims, s.install(claims, resources)
}

func (s *Server) install(claims *claimstorage.Storage, resources map[string]rest.Storage) error {
	group := genericapiserver.NewDefaultAPIGroupInfo(sandbox.GroupName, scheme.Scheme, runtime.NewParameterCodec(scheme.Scheme), scheme.Codecs)
	group.NegotiatedSerializer = scheme.WithoutProtobuf{NegotiatedSerializer: scheme.Codecs}
	group.VersionedResourcesStorageMap[v1alpha1.SchemeGroupVersion.Version] = resources
	if err := s.Generic.InstallAPIGroup(&group); err != nil {
		return fmt.Errorf("installing the group %s: %w", sandbox.GroupName, err)
	}
	converter, err := managedfields.NewTypeConverter(group.StaticOpenAPISpec, false)
	if err != nil {
		return fmt.Errorf("reading the group's OpenAPI: %w", err)
	}
	if err := claims.TrackFields(converter); err != nil {
		return err
	}
	waiting := healthz.NamedCheck("sandboxclaim-waiters", func(*http.Request) error {
		if !s.claims.Waiters.Synced() {
			return fmt.Errorf("claims have not been listed yet")
		}
		return nil
	})
	if err := s.Generic.AddReadyzChecks(waiting); err != nil {
		return fmt.Errorf("adding a readiness check: %w", err)
	}
	return nil
}

func (c *Config) uploads() sandboxbuild.Uploads {
	store := func(ctx context.Context) (snapshotapi.Client, error) {
		return c.Snapshots.StoreAt(c.Host.CoreV1().Services(c.Namespace).Get(ctx, snapshotapi.StoreName, metav1.GetOptions{}))
	}
	return sandboxbuild.Uploads{Limits: c.Snapshots.SnapshotLimits, Store: store, Revoked: c.credentials.Revoked}
}
