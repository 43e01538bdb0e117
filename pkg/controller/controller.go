// Package controller runs the controllers on the replica that holds the Lease. They read and write two clusters: the host cluster and, through
// the loopback client, this server's own API group. If the Lease is lost, the controllers end and the API keeps serving. New controllers are
// then built, which wait for the Lease. The package does not know what a controller does.
package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/trace"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/server/cachetrim"
	"github.com/altairalabs/omnia-sandboxes/internal/server/fairqueue"
	"github.com/altairalabs/omnia-sandboxes/internal/server/leadership"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/agentsessions"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/browsersessions"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/builds"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/capacity"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/claim"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/issuer"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/probes"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/proxies"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/reschedule"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/snapshots"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sweeper"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tenants"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/toolregistry"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/workspace"
)

const (
	// reconcileTimeout keeps a host cluster that does not answer from blocking a worker forever.
	reconcileTimeout = time.Minute
	// shutdownTimeout bounds the wait for running reconciles when the controllers end.
	shutdownTimeout = 5 * time.Second
	// maxRestartDelay bounds how long a host cluster that answers again goes unnoticed.
	maxRestartDelay = 3 * time.Second
)

var restartBackoff = wait.Backoff{Duration: 500 * time.Millisecond, Factor: 2, Jitter: 0.1, Steps: 4, Cap: maxRestartDelay}

// Config configures the controllers.
type Config struct {
	// Host is the cluster in which sandboxes run.
	Host *rest.Config
	// Loopback reaches this server's own group without the aggregator.
	Loopback *rest.Config
	// Namespace holds the Lease.
	Namespace string
	Election  leadership.Election
	Network   setup.Network
	Platform  hostobjects.Platform
	Sessions  setup.Sessions
	Snapshots setup.Snapshots
	// Keys gives the server's own keys.
	Keys func() keys.Ring
	// Confirm returns an error if the store of claims and Sandboxes may have been lost or replaced.
	Confirm func(context.Context) error
	// MigrateClaim converts a claim of format 1.
	MigrateClaim setup.ClaimMigrator
	// WhileLeading runs beside the controllers, until its context ends. It may be nil.
	WhileLeading func(context.Context)
	// StoreSince is when that store was accepted in place of another; the zero time if it was not.
	StoreSince time.Time
	// ToolsImage is the image of the init container of new sandboxes.
	ToolsImage string
	Workspaces setup.Workspaces
	// Clock is the clock by which claims expire.
	Clock clock.WithTicker
	// Traces makes the spans of reconciles; nil makes none.
	Traces trace.TracerProvider
}

// Run runs the controllers whenever this replica holds the Lease, until ctx ends. When they fail, it logs the error and starts them again: at
// once if they ran for a while, else after a growing delay. It returns an error only if no client can be made from cfg.Host.
func Run(ctx context.Context, cfg Config) error {
	replica, stop, err := leadership.NewCandidate(ctx, cfg.Host, cfg.Namespace, cfg.Election)
	if err != nil {
		return err
	}
	defer stop()
	backoff := restartBackoff
	for ctx.Err() == nil {
		started := time.Now() // the machine's clock, as for the Lease
		err := runTerm(ctx, cfg, replica)
		leadership.CountEnd(ctx, err)
		if ctx.Err() != nil {
			return nil
		}
		klog.FromContext(ctx).Error(err, "Controllers ended; starting them again")
		if time.Since(started) > maxRestartDelay {
			backoff = restartBackoff
			continue
		}
		_ = await.Timer(ctx, time.After(backoff.Step())) // the loop's condition checks ctx
	}
	return nil
}

