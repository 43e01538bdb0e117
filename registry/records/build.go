package records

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
	"github.com/altairalabs/omnia-sandboxes/internal/budget"
	"github.com/altairalabs/omnia-sandboxes/registry/printing"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// logReserve is what an unfinished build counts for the log that it will get.
const logReserve = 16 << 10

var buildKind = kind[*sandbox.SandboxBuild]{
	plural: "sandboxbuilds", singular: "sandboxbuild", shortName: "sbbuild",
	newObject: func() *sandbox.SandboxBuild { return &sandbox.SandboxBuild{} },
	newList:   func() runtime.Object { return &sandbox.SandboxBuildList{} },
	parts: func(b *sandbox.SandboxBuild) (*metav1.ObjectMeta, any, any) {
		return &b.ObjectMeta, &b.Spec, &b.Status
	},
	validateUpdate: validation.ValidateSandboxBuildUpdate,
	instead:        "start one with kubectl sandbox build, or through sandboxbuilds/{id}/start",
	selectable: func(b *sandbox.SandboxBuild) fields.Set {
		return fields.Set{"spec.agentRuntimeRef.name": b.Spec.AgentRuntimeRef.Name, "status.phase": string(b.Status.Phase)}
	},
	columns: []metav1.TableColumnDefinition{
		printing.NameColumn,
		{Name: "Template", Type: "string", Description: "The names of its template."},
		{Name: "Runtime", Type: "string", Description: "The AgentRuntime that it belongs to."},
		{Name: "Phase", Type: "string", Description: "Pending, Running, Ready or Failed."},
		{Name: "Reason", Type: "string", Description: "What it is doing, how it got its template, or why it failed."},
		printing.AgeColumn,
		{Name: "Snapshot", Type: "string", Priority: 1, Description: "The ID of its template."},
		{Name: "Message", Type: "string", Priority: 1, Description: "The reason in full."},
	},
	cells: func(b *sandbox.SandboxBuild, age string) []any {
		return []any{
			b.Name, strings.Join(b.Spec.Names, ","), b.Spec.AgentRuntimeRef.Name,
			printing.Phase(string(b.Status.Phase), b.DeletionTimestamp), b.Status.Reason, age,
			b.Status.SnapshotID, b.Status.Message,
		}
	},
}

// Builds serves SandboxBuilds. Its own methods are for the actions, and work in the namespace of their context.
type Builds struct {
	*REST
	// maxCount is how many builds a namespace may have.
	maxCount int
}

// NewBuilds builds the storage.
func NewBuilds(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, maxCount int) (*Builds, error) {
	served, err := newREST(scheme, getter, buildKind)
	return &Builds{REST: served, maxCount: maxCount}, err
}

// Find reads a build from etcd; nil if there is none.
func (b *Builds) Find(ctx context.Context, id string) (*v1alpha1.SandboxBuild, error) {
	found, err := b.Get(b.own(ctx), id, &metav1.GetOptions{})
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
	list, err := b.List(b.own(ctx), &internalversion.ListOptions{ResourceVersion: txn.FromStore})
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
	_, err := b.Create(b.own(ctx), internalBuild(build), rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	return err
}

// Replace updates a build within the namespace's limits, unless it has changed since it was read.
func (b *Builds) Replace(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	if err := b.evictFor(ctx, build); err != nil {
		return err
	}
	return b.replace(ctx, build, internalBuild(build))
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

// Both versions have the same fields, so neither conversion can fail.

func versionedBuild(in *sandbox.SandboxBuild) *v1alpha1.SandboxBuild {
	out := &v1alpha1.SandboxBuild{}
	_ = v1alpha1.Convert_sandbox_SandboxBuild_To_v1alpha1_SandboxBuild(in, out, nil)
	return out
}

func internalBuild(in *v1alpha1.SandboxBuild) *sandbox.SandboxBuild {
	out := &sandbox.SandboxBuild{}
	_ = v1alpha1.Convert_v1alpha1_SandboxBuild_To_sandbox_SandboxBuild(in, out, nil)
	return out
}
