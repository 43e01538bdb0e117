// Package connectionsession is the registry of ConnectionSessions. It stores them sealed, and never opens one.
package connectionsession

import (
	"cmp"
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta/table"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// maxSessionBytes is for the ConnectionSessions of one namespace. Every replica holds them in memory. Each counts as at least minSessionBytes.
const maxSessionBytes, minSessionBytes = 32 << 20, 4 << 10

var kind = recordstore.Kind[*sandbox.ConnectionSession]{
	Kind: restutil.Kind{
		Plural: "connectionsessions", Singular: "connectionsession",
		Empty: &sandbox.ConnectionSession{}, EmptyList: &sandbox.ConnectionSessionList{},
	},
	ShortName: "connsess",
	Parts: func(s *sandbox.ConnectionSession) (*metav1.ObjectMeta, any, any) {
		return &s.ObjectMeta, &s.Spec, nil
	},
	ValidateUpdate: validation.ValidateConnectionSessionUpdate,
	Instead:        "sign in with kubectl sandbox enrol",
	Selectable: func(s *sandbox.ConnectionSession) fields.Set {
		return fields.Set{"spec.connection": s.Spec.Connection, "spec.subject": s.Spec.Subject}
	},
	Columns: []metav1.TableColumnDefinition{
		restutil.NameColumn,
		{Name: "Connection", Type: "string", Description: "The Connection that it signs in to."},
		{Name: "Subject", Type: "string", Description: "The user whose sandboxes get it; <shared> if all do."},
		{Name: "Stored-By", Type: "string", Description: "The pseudonym of the person who signed in."},
		{Name: "Stored", Type: "string", Description: "When the person signed in."},
		{Name: "Expires", Type: "string", Description: "The day on which its last cookie expires. The site may end it sooner."},
	},
	Cells: func(s *sandbox.ConnectionSession, _ string) []any {
		expires := "<unknown>"
		if at := s.Spec.ExpiresAt; at != nil {
			expires = at.UTC().Format("2006-01-02")
		}
		return []any{s.Name, s.Spec.Connection, cmp.Or(s.Spec.Subject, "<shared>"), s.Spec.StoredBy, table.ConvertToHumanReadableDateType(s.Spec.StoredAt) + " ago", expires}
	},
}

// Sessions serves ConnectionSessions, and reads them for acquire.
type Sessions struct {
	*recordstore.REST
	reader *txn.Reader
}

// New builds the storage.
func New(scheme *runtime.Scheme, getter generic.RESTOptionsGetter) (*Sessions, error) {
	served, err := recordstore.NewREST(scheme, getter, kind)
	if err != nil {
		return nil, err
	}
	s, mayCreate, mayUpdate := &Sessions{REST: served}, served.BeginCreate, served.BeginUpdate
	served.BeginCreate = func(ctx context.Context, obj runtime.Object, options *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
		finish, err := mayCreate(ctx, obj, options)
		return finish, cmp.Or(err, s.checkLimit(ctx, obj, &sandbox.ConnectionSession{}))
	}
	served.BeginUpdate = func(ctx context.Context, obj, old runtime.Object, options *metav1.UpdateOptions) (genericregistry.FinishFunc, error) {
		finish, err := mayUpdate(ctx, obj, old, options)
		return finish, cmp.Or(err, s.checkLimit(ctx, obj, old))
	}
	s.reader, err = txn.NewReader(served.Store, getter)
	return s, err
}

// checkLimit refuses a session that is larger than the one it replaces, in a namespace that is full. Writes that race may exceed the limit.
func (s *Sessions) checkLimit(ctx context.Context, obj, old runtime.Object) error {
	next := obj.(*sandbox.ConnectionSession)
	total := len(next.Spec.Sealed) - len(old.(*sandbox.ConnectionSession).Spec.Sealed)
	if total <= 0 {
		return nil
	}
	all, err := s.List(ctx, &internalversion.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return err
	}
	for _, stored := range all.(*sandbox.ConnectionSessionList).Items {
		total += max(len(stored.Spec.Sealed), minSessionBytes)
	}
	if total <= maxSessionBytes {
		return nil
	}
	return apierrors.NewForbidden(s.DefaultQualifiedResource, next.Name,
		fmt.Errorf("the browser sessions of a namespace may use at most %d MiB in total: delete those that are not needed", maxSessionBytes>>20))
}

// Find reads a session of the namespace of ctx, as txn.Reader does; nil if there is none.
func (s *Sessions) Find(ctx context.Context, name, version string) (*v1alpha1.ConnectionSession, []txn.Condition, error) {
	found, unchanged, err := s.reader.Read(recordstore.ByServer(ctx, s.REST), name, version)
	stored, exists := found.(*sandbox.ConnectionSession)
	if !exists {
		return nil, unchanged, err
	}
	out := restutil.Convert(stored, v1alpha1.Convert_sandbox_ConnectionSession_To_v1alpha1_ConnectionSession)
	return out, unchanged, nil
}
