package apiserver

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/budget"
)

type listed struct {
	*genericregistry.Store
	items []runtime.Object
}

func (l listed) List(context.Context, *internalversion.ListOptions) (runtime.Object, error) {
	return &internalversion.List{Items: l.items}, nil
}

func TestBudgets_InAFullNamespace_NothingGrows(t *testing.T) {
	for resource, empty := range map[string]runtime.Object{
		"sandboxclasses": &sandbox.SandboxClass{}, "connections": &sandbox.Connection{},
		"sandboxclaims": &sandbox.SandboxClaim{}, "sandboxkeys": &sandbox.SandboxKey{},
	} {
		large := empty.DeepCopyObject()
		large.(metav1.Object).SetAnnotations(map[string]string{"a": strings.Repeat("a", 1<<20)})
		b := &budgets{pace: budget.NewPace(clocktesting.NewFakeClock(time.Unix(0, 0)))}
		write := func(ctx context.Context, stored int, object, old runtime.Object) error {
			b.resources = map[string]rest.Storage{resource: listed{items: slices.Repeat([]runtime.Object{large}, stored)}}
			return b.Validate(ctx, admission.NewAttributesRecord(object, old, schema.GroupVersionKind{}, "team", "name",
				schema.GroupVersionResource{Resource: resource}, "", admission.Update, nil, false, nil), nil)
		}
		ctx, full := t.Context(), "the "+resource+" of a namespace may take 32 MiB"

		assert.NoError(t, write(ctx, 30, large, nil), resource)
		assert.ErrorContains(t, write(ctx, 32, large, nil), full)
		assert.ErrorContains(t, write(ctx, 32, large, empty), full)
		assert.NoError(t, write(ctx, 40, large, large), resource)
		assert.NoError(t, write(ctx, 40, empty, large), resource)
		assert.NoError(t, write(access.ByServer(ctx), 40, large, empty), resource)
		countsWhole := resource == "sandboxclasses" || resource == "connections"
		assert.Equal(t, countsWhole, apierrors.IsForbidden(write(ctx, 40, empty, nil)), resource)
	}
}
