package txn

import (
	"context"
	"errors"
	"fmt"
	"path"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/klog/v2"
)

// FollowDeletions calls deleted with the last state of each object of a registry that is deleted. It begins with the
// oldest deletion that etcd has not compacted, which a watch cache would not know. It returns when ctx ends or the
// watch fails.
func (c *Client) FollowDeletions(ctx context.Context, store *genericregistry.Store, getter generic.RESTOptionsGetter,
	deleted func(runtime.Object)) error {
	options, err := getter.GetRESTOptions(store.DefaultQualifiedResource, store.NewFunc())
	if err != nil {
		return fmt.Errorf("finding the storage of %s: %w", store.DefaultQualifiedResource, err)
	}
	cfg := options.StorageConfig
	decode := func(event *clientv3.Event) error {
		data, _, err := transformerOf(cfg).TransformFromStorage(ctx, event.PrevKv.Value, value.DefaultContext(event.Kv.Key))
		if err != nil {
			return err
		}
		object, _, err := cfg.Codec.Decode(data, nil, store.NewFunc())
		if err == nil {
			deleted(object)
		}
		return err
	}
	return c.watchDeletions(ctx, path.Join("/", cfg.Prefix, options.ResourcePrefix)+"/", func(event *clientv3.Event) {
		if err := decode(event); err != nil {
			klog.FromContext(ctx).Error(err, "Decoding a deleted object", "key", string(event.Kv.Key))
		}
	})
}

func (c *Client) watchDeletions(ctx context.Context, prefix string, each func(*clientv3.Event)) error {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	watchFrom := func(revision int64) clientv3.WatchChan {
		return c.etcd.Watch(ctx, prefix,
			clientv3.WithPrefix(), clientv3.WithRev(revision), clientv3.WithFilterPut(), clientv3.WithPrevKV())
	}
	for responses := watchFrom(1); ; {
		response, open := <-responses
		switch {
		case !open:
			return errors.Join(errors.New("the watch has ended"), ctx.Err())
		case response.CompactRevision != 0:
			responses = watchFrom(response.CompactRevision)
		case response.Err() != nil:
			return response.Err()
		}
		for _, event := range response.Events {
			if event.PrevKv != nil { // or it has been compacted
				each(event)
			}
		}
	}
}
