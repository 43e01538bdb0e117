// Package sandboxbuild is the registry of SandboxBuilds, with the subresources that start one, report its progress and
// receive its files. pkg/controller/internal/builds runs them.
package sandboxbuild

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/budget"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// logReserve is what an unfinished build counts for the log that it will get.
const logReserve = 16 << 10

var kind = recordstore.Kind[*sandbox.SandboxBuild]{
	Kind: restutil.Kind{
		Plural: "sandboxbuilds", Singular: "sandboxbuild",
		Empty: &sandbox.SandboxBuild{}, EmptyList: &sandbox.SandboxBuildList{},
	},
	ShortName: "sbbuild",
	Parts: func(b *sandbox.SandboxBuild) (*metav1.ObjectMeta, any, any) {
		return &b.ObjectMeta, &b.Spec, &b.Status
	},
	ValidateUpdate: validation.ValidateSandboxBuildUpdate,
	Instead:        "start one with kubectl sandbox build, or through sandboxbuilds/{id}/start",
	Selectable: func(b *sandbox.SandboxBuild) fields.Set {
		return fields.Set{"spec.agentRuntimeRef.name": b.Spec.AgentRuntimeRef.Name, "status.phase": string(b.Status.Phase)}
	},
	Columns: []metav1.TableColumnDefinition{
		restutil.NameColumn,
		{Name: "Template", Type: "string", Description: "The names of its template."},
		{Name: "Runtime", Type: "string", Description: "The AgentRuntime that it belongs to."},
		{Name: "Phase", Type: "string", Description: "Pending, Running, Ready or Failed."},
		{Name: "Reason", Type: "string", Description: "What it is doing, how it got its template, or why it failed."},
		restutil.AgeColumn,
		{Name: "Snapshot", Type: "string", Priority: 1, Description: "The ID of its template."},
		{Name: "Message", Type: "string", Priority: 1, Description: "The reason in full."},
	},
	Cells: func(b *sandbox.SandboxBuild, age string) []any {
		return []any{
			b.Name, strings.Join(b.Spec.Names, ","), b.Spec.AgentRuntimeRef.Name,
			restutil.PrintPhase(string(b.Status.Phase), b.DeletionTimestamp), b.Status.Reason, age,
			b.Status.SnapshotID, b.Status.Message,
		}
	},
}

// Builds serves SandboxBuilds. Its own methods are for the actions, and work in the namespace of their context.
type Builds struct {
	*recordstore.REST
	// maxCount is how many builds a namespace may have.
	maxCount int
}

// New builds the storage.
func New(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, maxCount int) (*Builds, error) {
	served, err := recordstore.NewREST(scheme, getter, kind)
	return &Builds{REST: served, maxCount: maxCount}, err
}

// Find reads a build from etcd; nil if there is none.
func (b *Builds) Find(ctx context.Context, id string) (*v1alpha1.SandboxBuild, error) {
	found, err := b.Get(recordstore.ByServer(ctx, b.REST), id, &metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return versionedBuild(found.(*sandbox.SandboxBuild)), nil
}

// All returns the builds of the namespace, as etcd has them now.
func (b *Builds) All(ctx context.Context) ([]*v1alpha1.SandboxBuild, error) {
	list, err := b.List(recordstore.ByServer(ctx, b.REST), &internalversion.ListOptions{ResourceVersion: txn.FromStore})
	if err != nil {
		return nil, fmt.Errorf("listing the namespace's builds: %w", err)
	}
	var all []*v1alpha1.SandboxBuild
	for _, build := range list.(*sandbox.SandboxBuildList).Items {
		all = append(all, versionedBuild(&build))
	}
	return all, nil
}

// Add creates a build, within the namespace's limits.
func (b *Builds) Add(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	if err := b.evictFor(ctx, build); err != nil {
		return err
	}
	_, err := b.Create(recordstore.ByServer(ctx, b.REST), internalBuild(build), rest.ValidateAllObjectFunc,
		&metav1.CreateOptions{})
	return err
}

// Replace updates a build within the namespace's limits, unless it has changed since it was read.
func (b *Builds) Replace(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	if err := b.evictFor(ctx, build); err != nil {
		return err
	}
	return recordstore.Replace(ctx, b.REST, build, internalBuild(build))
}

// evictFor deletes the builds that ended first until this one fits, so that only unfinished ones can fill a namespace.
// Writes that race may exceed the limits.
func (b *Builds) evictFor(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	all, err := b.All(ctx)
	if err != nil {
		return err
	}
	count, size := 1, budget.Size(build)+logReserve
	var ended []*v1alpha1.SandboxBuild
	for _, other := range all {
		if other.Status.Phase.Ended() {
			ended = append(ended, other)
		} else if other.Name != build.Name {
			count++
			size += budget.Size(other) + logReserve
		}
	}
	if count > b.maxCount || size > budget.PerKind {
		return refusal.New(v1alpha1.StatusReasonMaxSnapshots, "", "a namespace may have %d unfinished builds (the "+
			"server's --snapshot-namespace-count), of %d MiB in total: wait for some, or delete them",
			b.maxCount, budget.PerKind>>20)
	}
	slices.SortFunc(ended, lastEndedFirst)
	for _, other := range ended {
		count++
		size += budget.Size(other)
		if count <= b.maxCount && size <= budget.PerKind {
			continue
		}
		if err := b.Remove(ctx, other, nil); err != nil {
			return err
		}
	}
	return nil
}

func lastEndedFirst(a, b *v1alpha1.SandboxBuild) int {
	return ptr.Deref(b.Status.ExpiresAt, metav1.Time{}).Compare(ptr.Deref(a.Status.ExpiresAt, metav1.Time{}).Time)
}

func versionedBuild(in *sandbox.SandboxBuild) *v1alpha1.SandboxBuild {
	return restutil.Convert(in, v1alpha1.Convert_sandbox_SandboxBuild_To_v1alpha1_SandboxBuild)
}

func internalBuild(in *v1alpha1.SandboxBuild) *sandbox.SandboxBuild {
	return restutil.Convert(in, v1alpha1.Convert_v1alpha1_SandboxBuild_To_sandbox_SandboxBuild)
}
