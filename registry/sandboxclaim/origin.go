package sandboxclaim

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// Origin marks a claim that acquire or enrol creates. It is a context value that only Store.Create sets: a
// user name could be impersonated, and everybody can write an annotation.
type Origin struct {
	Wait       *sandbox.WaitLease
	Replaces   types.UID
	Sandbox    *v1alpha1.Sandbox    // a free one that the claim is bound to from the start; nil if it must wait
	Disruption *v1alpha1.Disruption // the end of an earlier claim of its name; nil if none is known
	Warnings   []*metav1.Condition  // nil for each that does not apply
	Lifetime   lifecycle.Lifetime
	Variables  *sandbox.SealedVariables
	Hosts      *sandbox.HostsStatus
}

type originKey struct{}

func withOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

func originOf(ctx context.Context) (Origin, bool) {
	o, ok := ctx.Value(originKey{}).(Origin)
	return o, ok
}

// provenance is the condition that says that acquire wrote a claim. It is set when the claim is created, and never later.
func provenance(generation int64, now metav1.Time) metav1.Condition {
	return metav1.Condition{
		Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, ObservedGeneration: generation,
		LastTransitionTime: now, Reason: v1alpha1.ReasonWrittenByOperator, Message: "the server wrote this claim",
	}
}

// byHand decides about the claims that acquire does not write.
type byHand struct {
	callers *callers.Checker
	backlog *Backlog
}

// beginCreate refuses fields that only acquire may write. Whoever creates a claim must be allowed to act for its AgentRuntime, as for an acquire, because
// the runtime's agents are given the sandbox. The store calls it for every create, whichever verb the request has.
func (b byHand) beginCreate(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	done := func(context.Context, bool) {}
	if _, ok := originOf(ctx); ok {
		return done, nil
	}
	claim := obj.(*sandbox.SandboxClaim)
	if name := acquireOnly(&claim.Spec); name != "" {
		return nil, apierrors.NewForbidden(sandbox.Resource("sandboxclaims"), claim.Name,
			fmt.Errorf("%s can be set only by the server: drop it, or acquire the sandbox through sandboxclaims/-/acquire", name))
	}
	name := callers.RuntimeOf(claim)
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return done, nil // the claim is refused as invalid
	}
	owner, err := b.callers.AuthorizeEvenIfGone(ctx, request.NamespaceValue(ctx), name)
	if err != nil {
		return nil, err
	}
	if err := b.backlog.AdmitSuspension(request.NamespaceValue(ctx), name); err != nil { // its class may suspend it
		return nil, err
	}
	return done, b.backlog.Admit(request.NamespaceValue(ctx), name, owner)
}

// acquireOnly names the first field of spec that is set and that only acquire may write; empty if there is none.
func acquireOnly(spec *sandbox.SandboxClaimSpec) string {
	switch {
	case slices.ContainsFunc(spec.Mounts, NotScratch):
		return "spec.mounts"
	case spec.Mount != nil && NotScratch(*spec.Mount):
		return "spec.mount"
	case spec.TargetPath != "":
		return "spec.targetPath"
	case len(spec.Connections) > 0:
		return "spec.connections"
	case spec.DeclaredBy != "":
		return "spec.declaredBy"
	case spec.MaxInstances != nil:
		return "spec.maxInstances"
	case spec.PublicPreviews:
		return "spec.publicPreviews"
	case spec.RequireNoEgress:
		return "spec.requireNoEgress"
	case spec.Settings != nil:
		return "spec.settings"
	case spec.SnapshotRef != nil:
		return "spec.snapshotRef"
	case spec.Enrolment != nil:
		return "spec.enrolment"
	}
	return ""
}

// NotScratch reports whether a mount has any role other than scratch.
func NotScratch(m sandbox.SandboxMount) bool {
	return m.Role != "" && m.Role != sandbox.MountRoleScratch
}
