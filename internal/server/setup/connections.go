package setup

import (
	"context"

	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
)

// Connections reads the named Connections of a namespace. They may belong to the cache, and must not be changed.
func (c Clusters) Connections(ctx context.Context, namespace string, names ...string) (connections.Finder, error) {
	return readNamed[v1alpha1.Connection](ctx, c.Own, namespace, names)
}

// BrowserSessions reads the named ConnectionSessions of a namespace in the same way.
func (c Clusters) BrowserSessions(ctx context.Context, namespace string, names ...string) (connections.Sessions, error) {
	find, err := readNamed[v1alpha1.ConnectionSession](ctx, c.Own, namespace, names)
	return connections.Sessions{Find: find, Keys: c.Keys(), Now: c.Clock.Now()}, err
}

// readNamed reads objects, and returns a lookup among them. An object that the cache lacks is read live, because the cache may lag behind.
func readNamed[T any, P interface {
	*T
	client.Object
}](ctx context.Context, from Cluster, namespace string, names []string) (func(string) P, error) {
	found := map[string]P{}
	for _, name := range names {
		if _, known := found[name]; known || len(validation.IsDNS1123Subdomain(name)) > 0 {
			continue
		}
		object, err := Find[T, P](ctx, from, namespace, name)
		if object == nil && err == nil {
			object, err = Find[T, P](ctx, from.Live, namespace, name)
		}
		if err != nil {
			return nil, err
		}
		found[name] = object
	}
	return func(name string) P { return found[name] }, nil
}
