// Package sandboxsnapshot is the registry of SandboxSnapshots, with the subresources that take, search and remove them.
// pkg/controller/internal/snapshots has their archives written and deleted.
package sandboxsnapshot

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var kind = recordstore.Kind[*sandbox.SandboxSnapshot]{
	Kind: restutil.Kind{
		Plural: "sandboxsnapshots", Singular: "sandboxsnapshot",
		Empty: &sandbox.SandboxSnapshot{}, EmptyList: &sandbox.SandboxSnapshotList{},
	},
	ShortName: "sbsnap",
	Parts: func(s *sandbox.SandboxSnapshot) (*metav1.ObjectMeta, any, any) {
		return &s.ObjectMeta, &s.Spec, &s.Status
	},
	ValidateUpdate: validation.ValidateSandboxSnapshotUpdate,
	Instead:        "take one with kubectl sandbox snapshot, or through sandboxclaims/{name}/snapshot",
	Selectable: func(s *sandbox.SandboxSnapshot) fields.Set {
		return fields.Set{
			"spec.agentRuntimeRef.name": s.Spec.AgentRuntimeRef.Name, "spec.name": s.Spec.Name,
			"status.phase": string(s.Status.Phase),
		}
	},
	Columns: []metav1.TableColumnDefinition{
		restutil.NameColumn,
		{Name: "Known-As", Type: "string", Description: "The name that the caller gave it."},
		{Name: "Runtime", Type: "string", Description: "The AgentRuntime that it belongs to."},
		{Name: "Origin", Type: "string", Description: "The session of the sandbox that it was taken from."},
		{Name: "Phase", Type: "string", Description: "Pending, Running, Ready or Failed."},
		{Name: "Size", Type: "string", Description: "The size of its compressed archive."},
		restutil.AgeColumn,
		{Name: "Expires", Type: "string", Priority: 1, Description: "When it is deleted, unless it is used."},
		{Name: "Image", Type: "string", Priority: 1, Description: "The image that it fits."},
		{Name: "Message", Type: "string", Priority: 1, Description: "What it waits for or lacks, or why it failed."},
	},
	Cells: func(s *sandbox.SandboxSnapshot, age string) []any {
		expires := "<never>"
		if at := s.Status.ExpiresAt; at != nil {
			expires = at.UTC().Format(time.RFC3339)
		}
		knownAs := s.Spec.Name
		if s.Spec.Suspension {
			knownAs = "<suspension>"
		}
		if s.Spec.Files != "" {
			knownAs = "<upload>"
		}
		if s.Spec.Template != nil && s.Spec.Template.Evictable {
			knownAs = "<cache>"
		}
		return []any{
			s.Name, knownAs, s.Spec.AgentRuntimeRef.Name, s.Spec.Origin.SessionID,
			restutil.PrintPhase(string(s.Status.Phase), s.DeletionTimestamp), units.FormatSize(s.Status.Bytes), age,
			expires, s.Spec.Settings.Image, s.Status.Message,
		}
	},
}

// Snapshots serves SandboxSnapshots. Its own methods are for the actions, and work in the namespace of their context.
type Snapshots struct {
	*recordstore.REST
	waits  recordstore.Waits
	reader *txn.Reader
	// maxCount is how many snapshots a namespace may have.
	maxCount int
}

// New builds the storage.
func New(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, clock clock.Clock,
	maxCount int) (*Snapshots, error) {
	served, err := recordstore.NewREST(scheme, getter, kind)
	if err != nil {
		return nil, err
	}
	reader, err := txn.NewReader(served.Store, getter)
	return &Snapshots{REST: served, waits: recordstore.NewWaits(clock), reader: reader, maxCount: maxCount}, err
}

// Find reads a snapshot by its ID, as txn.Reader does; nil if there is none.
func (s *Snapshots) Find(ctx context.Context, id, version string) (*v1alpha1.SandboxSnapshot, []txn.Condition, error) {
	found, unchanged, err := s.reader.Read(recordstore.ByServer(ctx, s.REST), id, version)
	stored, exists := found.(*sandbox.SandboxSnapshot)
	if !exists {
		return nil, unchanged, err
	}
	return versionedSnapshot(stored), unchanged, nil
}

