package txn

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/apiserver/pkg/storage/value/encrypt/identity"

	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
)

const checkTimeout = 10 * time.Second

// Client is a client of etcd whose writes can be joined.
type Client struct{ etcd *kubernetes.Client }

// Connect connects to the etcd of the server's storage. It gives an error if the store cannot write two keys in one transaction.
func Connect(ctx context.Context, config storagebackend.Config) (*Client, error) {
	cfg, err := etcd.ClientConfig(config.Transport)
	if err != nil {
		return nil, err
	}
	client, err := kubernetes.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd: %w", err)
	}
	if err := check(ctx, client.KV, path.Join("/", config.Prefix, "transaction")); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	client.Kubernetes = joining{client.Kubernetes, client.KV}
	return &Client{client}, nil
}

// check tries a transaction like the server's, which changes nothing because its condition is never true. Stores that only resemble etcd, such as
// kine, refuse it. It deletes where the server puts, because a full etcd refuses every put, and the server must start on a full etcd, so that people
// can delete objects.
func check(ctx context.Context, kv clientv3.KV, key string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if _, err := kv.Get(ctx, key); err != nil {
		return fmt.Errorf("reading from etcd: %w", err)
	}
	never := clientv3.Compare(clientv3.CreateRevision(key), "<", 0).WithPrefix()
	_, err := kv.Txn(ctx).If(never).
		Then(clientv3.OpDelete(key+"/a"), clientv3.OpDelete(key+"/b")).
		Else(clientv3.OpGet(key+"/a"), clientv3.OpGet(key+"/b")).Commit()
	if err != nil {
		return fmt.Errorf("the store cannot write two keys at once: name the members of an etcd by --etcd-servers: %w", err)
	}
	return nil
}

func (c *Client) Close() error { return c.etcd.Close() }

// Over gives a copy of a registry whose writes can be joined. It has the same strategy, codec and encryption, but no watch cache, so it is only for
// writes.
func Over(store *genericregistry.Store, getter generic.RESTOptionsGetter, client *Client) (*genericregistry.Store, error) {
	options, err := getter.GetRESTOptions(store.DefaultQualifiedResource, store.NewFunc())
	if err != nil {
		return nil, fmt.Errorf("finding the storage of %s: %w", store.DefaultQualifiedResource, err)
	}
	cfg, versioner := options.StorageConfig, storage.APIObjectVersioner{}
	raw, err := etcd3.New(client.etcd, nil, cfg.Codec, store.NewFunc, store.NewListFunc, cfg.Prefix, path.Join("/", options.ResourcePrefix),
		cfg.GroupResource, transformerOf(cfg), cfg.LeaseManagerConfig, etcd3.NewDefaultDecoder(cfg.Codec, versioner), versioner)
	if err != nil {
		return nil, fmt.Errorf("building the storage of %s whose writes can be joined: %w", cfg.GroupResource, err)
	}
	out := *store
	out.Storage, out.DestroyFunc = genericregistry.DryRunnableStorage{Storage: joinable{raw}, Codec: cfg.Codec}, nil
	return &out, nil
}

func transformerOf(cfg *storagebackend.ConfigForResource) value.Transformer {
	if cfg.Transformer == nil {
		return identity.NewEncryptCheckTransformer()
	}
	return cfg.Transformer
}

// joinable adds to a storage what joined writes need.
type joinable struct{ storage.Interface }

type storedKey struct{}

// WithStored gives a context for an update whose caller has the object as it was last stored, so that it need not be read. If it has changed since, it is
// read after all.
func WithStored(ctx context.Context, object runtime.Object) context.Context {
	return context.WithValue(ctx, storedKey{}, object)
}

func (c joinable) GuaranteedUpdate(ctx context.Context, key string, out runtime.Object, ignoreNotFound bool, preconditions *storage.Preconditions,
	update storage.UpdateFunc, cached runtime.Object) error {
	if stored, ok := ctx.Value(storedKey{}).(runtime.Object); ok {
		cached = stored
	}
	return c.Interface.GuaranteedUpdate(ctx, key, out, ignoreNotFound, preconditions, update, cached)
}

// Create gives the error of a create that was not made because of a condition or of the second write. The storage below takes that for an object that exists.
func (c joinable) Create(ctx context.Context, key string, obj, out runtime.Object, ttl uint64) error {
	err := c.Interface.Create(ctx, key, obj, out, ttl)
	if join, ok := ctx.Value(joinKey{}).(*Join); ok && join.failed != nil {
		return join.failed
	}
	return err
}
