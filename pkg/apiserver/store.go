package apiserver

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/server/storeguard"
)

// StoreOptions configure the check that etcd still holds the server's store (internal/server/storeguard).
type StoreOptions struct {
	AcceptNew bool
	// Interval is the time between two checks. It has no flag, because the server's documentation promises it: a loss within one interval
	// may go unnoticed.
	Interval time.Duration
}

func (o *StoreOptions) addFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&o.AcceptNew, "accept-new-store", o.AcceptNew,
		"Serve the data in etcd even if the store was emptied, rolled back or replaced. "+
			"Without this flag, the server refuses such a store with StoreEmpty, StoreOlder or StoreForeign. "+
			"Sandboxes whose claims are not in the store are deleted. Remove the flag once the server has started.")
}

// openStore checks that etcd holds the server's store, and starts the checks that end the group if the store is lost later.
func (o *Options) openStore(ctx context.Context, group *errgroup.Group) (*storeguard.Guard, error) {
	config, err := o.hostConfig()
	if err != nil {
		return nil, err
	}
	host, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to the host cluster: %w", err)
	}
	etcd := o.Generic.Etcd.StorageConfig
	guard, err := storeguard.Open(ctx, storeguard.Config{
		Etcd: etcd.Transport, Prefix: etcd.Prefix, Host: host, Namespace: o.Namespace,
		Accept: o.Store.AcceptNew, Interval: o.Store.Interval, Clock: clock.RealClock{},
	})
	if err != nil {
		return nil, err
	}
	group.Go(func() error { return guard.Run(ctx) })
	return guard, nil
}

func (o *Options) hostConfig() (*rest.Config, error) {
	config, err := clientcmd.BuildConfigFromFlags("", o.Generic.CoreAPI.CoreAPIKubeconfigPath)
	if err != nil {
		return nil, fmt.Errorf("finding the host cluster: %w", err)
	}
	return config, nil
}
