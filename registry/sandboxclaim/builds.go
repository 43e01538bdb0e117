package sandboxclaim

import (
	"context"
	"slices"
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
	"github.com/altairalabs/omnia-sandboxes/internal/budget"
	"github.com/altairalabs/omnia-sandboxes/pkg/dockerfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/portproxy"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// maxLogReads is how many logs a replica reads from pods at once. Further callers get their lines with the next call.
const maxLogReads = 32

// maxParsing is how many Dockerfiles a replica converts at once.
const maxParsing = 16

// BuildStartREST serves sandboxbuilds/{id}/start.
type BuildStartREST struct {
	snapshotActions
	pace *budget.Pace
	// parsing lets a namespace convert one Dockerfile at a time, because that can take tens of megabytes.
	parsing keymutex.KeyMutex
}

// BuildProgressREST serves sandboxbuilds/{id}/progress.
type BuildProgressREST struct {
	snapshotActions
	pods    PodFinder
	reading *fairshare.Limit[string] // by namespace
}

var _, _ rest.NamedCreater = &BuildStartREST{}, &BuildProgressREST{}

func (*BuildStartREST) New() runtime.Object    { return &sandbox.BuildStart{} }
func (*BuildProgressREST) New() runtime.Object { return &sandbox.BuildProgress{} }

func (r *BuildStartREST) Create(ctx context.Context, id string, obj runtime.Object, admit rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.BuildStart)
	if !ok {
		return nil, apierrors.NewBadRequest("send a BuildStart")
	}
	if err := checkBody(ctx, "BuildStart", id, body, validation.ValidateBuildStart(id, body), admit); err != nil {
		return nil, err
	}
	owner, err := r.authorizeBuilds(ctx, body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	asked := convert(&body.Spec, v1alpha1.Convert_sandbox_BuildStartSpec_To_v1alpha1_BuildStartSpec)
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
	body.Status = convert(&info, v1alpha1.Convert_v1alpha1_BuildInfo_To_sandbox_BuildInfo)
	return body, nil
}

// authorizeBuilds returns a runtime for which the caller may act, if one of its classes has snapshots. Otherwise an agent
// could fill the store with uploads although nobody has given it snapshots.
func (a snapshotActions) authorizeBuilds(ctx context.Context, name string) (*omniav1alpha1.AgentRuntime, error) {
	owner, err := a.callers.authorize(ctx, request.NamespaceValue(ctx), name)
	if err == nil {
		err = checkEnabled(owner)
	}
	if err != nil {
		return nil, err
	}
	registry, err := toolRegistryOf(ctx, a.callers.neighbours, owner)
	if err != nil {
		return nil, err
	}
	for _, declared := range registry.Spec.Sandboxes {
		if len(validation.ValidateDeclaredClass(classOf(declared))) > 0 {
			continue
		}
		class, _, err := a.classes(ctx, owner.Namespace, lifecycle.ClassOf(declared), txn.FromStore)
		if err != nil || class != nil && class.Snapshots {
			return owner, err
		}
	}
	return nil, refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, "", "no class of AgentRuntime %s/%s has snapshots, "+
		"which a build needs: set snapshots to true, as kubectl sandbox init --snapshots does", owner.Namespace, owner.Name)
}

// recipeOf returns the valid recipe of a request; nil if it has none.
func (r *BuildStartREST) recipeOf(ctx context.Context, asked *v1alpha1.BuildStartSpec,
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

func (r *BuildStartREST) newBuild(id string, owner *omniav1alpha1.AgentRuntime,
	asked *v1alpha1.BuildStartSpec) *v1alpha1.SandboxBuild {
	build := &v1alpha1.SandboxBuild{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: owner.Namespace, Name: id, OwnerReferences: ownedBy(owner),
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
		build.Status.ExpiresAt = &metav1.Time{Time: r.claims.clock.Now().Add(lifecycle.BuildRetention)}
	}
	return build
}

// start creates a build, or gives its recipe to the one that an earlier request has created.
func (r *BuildStartREST) start(ctx context.Context, wanted *v1alpha1.SandboxBuild) (*v1alpha1.SandboxBuild, error) {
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

func (r *BuildProgressREST) Create(ctx context.Context, id string, obj runtime.Object, admit rest.ValidateObjectFunc,
	_ *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.BuildProgress)
	if !ok {
		return nil, apierrors.NewBadRequest("send a BuildProgress")
	}
	if err := checkBody(ctx, "BuildProgress", id, body, validation.ValidateBuildProgress(body), admit); err != nil {
		return nil, err
	}
	owner, err := r.callers.authorize(ctx, request.NamespaceValue(ctx), body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	build, err := r.builds.Find(ctx, id)
	if err != nil {
		return nil, err
	}
	if build == nil || build.Spec.AgentRuntimeUID != owner.UID {
		return nil, refusal.New(v1alpha1.StatusReasonSnapshotNotFound, "",
			"build %.40q was not found: it was deleted, or has ended more than an hour ago", id)
	}
	info := build.Info()
	info.Log = r.logOf(ctx, build, body.Spec.LogOffset).From(body.Spec.LogOffset)
	body.ManagedFields = nil
	body.Status = convert(&info, v1alpha1.Convert_v1alpha1_BuildInfo_To_sandbox_BuildInfo)
	return body, nil
}

// logOf reads the log from the pod while there is one, so that a running build costs etcd no write for its output.
func (r *BuildProgressREST) logOf(ctx context.Context, build *v1alpha1.SandboxBuild, offset int32) v1alpha1.BuildLog {
	if build.Status.Follows != "" && build.Status.Key == "" && !build.Status.Phase.Ended() {
		if leader, _ := r.builds.Find(ctx, build.Status.Follows); leader != nil && leader.Spec.AgentRuntimeUID == build.Spec.AgentRuntimeUID {
			build = leader
		}
	}
	if build.Status.Phase.Ended() || build.Status.ClaimName == "" || !r.reading.Take(build.Namespace) {
		return build.Status.Log
	}
	defer r.reading.Return(build.Namespace)
	claim, err := r.claims.get(ctx, build.Status.ClaimName)
	if err != nil || claim.UID != build.Status.ClaimUID || claim.Status.Phase != sandbox.PhaseBound {
		return build.Status.Log
	}
	s, addresses, err := r.pods.addresses(ctx, claim)
	if err != nil || !s.Spec.Class.Snapshots {
		return build.Status.Log
	}
	port, _ := s.Spec.Class.ToolPort() // snapshots need a tool server
	log, err := portproxy.ReadBuildLog(ctx, snapshotapi.Pod{Address: addresses[port.Name], Sandbox: string(s.UID)}, offset)
	if err != nil || offset < min(log.Offset, build.Status.Log.End()) { // the lines are those of an earlier stage
		return build.Status.Log
	}
	return v1alpha1.BuildLog(log)
}

// removeBuilds deletes a runtime's build with an ID, or its finished builds with a name. It reports whether it had any.
func (a snapshotActions) removeBuilds(ctx context.Context, owner *omniav1alpha1.AgentRuntime, nameOrID string,
	dryRun []string) (removed bool, _ error) {
	all, err := a.builds.All(ctx)
	for _, build := range all {
		meant := build.Name == nameOrID || build.Status.Phase.Ended() && slices.Contains(build.Spec.Names, nameOrID)
		if meant && build.Spec.AgentRuntimeUID == owner.UID {
			if err := a.builds.Remove(ctx, build, dryRun); err != nil {
				return removed, err
			}
			removed = true
		}
	}
	return removed, err
}