// All returns the snapshots of the namespace, as etcd has them now.
func (s *Snapshots) All(ctx context.Context) ([]*v1alpha1.SandboxSnapshot, error) {
	all, err := s.list(ctx, txn.FromStore)
	var out []*v1alpha1.SandboxSnapshot
	for i := range all {
		out = append(out, versionedSnapshot(&all[i]))
	}
	return out, err
}

// OfRuntime returns those of All that belong to the AgentRuntime with this UID.
func (s *Snapshots) OfRuntime(ctx context.Context, uid types.UID) ([]*v1alpha1.SandboxSnapshot, error) {
	all, err := s.All(ctx)
	return slices.DeleteFunc(all, func(s *v1alpha1.SandboxSnapshot) bool { return s.Spec.AgentRuntimeUID != uid }), err
}

// Bytes returns the size of all archives of the namespace, including what its running uploads have reserved.
func (s *Snapshots) Bytes(ctx context.Context) (total int64, _ error) {
	all, err := s.list(ctx, txn.FromStore)
	for i := range all {
		total += all[i].Status.Bytes
	}
	return total, err
}

func (s *Snapshots) list(ctx context.Context, version string) ([]sandbox.SandboxSnapshot, error) {
	list, err := s.List(recordstore.ByServer(ctx, s.REST), &internalversion.ListOptions{ResourceVersion: version})
	if err != nil {
		return nil, fmt.Errorf("listing the namespace's snapshots: %w", err)
	}
	return list.(*sandbox.SandboxSnapshotList).Items, nil
}

// Add creates a snapshot unless it exists, or its namespace has too many, and fills in its metadata. Creates that race
// may exceed the limit. The snapshots of suspensions do not count: the limits on claims already bound them.
func (s *Snapshots) Add(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot, options *metav1.CreateOptions) error {
	existing, err := s.list(ctx, txn.FromStore)
	if err != nil {
		return err
	}
	existing = slices.DeleteFunc(existing, func(other sandbox.SandboxSnapshot) bool { return other.Spec.Suspension })
	if len(existing) >= s.maxCount {
		return refusal.New(v1alpha1.StatusReasonMaxSnapshots, snapshot.Spec.Origin.ClaimName,
			"a namespace may have %d snapshots (the server's --snapshot-namespace-count): delete some, and end the "+
				"sandboxes that started from them", s.maxCount)
	}
	created, err := s.Create(recordstore.ByServer(ctx, s.REST), internalSnapshot(snapshot), rest.ValidateAllObjectFunc,
		options)
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	if err == nil {
		snapshot.ObjectMeta = created.(*sandbox.SandboxSnapshot).ObjectMeta
	}
	return err
}

// Replace updates a snapshot, unless it has changed since it was read.
func (s *Snapshots) Replace(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) error {
	return recordstore.Replace(ctx, s.REST, snapshot, internalSnapshot(snapshot))
}

// Await returns a snapshot when it has ended or is being deleted, or as it was last seen if the call may wait no longer.
func (s *Snapshots) Await(ctx context.Context, id string, longest time.Duration) (*v1alpha1.SandboxSnapshot, error) {
	found, err := s.Get(recordstore.ByServer(ctx, s.REST), id, &metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	over := func(s *sandbox.SandboxSnapshot) bool {
		return v1alpha1.SnapshotPhase(s.Status.Phase).Ended() || s.DeletionTimestamp != nil
	}
	return versionedSnapshot(recordstore.Await(ctx, s.REST, s.waits, found.(*sandbox.SandboxSnapshot), longest,
		over)), nil
}

func internalSnapshot(in *v1alpha1.SandboxSnapshot) *sandbox.SandboxSnapshot {
	return restutil.Convert(in, v1alpha1.Convert_v1alpha1_SandboxSnapshot_To_sandbox_SandboxSnapshot)
}

func versionedSnapshot(in *sandbox.SandboxSnapshot) *v1alpha1.SandboxSnapshot {
	return restutil.Convert(in, v1alpha1.Convert_sandbox_SandboxSnapshot_To_v1alpha1_SandboxSnapshot)
}

// Close ends every wait, so that its caller asks another replica. It is called once.
func (s Snapshots) Close() { s.waits.Close() }
