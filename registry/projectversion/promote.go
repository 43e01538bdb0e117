package projectversion

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/budget"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

const (
	// maxInLine is how many promotions of a namespace may wait, and maxVersions how many ProjectVersions it may have, before no more can be asked for.
	// Those that precede or follow the end of a claim are made all the same.
	maxInLine, maxVersions = 50, 2000

	// auditVersion is the audit annotation that names the ProjectVersion of a request.
	auditVersion = "sandbox.omnia/project-version"
)

// Source is the claim, the version or the project that the URL of a request for a promotion names.
type Source struct {
	UID types.UID
	// Describe gives what a new promotion of it is, or refuses one.
	Describe func() (v1alpha1.ProjectVersionSpec, error)
	// Project is set for a SandboxProject, to which its versions do not refer.
	Project string
}

// SourceFinder reads the source of this name, if the caller may use it. uid must be its UID, unless it is empty.
type SourceFinder func(ctx context.Context, name string, uid types.UID) (Source, error)

// PromoteREST serves a subresource that starts a promotion and waits for its end.
type PromoteREST struct {
	restutil.Subresource[sandbox.SandboxSync]
	versions    *Versions
	subresource string
	find        SourceFinder
}

// Action returns the subresource that promotes such sources.
func (v *Versions) Action(subresource string, find SourceFinder) *PromoteREST {
	return &PromoteREST{versions: v, subresource: subresource, find: find}
}

var _ rest.NamedCreater = &PromoteREST{}

func (r *PromoteREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	body, err := checkBody(ctx, r.subresource, name, obj, admit)
	if err != nil {
		return nil, err
	}
	source, err := r.find(ctx, name, body.Spec.UID)
	if err != nil {
		return nil, err
	}
	var version *sandbox.ProjectVersion
	if body.Spec.Version == "" {
		version, err = r.versions.start(ctx, source, &body.Spec, options)
	} else {
		version, err = r.versions.startedFrom(ctx, source, body.Spec.Version)
	}
	if err != nil {
		return nil, err
	}
	audit.AddAuditAnnotation(ctx, auditVersion, version.Name)
	if seconds := min(ptr.Deref(body.Spec.WaitSeconds, v1alpha1.MaxWaitSeconds), v1alpha1.MaxWaitSeconds); seconds > 0 && !dryrun.IsDryRun(options.DryRun) {
		ended := func(v *sandbox.ProjectVersion) bool { return v.Status.EndedAt != nil }
		version = recordstore.Await(ctx, r.versions.REST, r.versions.waits, version, time.Duration(seconds)*time.Second,
			ended)
	}
	body.ManagedFields, body.Status = nil, sandbox.SandboxSyncStatus{Version: version.Name, ProjectVersionStatus: version.Status}
	if version.Status.EndedAt == nil {
		body.Status.RetryAfterSeconds = 1
	}
	return body, nil
}

// checkBody validates the body, and then sends it through admission.
func checkBody(ctx context.Context, subresource, name string, obj runtime.Object,
	admit rest.ValidateObjectFunc) (*sandbox.SandboxSync, error) {
	body := obj.(*sandbox.SandboxSync)
	if err := refusal.OtherName("SandboxSync", body.Name, name); err != nil {
		return nil, err
	}
	if access.CallerOf(ctx).Grant != nil {
		return nil, apierrors.NewForbidden(sandbox.Resource(kind.Plural), "",
			errors.New("a sandbox's token does not give access to proposals: use your own token or key"))
	}
	if subresource == "review" {
		body.Spec.Preview = true
	}
	if errs := validation.ValidateSandboxSyncFor(subresource, body); len(errs) > 0 {
		return nil, apierrors.NewInvalid(sandbox.Kind("SandboxSync"), name, errs)
	}
	if admit == nil {
		return body, nil
	}
	return body, admit(ctx, body.DeepCopyObject())
}

