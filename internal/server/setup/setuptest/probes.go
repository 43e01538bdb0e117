package setuptest

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// WithoutGrace returns the clusters with a client whose deleted pods go at once.
func (w *World) WithoutGrace() setup.Clusters {
	out := w.Clusters
	out.Host.Client = withoutGrace{out.Host.Client}
	return out
}

type withoutGrace struct{ client.Client }

func (c withoutGrace) Delete(ctx context.Context, object client.Object, opts ...client.DeleteOption) error {
	noFinalizers := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))
	return errors.Join(c.Patch(ctx, object, noFinalizers), c.Client.Delete(ctx, object, opts...))
}
