package sandboxbuild

import (
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/utils/keymutex"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/buildrules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/budget"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxbuild/internal/dockerfile"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// maxParsing is how many Dockerfiles a replica converts at once.
const maxParsing = 16

// StartREST serves sandboxbuilds/{id}/start.
type StartREST struct {
	restutil.Subresource[sandbox.BuildStart]
	actions
	pace *budget.Pace
	// parsing lets a namespace convert one Dockerfile at a time, because that can take tens of megabytes.
	parsing keymutex.KeyMutex
}

func NewStartREST(shared sandboxclaim.Shared, store *Builds) *StartREST {
	return &StartREST{
		actions: newActions(shared, store), pace: budget.NewPace(shared.Claims.Clock), parsing: keymutex.NewHashed(maxParsing),
	}
}

var _ rest.NamedCreater = &StartREST{}

func (r *StartREST) Create(ctx context.Context, id string, obj runtime.Object, admit rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.BuildStart)
	if err := callers.CheckBody(ctx, id, body, validation.ValidateBuildStart(id, body), admit); err != nil {
		return nil, err
	}
	owner, err := r.authorizeBuilds(ctx, body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	asked := restutil.Convert(&body.Spec, v1alpha1.Convert_sandbox_BuildStartSpec_To_v1alpha1_BuildStartSpec)
	dryRun := dryrun.IsDryRun(options.DryRun)
	recipe, parsed, errs := r.recipeOf(ctx, asked, dryRun)
	if len(errs) > 0 {
		return nil, apierrors.NewInvalid(sandbox.Kind("BuildStart"), id, errs)
	}
	asked.Recipe = recipe
	build := r.newBuild(id, owner, asked)
	if !dryRun {
		if build, err = r.start(ctx, build); err != nil {
			return nil, err
		}
	}
	info := build.Info()
	info.Dockerfile = parsed
	body.ManagedFields = nil
	body.Status = restutil.Convert(&info, v1alpha1.Convert_v1alpha1_BuildInfo_To_sandbox_BuildInfo)
	return body, nil
}

// recipeOf returns the valid recipe of a request; nil if it has none.
func (r *StartREST) recipeOf(ctx context.Context, asked *v1alpha1.BuildStartSpec,
	dryRun bool) (*v1alpha1.BuildRecipe, *v1alpha1.DockerfileInfo, field.ErrorList) {
	if asked.Dockerfile == nil {
		if asked.Recipe == nil {
			return nil, nil, nil
		}
		return asked.Recipe, nil, validation.ValidateBuildRecipe(asked.Recipe, field.NewPath("spec", "recipe"))
	}
	at, file := field.NewPath("spec", "dockerfile"), *asked.Dockerfile
	r.parsing.LockKey(request.NamespaceValue(ctx))
	defer func() { _ = r.parsing.UnlockKey(request.NamespaceValue(ctx)) }() // it never fails
	if err := ctx.Err(); err != nil {                                       // or abandoned requests would pile up
		return nil, nil, field.ErrorList{field.InternalError(at, err)}
	}
	if dryRun && file.Files == "" {
		file.Files = strings.Repeat("0", 64) // they are not uploaded yet
	}
	recipe, parsed, err := dockerfile.Convert(file)
	switch {
	case err != nil:
		return nil, nil, field.ErrorList{field.Invalid(at.Child("text"), field.OmitValueType{}, err.Error())}
	case file.Files == "" && len(parsed.Sources) > 0:
		return nil, nil, field.ErrorList{field.Required(at.Child("files"), "upload the files that the Dockerfile copies")}
	}
	given := ptr.Deref(asked.Recipe, v1alpha1.BuildRecipe{})
	recipe.Sandbox = given.Sandbox
	recipe.SkipCache = given.SkipCache
	return &recipe, &parsed, validation.ValidateBuildRecipe(&recipe, at)
}

func (r *StartREST) newBuild(id string, owner *omniav1alpha1.AgentRuntime,
	asked *v1alpha1.BuildStartSpec) *v1alpha1.SandboxBuild {
	build := &v1alpha1.SandboxBuild{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: owner.Namespace, Name: id, OwnerReferences: callers.OwnedBy(owner),
			Labels: map[string]string{v1alpha1.LabelAgentRuntime: owner.Name},
		},
		Spec: v1alpha1.SandboxBuildSpec{
			AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: owner.Name}, AgentRuntimeUID: owner.UID,
			Names: asked.Names, Keep: asked.Keep, Settings: asked.Settings, Recipe: asked.Recipe,
			Evictable: asked.Evictable,
		},
		Status: v1alpha1.SandboxBuildStatus{Phase: v1alpha1.SnapshotPending},
	}
	if asked.Recipe == nil {
		build.Status.Reason = v1alpha1.ReasonWaitingForRecipe
		build.Status.ExpiresAt = &metav1.Time{Time: r.claims.Clock.Now().Add(buildrules.BuildRetention)}
	}
	return build
}

// start creates a build, or gives its recipe to the one that an earlier request has created.
func (r *StartREST) start(ctx context.Context, wanted *v1alpha1.SandboxBuild) (*v1alpha1.SandboxBuild, error) {
	if err := r.pace.Take(wanted.Namespace, budget.Size(wanted)); err != nil {
		return nil, err
	}
	existing, err := r.builds.Find(ctx, wanted.Name)
	switch {
	case err != nil:
		return nil, err
	case existing == nil:
		return wanted, r.builds.Add(ctx, wanted)
	case existing.Spec.AgentRuntimeUID != wanted.Spec.AgentRuntimeUID:
	case wanted.Spec.Recipe == nil || equality.Semantic.DeepEqual(existing.Spec.Recipe, wanted.Spec.Recipe):
		return existing, nil
	case existing.Spec.Recipe == nil:
		existing.Spec.Recipe = wanted.Spec.Recipe
		existing.Status = wanted.Status
		return existing, r.builds.Replace(ctx, existing)
	}
	return nil, refusal.New(v1alpha1.StatusReasonDeclarationMismatch, "",
		"another build has the ID %s: choose a new UUID", wanted.Name)
}