// start creates the project's next version. If another takes its number first, it takes the next.
func (v *Versions) start(ctx context.Context, source Source, how *sandbox.SandboxSyncSpec, options *metav1.CreateOptions) (*sandbox.ProjectVersion, error) {
	spec, err := source.Describe()
	if err != nil {
		return nil, err
	}
	spec.PromotionOptions = v1alpha1.PromotionOptions{
		Preview: spec.Preview || how.Preview, Expect: how.Expect, Exclude: spec.Exclude,
		Conflicts: cmp.Or(v1alpha1.ConflictPolicy(how.Conflicts), v1alpha1.ConflictsRefuse),
		Paths:     how.Paths, Reason: how.Reason, IncludeDeclined: how.IncludeDeclined,
	}
	if len(how.Exclude) > 0 {
		spec.Exclude = how.Exclude
	}
	spec.Diff = how.Diff
	spec.Patch = how.Patch
	if spec.Approved, err = v.checkApprover(ctx, &spec); err != nil {
		return nil, err
	}
	if caller, ok := request.UserFrom(ctx); ok {
		spec.Caller = caller.GetName()
	}
	for ctx = recordstore.ByServer(ctx, v.REST); ; {
		existing, err := v.listWithinLimit(ctx, &spec)
		if err != nil {
			return nil, err
		}
		next := workspacerules.NextVersion(request.NamespaceValue(ctx), spec, existing, v.waits.Clock.Now())
		hub := restutil.Convert(next, v1alpha1.Convert_v1alpha1_ProjectVersion_To_sandbox_ProjectVersion)
		created, err := v.Create(ctx, hub, rest.ValidateAllObjectFunc, options)
		if err == nil {
			return created.(*sandbox.ProjectVersion), nil
		}
		if taken := func(other v1alpha1.ProjectVersion) bool { return other.Name == hub.Name }; !apierrors.IsAlreadyExists(err) || slices.ContainsFunc(existing, taken) {
			return nil, err
		}
	}
}

// All lists the versions of the namespace of ctx.
func (v *Versions) All(ctx context.Context) ([]v1alpha1.ProjectVersion, error) {
	obj, err := v.List(recordstore.ByServer(ctx, v.REST), &internalversion.ListOptions{})
	if err != nil {
		return nil, err
	}
	all := restutil.Convert(obj.(*sandbox.ProjectVersionList),
		v1alpha1.Convert_sandbox_ProjectVersionList_To_v1alpha1_ProjectVersionList)
	return all.Items, nil
}

// listWithinLimit lists the namespace's versions, unless it may have no further one like this. Proposals have a limit of
// their own. Their reviews and decisions are counted apart, so that no agent can crowd them out.
func (v *Versions) listWithinLimit(ctx context.Context,
	next *v1alpha1.ProjectVersionSpec) ([]v1alpha1.ProjectVersion, error) {
	all, err := v.All(ctx)
	if err != nil {
		return nil, err
	}
	var counted, inLine, size int
	for i := range all {
		version := &all[i]
		if version.Status.Proposal != nil || workspacerules.IsOfProposal(&version.Spec) != workspacerules.IsOfProposal(next) {
			continue
		}
		counted++
		size += budget.Size(version)
		if !version.Status.Phase.Ended() && version.Spec.Cause != v1alpha1.CauseFinal {
			inLine++
		}
	}
	if inLine >= maxInLine || counted >= maxVersions {
		return nil, refuse(v1alpha1.StatusReasonMaxPromotions, "", "the namespace has %d ProjectVersions (at most %d), of which %d are waiting (at most %d): "+
			"try again later; kubectl get pver says what they wait for, and which can be deleted",
			counted, maxVersions, inLine, maxInLine)
	}
	if size >= budget.PerKind {
		return nil, refuse(v1alpha1.StatusReasonMaxPromotions, "", "the ProjectVersions of a namespace may take %d MiB: "+
			"delete those that list many paths with kubectl delete pver", budget.PerKind>>20)
	}
	return all, nil
}

// startedFrom reads a version that an earlier call has started. One of another source does not exist for the caller, who may have no right to read it.
func (v *Versions) startedFrom(ctx context.Context, source Source, name string) (*sandbox.ProjectVersion, error) {
	version, err := v.get(ctx, name)
	if err != nil {
		return nil, err
	}
	transfers := version.Spec.Project == source.Project &&
		workspacerules.IsTransfer(v1alpha1.PromotionCause(version.Spec.Cause))
	if !transfers && claimOf(version).UID != source.UID &&
		ptr.Deref(version.Spec.Of, sandbox.VersionReference{}).UID != source.UID {
		return nil, apierrors.NewNotFound(v.DefaultQualifiedResource, name)
	}
	return version, nil
}

// refuse makes a refusal about a ProjectVersion.
func refuse(reason metav1.StatusReason, name, format string, args ...any) error {
	err := refusal.New(reason, name, format, args...)
	err.ErrStatus.Details.Kind = kind.Plural
	return err
}