// runTerm builds the controllers, waits for the Lease, and runs them until the Lease is lost or ctx ends. A reconcile that still runs then
// can no longer write.
func runTerm(ctx context.Context, cfg Config, replica *leadership.Candidate) error {
	t := replica.NewTerm(ctx)
	defer t.GiveUp()
	manager, err := ctrl.NewManager(uncompressed(t.Client(cfg.Host, "host")), managerOptions(ctx, replica, t))
	if err != nil {
		return fmt.Errorf("creating the controllers' manager: %w", err)
	}
	loopback := uncompressed(t.Client(cfg.Loopback, "own"))
	loopback.Wrap(accounting.SendCause)
	own, err := cluster.New(loopback, func(o *cluster.Options) {
		o.Scheme = ownScheme()
		o.Logger = klog.FromContext(ctx)
		o.Cache = cache.Options{DefaultTransform: cachetrim.Trim}
		// A reconcile must see what an earlier one wrote.
		o.Client.Cache = &client.CacheOptions{EnableReadYourWritesConsistency: ptr.To(true)}
	})
	if err != nil {
		return fmt.Errorf("connecting to our own group: %w", err)
	}
	if err := manager.Add(own); err != nil {
		return fmt.Errorf("adding our own group to the manager: %w", err)
	}
	to := setup.Clusters{
		Manager: manager,
		Host:    setup.Cluster{Client: manager.GetClient(), Live: manager.GetAPIReader(), Cache: manager.GetCache()},
		Own:     setup.Cluster{Client: own.GetClient(), Live: own.GetAPIReader(), Cache: own.GetCache()},
		Events:  setup.Events{Recorder: manager.GetEventRecorder("sandbox-apiserver")},
		Clock:   cfg.Clock, NewQueue: queueOn(cfg.Clock), Confirm: cfg.Confirm, StoreSince: cfg.StoreSince, Spans: spans.By(cfg.Traces),
		ServerNamespace: cfg.Namespace, ToolsImage: cfg.ToolsImage, Workspaces: cfg.Workspaces, Network: cfg.Network, Keys: cfg.Keys, Sessions: cfg.Sessions,
		MigrateClaim: cfg.MigrateClaim, Platform: cfg.Platform, Snapshots: cfg.Snapshots,
	}
	if to.Uncached, err = kubernetes.NewForConfigAndClient(manager.GetConfig(), manager.GetHTTPClient()); err != nil {
		return fmt.Errorf("making a client of the host cluster: %w", err)
	}
	if to.API, err = sandboxv1alpha1.NewForConfigAndClient(own.GetConfig(), own.GetHTTPClient()); err != nil {
		return fmt.Errorf("making a client of our own group: %w", err)
	}
	if err := errors.Join(addControllers(t.Context(), to), manager.Add(leaderTask(cfg.WhileLeading))); err != nil {
		return err
	}
	if err := manager.Start(t.Context()); err != nil {
		return errors.Join(t.Over(), fmt.Errorf("running the controllers: %w", err))
	}
	return t.Over()
}

// leaderTask is a manager's runnable, which does nothing if it is nil.
type leaderTask func(context.Context)

func (run leaderTask) Start(ctx context.Context) error {
	if run != nil {
		run(ctx)
	}
	return nil
}

// uncompressed has a client ask for no compression. An API server would compress each event of a watch by itself, which costs both sides more time than
// it saves within a cluster.
func uncompressed(config *rest.Config) *rest.Config {
	config.DisableCompression = true
	return config
}

