// Package recordtest has the helpers that the tests of records share.
package recordtest

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
)

// Admin returns the context of a request by somebody who has every right, and even the server's own name.
func Admin(t *testing.T) context.Context {
	return request.WithUser(request.WithNamespace(t.Context(), "agents"),
		&user.DefaultInfo{Name: user.APIServerUser, Groups: []string{user.SystemPrivilegedGroup}})
}

// Create stores a record as the server does.
func Create(t *testing.T, in *recordstore.REST, obj runtime.Object) runtime.Object {
	t.Helper()
	created, err := in.Create(recordstore.ByServer(Admin(t), in), obj, rest.ValidateAllObjectFunc,
		&metav1.CreateOptions{})
	require.NoError(t, err)
	return created
}

// Change edits a stored record.
func Change[T runtime.Object](ctx context.Context, in *recordstore.REST, name string, edit func(T)) error {
	_, _, err := in.Update(ctx, name,
		rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
			next := old.DeepCopyObject().(T)
			edit(next)
			return next, nil
		}), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return err
}

// RequireRefused fails unless err has this code and reason, and contains this text.
func RequireRefused(t *testing.T, err error, code int32, reason metav1.StatusReason, says string) {
	t.Helper()
	var status apierrors.APIStatus
	require.ErrorAs(t, err, &status)
	require.Equal(t, []any{code, reason}, []any{status.Status().Code, status.Status().Reason}, "%v", err)
	require.ErrorContains(t, err, says)
}
