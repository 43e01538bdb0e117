// Package workspacedirectory is the registry of WorkspaceDirectories, which record what each handle has mounted.
package workspacedirectory

import (
	"cmp"
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var kind = recordstore.Kind[*sandbox.WorkspaceDirectory]{
	Kind: restutil.Kind{
		Plural: "workspacedirectories", Singular: "workspacedirectory",
		Empty: &sandbox.WorkspaceDirectory{}, EmptyList: &sandbox.WorkspaceDirectoryList{},
	},
	ShortName: "wsdir",
	Parts: func(d *sandbox.WorkspaceDirectory) (*metav1.ObjectMeta, any, any) {
		return &d.ObjectMeta, &d.Spec, &d.Status
	},
	ValidateUpdate: validation.ValidateWorkspaceDirectoryUpdate,
	Instead:        "declare a mount through sandboxclaims/-/acquire",
	Selectable: func(d *sandbox.WorkspaceDirectory) fields.Set {
		return fields.Set{"spec.agentRuntimeRef.name": d.Spec.AgentRuntimeRef.Name, "spec.sessionID": d.Spec.SessionID}
	},
	Columns: []metav1.TableColumnDefinition{
		restutil.NameColumn,
		{Name: "Runtime", Type: "string", Description: "The AgentRuntime that it belongs to."},
		{Name: "Session", Type: "string", Description: "The session that it is for."},
		{Name: "Handle", Type: "string", Description: "The sandbox and its instance within the session."},
		{Name: "Mount", Type: "string", Description: "The role and the id that the handle mounted last."},
		{Name: "State", Type: "string", Description: "Claimed while the handle has a claim, then Ended, and Terminating until its files are removed."},
		restutil.AgeColumn,
		{Name: "Path", Type: "string", Priority: 1, Description: "The directory, relative to the workspace's content."},
		{Name: "Declared-By", Type: "string", Priority: 1, Description: "The user who declared the mount."},
	},
	Cells: func(d *sandbox.WorkspaceDirectory, age string) []any {
		spec, state := &d.Spec, "Claimed"
		if d.Status.EndedAt != nil {
			state = "Ended"
		}
		return []any{
			d.Name, spec.AgentRuntimeRef.Name, spec.SessionID, spec.Handle, mounts.Describe(v1alpha1.SandboxMount(spec.Mount)),
			restutil.PrintPhase(state, d.DeletionTimestamp), age, cmp.Or(spec.Mount.Path, spec.SessionPath), spec.DeclaredBy,
		}
	},
}

// Directories serves WorkspaceDirectories, and writes them for acquire.
type Directories struct {
	*recordstore.REST
	reader *txn.Reader
	joined *genericregistry.Store // for writes in the transaction of a claim
	limit  int
}

// New builds the storage. limit is how many a namespace may have: they outlive their claims, so the limits on those do
// not bound them.
func New(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, etcd *txn.Client, limit int) (*Directories, error) {
	served, err := recordstore.NewREST(scheme, getter, kind)
	if err != nil {
		return nil, err
	}
	d := &Directories{REST: served, limit: limit}
	if d.reader, err = txn.NewReader(served.Store, getter); err != nil {
		return nil, err
	}
	if d.joined, err = txn.Over(served.Store, getter, etcd); err != nil {
		return nil, err
	}
	return d, nil
}

// Read reads a handle's record as txn.Reader does; nil if there is none.
func (d *Directories) Read(ctx context.Context, name, version string) (*sandbox.WorkspaceDirectory, []txn.Condition, error) {
	obj, unchanged, err := d.reader.Read(recordstore.ByServer(ctx, d.REST), name, version)
	record, _ := obj.(*sandbox.WorkspaceDirectory)
	return record, unchanged, err
}

// Write records what a claim mounts, in the transaction that creates the claim: ctx is the context that txn.Join gives. old is the record as it was
// read, or nil. If it has changed since, Write gives txn.ErrCondition.
func (d *Directories) Write(ctx context.Context, old *sandbox.WorkspaceDirectory, claim *sandbox.SandboxClaim) (err error) {
	ctx, record := recordstore.ByServer(ctx, d.REST), recordOf(old, claim)
	if old != nil {
		err = update(ctx, d.joined, record)
	} else if err = d.checkLimit(ctx, claim); err == nil {
		_, err = d.joined.Create(ctx, record, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	}
	if apierrors.IsAlreadyExists(err) || apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return txn.ErrCondition
	}
	return err
}

func recordOf(old *sandbox.WorkspaceDirectory, claim *sandbox.SandboxClaim) *sandbox.WorkspaceDirectory {
	record := &sandbox.WorkspaceDirectory{
		ObjectMeta: metav1.ObjectMeta{Namespace: claim.Namespace, Name: claim.Name, Labels: claim.Labels},
		Spec:       sandbox.WorkspaceDirectorySpec{AgentRuntimeRef: *claim.Spec.AgentRuntimeRef, SessionID: claim.Spec.SessionID, Handle: claim.Spec.Handle},
		Status:     sandbox.WorkspaceDirectoryStatus{ClaimUID: claim.UID},
	}
	if old != nil {
		record.ObjectMeta, record.Spec.SessionPath = *old.ObjectMeta.DeepCopy(), old.Spec.SessionPath
		record.Status.Previous = &sandbox.PreviousMount{Mount: old.Spec.Mount, DeclaredBy: old.Spec.DeclaredBy}
	}
	record.OwnerReferences = claim.OwnerReferences
	record.Spec.Mount, record.Spec.DeclaredBy = sandbox.SandboxMount{Role: sandbox.MountRoleScratch}, claim.Spec.DeclaredBy
	if len(claim.Spec.Mounts) > 0 {
		record.Spec.Mount = claim.Spec.Mounts[0]
	}
	if record.Spec.Mount.Role == sandbox.MountRoleSession && record.Spec.SessionPath == "" {
		record.Spec.SessionPath, record.Finalizers = mounts.SessionPath(claim.Name), append(record.Finalizers, v1alpha1.FinalizerFiles)
	}
	return record
}

// checkLimit refuses a record in a namespace that has too many. Creates that race may exceed the limit.
func (d *Directories) checkLimit(ctx context.Context, claim *sandbox.SandboxClaim) error {
	all, err := d.List(ctx, &internalversion.ListOptions{ResourceVersion: "0"})
	if err != nil || apimeta.LenList(all) < d.limit {
		return err
	}
	return refusal.New(v1alpha1.StatusReasonMaxDirectories, claim.Name, "namespace %s may have at most %d WorkspaceDirectories: "+
		"delete those of sessions whose files are no longer needed, or raise the server's --max-workspace-directories", claim.Namespace, d.limit)
}

// Revert takes back what Write recorded for a claim whose mount is refused. Otherwise a mistyped id would have the handle ask for it for ever.
func (d *Directories) Revert(ctx context.Context, claim *sandbox.SandboxClaim) error {
	record, _, err := d.Read(ctx, claim.Name, "")
	if record == nil || record.Status.ClaimUID != claim.UID {
		return err
	}
	previous := ptr.Deref(record.Status.Previous, sandbox.PreviousMount{Mount: sandbox.SandboxMount{Role: sandbox.MountRoleScratch}})
	if record.Status.Previous == nil && record.Spec.SessionPath == "" { // a session's directory may be older than its record, if the store was lost
		_, _, err := d.Delete(recordstore.ByServer(ctx, d.REST), record.Name, rest.ValidateAllObjectFunc,
			metav1.NewRVDeletionPrecondition(record.ResourceVersion))
		return err
	}
	record.Spec.Mount, record.Spec.DeclaredBy, record.Status = previous.Mount, previous.DeclaredBy, sandbox.WorkspaceDirectoryStatus{}
	return update(recordstore.ByServer(ctx, d.REST), d.Store, record)
}

func update(ctx context.Context, store *genericregistry.Store, record *sandbox.WorkspaceDirectory) error {
	_, _, err := store.Update(ctx, record.Name, rest.DefaultUpdatedObjectInfo(record), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return err
}