// addControllers adds all controllers to the manager. Their caches are filled before this replica holds the Lease, so that it can take over quickly.
func addControllers(ctx context.Context, to setup.Clusters) error {
	if err := errors.Join(setup.IndexByRuntime(ctx, to.Own.Cache), setup.IndexByAgent(ctx, to.Own.Cache)); err != nil {
		return err
	}
	if err := setup.Fill(ctx, to.Own.Cache, &v1alpha1.SandboxClass{}, &v1alpha1.ClusterSandboxClass{}); err != nil {
		return err
	}
	if err := setup.Fill(ctx, to.Host.Cache, &omniav1alpha1.AgentRuntime{}, &corev1.Service{}); err != nil {
		return err
	}
	if err := capacity.Add(ctx, to); err != nil {
		return err
	}
	egress, err := proxies.Add(ctx, to)
	if err != nil {
		return err
	}
	prober, err := probes.AddEnforcement(to)
	if err != nil {
		return err
	}
	runner := probes.Runner{Clusters: to}
	dns, users, volumes := &probes.DNS{Runner: runner}, probes.NewUserNamespaces(runner), probes.NewImageVolumes(runner)
	if err := errors.Join(to.Manager.Add(dns), to.Manager.Add(users), to.Manager.Add(volumes)); err != nil {
		return err
	}
	found := sandboxes.Findings{
		Enforcement: prober.Finding, DNSFailure: dns.Failure, VerifyNodes: users.Verify,
		ImageVolumes: volumes.Proven, RecheckImageVolumes: volumes.Recheck,
	}
	if err := sandboxes.Add(ctx, to, egress, found); err != nil {
		return err
	}
	if err := claim.Add(to); err != nil {
		return err
	}
	if err := agentsessions.Add(ctx, to); err != nil {
		return err
	}
	if err := workspace.Add(ctx, to); err != nil {
		return err
	}
	if err := browsersessions.Add(ctx, to); err != nil {
		return err
	}
	if err := errors.Join(snapshots.Add(ctx, to), builds.Add(ctx, to)); err != nil {
		return err
	}
	if err := issuer.Add(to); err != nil {
		return err
	}
	if err := reschedule.Add(to); err != nil {
		return err
	}
	if err := errors.Join(sweeper.Add(to), tenants.Add(to)); err != nil {
		return err
	}
	return toolregistry.Add(ctx, to)
}

func managerOptions(ctx context.Context, c *leadership.Candidate, t *leadership.Term) ctrl.Options {
	return ctrl.Options{
		Scheme:                              hostScheme(),
		Cache:                               hostCache(),
		Client:                              client.Options{Cache: &client.CacheOptions{EnableReadYourWritesConsistency: ptr.To(true)}},
		Logger:                              klog.FromContext(ctx),
		LeaderElection:                      true,
		LeaderElectionID:                    leadership.LeaseName,
		LeaderElectionResourceLockInterface: c.Lock(t),
		LeaderElectionReleaseOnCancel:       true,
		LeaseDuration:                       ptr.To(c.LeaseDuration),
		RenewDeadline:                       ptr.To(c.RenewDeadline),
		RetryPeriod:                         ptr.To(c.RetryPeriod),
		Metrics:                             metricsserver.Options{BindAddress: "0"}, // off: the API server serves them
		GracefulShutdownTimeout:             ptr.To(shutdownTimeout),
		Controller: config.Controller{
			ReconciliationTimeout: reconcileTimeout,
			SkipNameValidation:    ptr.To(true), // a process builds the controllers again after a lost Lease
		},
	}
}

func hostScheme() *runtime.Scheme {
	out := runtime.NewScheme()
	utilruntime.Must(scheme.AddToScheme(out))
	utilruntime.Must(omniav1alpha1.AddToScheme(out))
	return out
}

func ownScheme() *runtime.Scheme {
	out := runtime.NewScheme()
	utilruntime.Must(v1alpha1.AddToScheme(out))
	return out
}

// hostCache holds only the server's own objects of most kinds, but all Services and NetworkPolicies: a sandbox may reach Services of others,
// and policies of others may select its pod.
func hostCache() cache.Options {
	labelled, err := labels.Parse(v1alpha1.LabelSandboxUID) // with any value
	utilruntime.Must(err)
	return cache.Options{
		DefaultTransform: cachetrim.Trim,
		ByObject: map[client.Object]cache.ByObject{
			&corev1.Pod{}: {Label: labelled}, &discoveryv1.EndpointSlice{}: {Label: labelled},
			&appsv1.Deployment{}: {Label: labelled}, &policyv1.PodDisruptionBudget{}: {Label: labelled},
		},
	}
}

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// queueOn returns the constructor of the controllers' queues, which count their delays by this clock.
func queueOn(c clock.WithTicker) func(string, workqueue.TypedRateLimiter[reconcile.Request]) queue {
	return func(name string, backoff workqueue.TypedRateLimiter[reconcile.Request]) queue {
		return fairqueue.New(fairqueue.Config[reconcile.Request]{
			Name: name, Backoff: backoff, Clock: c,
			NamespaceOf: func(request reconcile.Request) string { return request.Namespace },
		})
	}
}
