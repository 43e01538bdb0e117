package apiserver

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/internal/server/storeguard"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/endings"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/servingcert"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller"
)

// apiServiceName is the APIService of the server's group.
var apiServiceName = v1alpha1.SchemeGroupVersion.Version + "." + v1alpha1.SchemeGroupVersion.Group

// Run serves until ctx ends. It ends earlier, with an error, if the embedded etcd, the serving certificate or serving itself fails, or if the
// server's store was lost or replaced. It returns when everything has stopped.
func (o *Options) Run(ctx context.Context) error {
	log.SetLogger(klog.Background())
	// The embedded etcd starts before the server that writes to it, and stops after it.
	var storageFailed <-chan error // nil never receives
	if o.embedded() {
		storage, err := etcd.Start(ctx, etcd.Config{Dir: o.EmbeddedEtcdDir, QuotaBytes: o.EmbeddedEtcdQuotaBytes})
		if err != nil {
			return err
		}
		defer storage.Stop()
		storageFailed = storage.Failed()
		o.Generic.Etcd.StorageConfig.Transport.ServerList = []string{storage.Endpoint()}
	}
	traces, err := o.startTraces(ctx)
	if err != nil {
		return err
	}
	defer traces.stop(flushTimeout)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		select {
		case err := <-storageFailed:
			return fmt.Errorf("the embedded etcd ended: %w", err)
		case <-ctx.Done():
			return nil
		}
	})
	group.Go(func() error {
		guard, err := o.openStore(ctx, group)
		if err != nil {
			return err
		}
		if err := o.rotateServingCert(ctx, group); err != nil {
			return err
		}
		return o.serve(ctx, group, traces, guard)
	})
	return group.Wait()
}

// rotateServingCert starts to issue and renew the serving certificate in the group, and waits until there is one. It does nothing without
// --serving-cert-secret.
func (o *Options) rotateServingCert(ctx context.Context, group *errgroup.Group) error {
	if o.ServingCertSecret == "" {
		return nil
	}
	host, err := o.hostConfig()
	if err != nil {
		return err
	}
	rotator, err := servingcert.New(ctx, servingcert.Config{
		Host: host, Namespace: o.Namespace, Secret: o.ServingCertSecret, Service: o.ServiceName, APIService: apiServiceName,
		Dir: o.Generic.SecureServing.ServerCert.CertDirectory, Clock: clock.RealClock{},
	})
	if err != nil {
		return err
	}
	group.Go(func() error { return rotator.Run(ctx) })
	return rotator.Wait(ctx)
}

// serve builds the server and runs its parts in the group.
func (o *Options) serve(ctx context.Context, group *errgroup.Group, traces *traces, guard *storeguard.Guard) error {
	if err := o.fitAdmissionToHost(ctx); err != nil {
		return err
	}
	config, err := o.Config(traces)
	if err != nil {
		return err
	}
	if config.Keys, err = keystore.Open(ctx, config.Host.CoreV1().Secrets(o.Namespace)); err != nil {
		return err
	}
	if config.Etcd, err = txn.Connect(ctx, o.Generic.Etcd.StorageConfig); err != nil {
		return err
	}
	config.StoreSince, config.Sessions, config.IssuerHost = guard.AcceptedAt(), o.sessions(config.Keys), o.issuerHost()
	server, err := config.New()
	if err != nil {
		return err
	}
	host := rest.CopyConfig(config.Generic.ClientConfig)
	host.QPS, host.Burst = o.HostQPS, o.HostBurst
	dns := o.clusterDNS()
	resolver, err := o.dnsPeers(dns.Servers...)
	if err != nil {
		return err
	}
	controllers := controller.Config{
		Host: host, Loopback: config.Generic.LoopbackClientConfig, Namespace: o.Namespace, Election: o.Election,
		Confirm: guard.Confirm, StoreSince: guard.AcceptedAt(), Clock: config.Clock, ToolsImage: o.ToolsImage,
		Workspaces: o.Workspaces.ForControllers(), Network: o.Egress.ForControllers(o.ServiceName, resolver), Keys: config.Keys.Ring, Sessions: config.Sessions,
		MigrateClaim: server.claims.Migrate, Platform: o.Platform.Platform, Snapshots: config.Snapshots,
	}
	controllers.WhileLeading = server.recoverRecords
	controllers.Network.HasDNS = len(dns.Servers) > 0
	controllers.Network.ClusterDNS = dns
	controllers.Network.Control = o.Egress.Control(o.Generic.SecureServing.BindAddress)
	traces.applyToControllers(&controllers)
	ports, err := listenForPods(&o.Egress, o.Generic.SecureServing.BindAddress)
	if err != nil {
		return err
	}
	return server.run(ctx, group, controllers, ports)
}

// recoverRecords looks for claims that have ended without a record, until ctx ends.
func (s *Server) recoverRecords(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := s.claims.FollowDeletions(ctx, s.endings.Recover); ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Following the deletions of claims")
		}
	}, endings.Patience)
}

// run runs the server's parts in the group. If one fails, all end. When ctx ends, the controllers end at once, so that another replica takes
// over. The API keeps serving during its shutdown delay. After the delay, waiting acquires are told to retry, and new requests are refused.
func (s *Server) run(ctx context.Context, group *errgroup.Group, controllers controller.Config, ports podPorts) error {
	started := make(chan struct{})
	if err := s.Generic.AddPostStartHook("sandbox-controllers", func(genericapiserver.PostStartHookContext) error {
		close(started)
		return nil
	}); err != nil {
		return fmt.Errorf("adding a start hook: %w", err)
	}
	// The pod endpoint ends before its watches do. Otherwise it would tell proxies that nothing has changed.
	servingPods, endPods := context.WithCancel(context.WithoutCancel(ctx))
	// The generic server calls the hook when the delay begins, and refuses no request before the hook returns.
	if err := s.Generic.AddPreShutdownHook("sandbox-waiters", func() error {
		time.Sleep(s.Generic.ShutdownDelayDuration)
		endPods()
		s.versions.Close()
		s.snapshots.Close()
		s.claims.Waiters.Close()
		return nil
	}); err != nil {
		endPods()
		return fmt.Errorf("adding a shutdown hook: %w", err)
	}
	// The parts that requests depend on run until the API has ended, not until ctx ends.
	serving, served := context.WithCancel(context.WithoutCancel(ctx))
	group.Go(func() error {
		defer served()
		defer endPods()
		return s.Generic.PrepareRun().RunWithContext(ctx)
	})
	group.Go(func() error {
		<-serving.Done()
		return s.etcd.Close()
	})
	group.Go(func() error { return s.neighbours.Start(serving) })
	group.Go(func() error { s.claims.Waiters.Run(serving); return nil })
	group.Go(func() error { s.free.Run(serving); return nil })
	group.Go(func() error { s.endings.Run(serving); return nil })
	group.Go(func() error { s.keys.Run(serving); return nil })
	group.Go(func() error { return ports.serve(servingPods, s.pods) })
	group.Go(func() error {
		// The controllers read our own group through this server, so it must be serving.
		select {
		case <-started:
			return controller.Run(ctx, controllers)
		case <-ctx.Done():
			return nil
		}
	})
	return nil
}
