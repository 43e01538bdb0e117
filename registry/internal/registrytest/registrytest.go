// Package registrytest connects the tests of a registry to a real etcd, in the same way as the server does.
package registrytest

import (
	"fmt"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/storage/storagebackend"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/install"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
)

// Store is a part of an etcd that no other test uses.
type Store struct {
	Scheme *runtime.Scheme
	Config storagebackend.Config
}

var _ generic.RESTOptionsGetter = &Store{}

// stores counts the stores, so that each has its own prefix.
var stores atomic.Int64

func NewStore(server *etcd.Server) *Store {
	scheme := runtime.NewScheme()
	install.Install(scheme)
	metav1.AddToGroupVersion(scheme, schema.GroupVersion{Version: "v1"})
	codec := serializer.NewCodecFactory(scheme).LegacyCodec(v1alpha1.SchemeGroupVersion)
	config := storagebackend.NewDefaultConfig(fmt.Sprintf("/store-%d", stores.Add(1)), codec)
	config.Transport.ServerList = []string{server.Endpoint()}
	return &Store{scheme, *config}
}

func (s *Store) GetRESTOptions(resource schema.GroupResource, _ runtime.Object) (generic.RESTOptions, error) {
	return generic.RESTOptions{
		StorageConfig: s.Config.ForResource(resource), Decorator: genericregistry.StorageWithCacher(),
		EnableGarbageCollection: true, DeleteCollectionWorkers: 1, ResourcePrefix: resource.Resource,
	}, nil
}
