package txn

import (
	"cmp"
	"context"
	"fmt"
	"path"

	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
)

// The resourceVersion of a read.
const (
	FromCache = "0" // as this replica's watch cache has it
	FromStore = ""  // as etcd has it now
)

// Evidence has what a transaction must demand of the objects that were read for it, and the first error of those reads.
type Evidence struct {
	Unchanged []Condition
	Err       error
}

// Add adds the result of one read.
func (e *Evidence) Add(unchanged []Condition, err error) {
	e.Unchanged, e.Err = append(e.Unchanged, unchanged...), cmp.Or(e.Err, err)
}

// Reader reads the objects of a registry for a transaction that depends on them, and does not write them.
type Reader struct {
	store  *genericregistry.Store
	prefix string
}

func NewReader(store *genericregistry.Store, getter generic.RESTOptionsGetter) (*Reader, error) {
	options, err := getter.GetRESTOptions(store.DefaultQualifiedResource, store.NewFunc())
	if err != nil {
		return nil, fmt.Errorf("finding the storage of %s: %w", store.DefaultQualifiedResource, err)
	}
	return &Reader{store, options.StorageConfig.Prefix}, nil
}

// Read reads an object at a resourceVersion; nil if there is none. The conditions are true while etcd has it as it was read, or still does not have it.
func (r *Reader) Read(ctx context.Context, name, version string) (runtime.Object, []Condition, error) {
	key, err := r.store.KeyFunc(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	var revision uint64
	object, err := r.store.Get(ctx, name, &metav1.GetOptions{ResourceVersion: version})
	if err == nil {
		revision, err = r.store.Storage.Versioner().ObjectResourceVersion(object)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, nil, err
	}
	return object, []Condition{clientv3.Compare(clientv3.ModRevision(path.Join("/", r.prefix, key)), "=", int64(revision))}, nil
}
