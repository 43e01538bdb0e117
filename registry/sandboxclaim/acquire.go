package sandboxclaim

import (
	"context"
	"fmt"
	"path"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	corev1listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/mounts"
	"github.com/altairalabs/omnia-sandboxes/pkg/spans"
	"github.com/altairalabs/omnia-sandboxes/registry/access"
	"github.com/altairalabs/omnia-sandboxes/registry/records"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// auditClaim is the audit annotation that names the claims of a request, because its URL may have - instead.
const auditClaim = "sandbox.omnia/claim"

// AcquireREST serves sandboxclaims/{name}/acquire: it gets the claim of a runtime, session and handle, or creates it, and waits until it is Bound.
type AcquireREST struct {
	claims      *claims
	callers     *callers
	neighbours  Neighbours
	classes     ClassFinder
	namespaces  corev1listers.NamespaceLister
	connections ConnectionFinder
	sessions    SessionFinder
	keys        func() keys.Ring
	free        FreeSandboxes
	pools       PoolFinder
	pods        PodFinder
	waiters     *Waiters
	clock       clock.Clock
	workspaces  Workspaces
	snapshots   *records.Snapshots
	variables   *variables
	grants      *grants
	maxKeep     time.Duration
}

// ClassFinder reads the class that a claim of this namespace refers to, txn.FromCache or txn.FromStore; nil if there is none. The conditions are true while
// the class is as it was read.
type ClassFinder func(ctx context.Context, namespace string, ref v1alpha1.ClassReference, version string) (*v1alpha1.SandboxClassSpec, []txn.Condition, error)

var _ rest.NamedCreater = &AcquireREST{}

func (*AcquireREST) New() runtime.Object { return &sandbox.SandboxAcquire{} }

func (*AcquireREST) Destroy() {} // the main resource destroys the store

// Create handles an acquire. name is a claim's name, or - for the claim that the body describes.
func (r *AcquireREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.SandboxAcquire)
	if !ok {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("the body is a %T: send a SandboxAcquire", obj))
	}
	began := r.clock.Now()
	spanned, span := spans.Start(ctx, spans.Acquire)
	answer, err := r.acquire(spanned, span, name, body, admit, options)
	span.End(err)
	if !dryrun.IsDryRun(options.DryRun) {
		acquireDuration.WithLabelValues(outcomeOf(ctx, answer, err)).Observe(r.clock.Since(began).Seconds())
	}
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// acquire answers with the body, whose status it sets.
func (r *AcquireREST) acquire(ctx context.Context, span spans.Span, name string, body *sandbox.SandboxAcquire, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (*sandbox.SandboxAcquire, error) {
	errs := validation.ValidateSandboxAcquire(body)
	spec := *body.Spec.DeepCopy()
	if body.Spec.Settings != nil { // neither validating admission nor the answer gets them
		body.Spec.Settings.Variables = nil
	}
	if err := checkBody(ctx, "SandboxAcquire", name, body, errs, admit); err != nil {
		return nil, err
	}
	confineAcquire(access.CallerOf(ctx).Grant, &spec)
	if err := checkKeepUntil("SandboxAcquire", name, spec.KeepUntil, r.clock.Now(), r.maxKeep); err != nil {
		return nil, err
	}
	namespace := request.NamespaceValue(ctx)
	owner, err := r.callers.authorize(ctx, namespace, body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	a, err := r.begin(ctx, owner, name, &spec, options)
	if err != nil {
		return nil, err
	}
	audit.AddAuditAnnotation(ctx, auditClaim, a.req.name)
	span.Claim(namespace, a.req.name)
	claim, err := a.run(ctx)
	if err != nil {
		return nil, err
	}
	if body.Status, err = a.answerWith(ctx, claim); err != nil {
		return nil, err
	}
	span.Stands(string(claim.UID), string(claim.Status.Phase), body.Status.Reason)
	body.ManagedFields = nil // nobody owns fields of an object that is not stored
	return body, nil
}

// checkBody refuses the body of an action if the caller's grant does not allow it, or if validation has found errors.
// It sends any other through admission.
func checkBody(ctx context.Context, kind, name string, body runtime.Object, errs field.ErrorList, admit rest.ValidateObjectFunc) error {
	if err := refusal.OtherName(kind, body.(metav1.Object).GetName(), name); err != nil {
		return err
	}
	if grant := access.CallerOf(ctx).Grant; grant != nil && !grantAllows(grant, name, body) {
		return errBeyondGrant
	}
	if len(errs) > 0 {
		return apierrors.NewInvalid(sandbox.Kind(kind), name, errs)
	}
	if admit != nil {
		return admit(ctx, body.DeepCopyObject())
	}
	return nil
}

// begin looks up what the handle names. It refuses all that can be refused without reading claims.
func (r *AcquireREST) begin(ctx context.Context, owner *omniav1alpha1.AgentRuntime, name string, spec *sandbox.SandboxAcquireSpec,
	options *metav1.CreateOptions) (*acquisition, error) {
	if err := checkEnabled(owner); err != nil {
		return nil, err
	}
	declared, err := r.declaredSandbox(ctx, owner, spec.Handle)
	if err != nil {
		return nil, err
	}
	mount, err := r.wantedMount(ctx, owner, *declared, spec)
	if err != nil {
		return nil, err
	}
	key := key{runtime: owner.Name, session: spec.SessionID, handle: declared.Name + "/" + path.Base(spec.Handle)}
	named := name != v1alpha1.AnyClaim
	if !named {
		name = ClaimName(key.runtime, key.session, key.handle)
	}
	asked := ptr.Deref(spec.Settings, sandbox.SandboxSettings{})
	settings := convert(&asked, v1alpha1.Convert_sandbox_SandboxSettings_To_v1alpha1_SandboxSettings)
	return &acquisition{
		AcquireREST: r,
		terms:       terms{owner: owner, mount: mount, requestedBy: spec.RequestedBy, settings: *settings},
		req: acquireRequest{
			namespace:       request.NamespaceValue(ctx),
			name:            name,
			named:           named,
			key:             key,
			sandbox:         *declared,
			mustExist:       spec.MustExist || named,
			resumeSession:   spec.ResumeSession,
			usedAt:          spec.UsedAt,
			uid:             spec.UID,
			replaces:        spec.Replaces,
			keepSuspended:   spec.KeepSuspended,
			issueToken:      spec.IssueToken,
			lifetime:        lifecycle.Lifetime{KeepUntil: spec.KeepUntil, EndAt: spec.EndAt},
			replacesSession: ptr.Deref(spec.Declaration, sandbox.Declaration{}).ReplacesSession,
			waitSeconds:     min(ptr.Deref(spec.WaitSeconds, v1alpha1.MaxWaitSeconds), v1alpha1.MaxWaitSeconds),
			keepWaiting:     spec.KeepWaiting,
			fork:            spec.Fork,
			options:         options,
			dryRun:          dryrun.IsDryRun(options.DryRun),
		},
	}, nil
}

func checkEnabled(owner *omniav1alpha1.AgentRuntime) error {
	if owner.Invalid != "" {
		return invalidConfiguration(owner.Invalid)
	}
	if !owner.SandboxesEnabled() {
		return refusal.New(v1alpha1.StatusReasonSandboxesDisabled, "",
			"AgentRuntime %s/%s may not have sandboxes: set its spec.sandbox.enabled to true", owner.Namespace, owner.Name)
	}
	return nil
}

// declaredSandbox is the sandbox of the ToolRegistry that the handle names.
func (r *AcquireREST) declaredSandbox(ctx context.Context, owner *omniav1alpha1.AgentRuntime, handle string) (*omniav1alpha1.RegistrySandbox, error) {
	registry, err := toolRegistryOf(ctx, r.neighbours, owner)
	if err != nil {
		return nil, err
	}
	name := lifecycle.SandboxOf(handle)
	if name == v1alpha1.OnlySandbox {
		if name, err = onlySandbox(registry); err != nil {
			return nil, err
		}
	}
	declared, found := registry.Sandbox(name)
	if !found {
		return nil, refusal.New(v1alpha1.StatusReasonUnknownSandbox, "",
			"sandbox %q is not declared: add it to spec.sandboxes of ToolRegistry %s/%s, or name one that is there", name, registry.Namespace, registry.Name)
	}
	if err := r.servable(ctx, registry, declared); err != nil {
		return nil, err
	}
	return &declared, nil
}

func toolRegistryOf(ctx context.Context, from Neighbours, owner *omniav1alpha1.AgentRuntime) (*omniav1alpha1.ToolRegistry, error) {
	registry, err := from.ToolRegistry(ctx, owner)
	switch {
	case apierrors.IsNotFound(err):
		return nil, refusal.New(v1alpha1.StatusReasonUnknownSandbox, "", "%s", lifecycle.RegistryMissing(owner))
	case err != nil:
		return nil, fmt.Errorf("reading the ToolRegistry of AgentRuntime %s/%s: %w", owner.Namespace, owner.Name, err)
	case registry.Invalid != "":
		return nil, invalidConfiguration(registry.Invalid)
	}
	return registry, nil
}

func onlySandbox(registry *omniav1alpha1.ToolRegistry) (string, error) {
	var names []string
	for _, declared := range registry.Spec.Sandboxes {
		names = append(names, declared.Name)
	}
	if len(names) != 1 {
		return "", refusal.New(v1alpha1.StatusReasonUnknownSandbox, "",
			"ToolRegistry %s/%s declares the sandboxes %q: name one, or declare exactly one in its spec.sandboxes", registry.Namespace, registry.Name, names)
	}
	return names[0], nil
}

// servable refuses a declared sandbox that has an invalid field.
func (r *AcquireREST) servable(ctx context.Context, registry *omniav1alpha1.ToolRegistry, declared omniav1alpha1.RegistrySandbox) error {
	var roles mounts.Roles
	if declared.TargetPath != "" {
		workspace, err := r.callers.workspace(ctx, registry.Namespace)
		if err != nil {
			return err
		}
		roles = r.workspaces.Roles.In(workspace)
	}
	invalid := roles.CheckSandbox(declared)
	if errs := validation.ValidateDeclaredClass(classOf(declared)); len(errs) > 0 {
		invalid = errs.ToAggregate()
	}
	if invalid != nil {
		return refusal.New(v1alpha1.StatusReasonUnknownSandbox, "", "sandbox %q of ToolRegistry %s/%s is invalid: %v: fix it in the ToolRegistry",
			declared.Name, registry.Namespace, registry.Name, invalid)
	}
	return nil
}

func classOf(declared omniav1alpha1.RegistrySandbox) sandbox.ClassReference {
	ref := lifecycle.ClassOf(declared)
	return sandbox.ClassReference{Name: ref.Name, Kind: sandbox.ClassKind(ref.Kind)}
}

// answerWith returns the answer for the claim that the call has found. A sandbox counts as Bound only once it has its variables.
func (a *acquisition) answerWith(ctx context.Context, claim *sandbox.SandboxClaim) (sandbox.SandboxAcquireStatus, error) {
	status := answer(claim, a.history.created == claim.UID)
	if a.req.dryRun && a.history.want != nil {
		status.Plan = (*sandbox.SandboxPlan)(lifecycle.PlanOf(a.history.want))
	}
	if a.req.dryRun || status.Phase != sandbox.PhaseBound {
		return status, nil
	}
	if err := a.variables.deliver(ctx, claim); err != nil {
		status.Phase, status.Addresses = sandbox.PhasePending, nil
		status.Reason, status.Message = v1alpha1.ReasonAwaitingVariables, err.Error()
		status.RetryAfterSeconds = retryAfterSeconds
		return status, nil //nolint:nilerr // the caller asks again
	}
	a.offerReuse(ctx, claim, &status)
	if a.req.issueToken {
		if err := a.grants.addToken(ctx, claim, &status); err != nil {
			return status, err
		}
	}
	status.RenewalToken = a.grants.renewalToken(ctx, claim)
	if a.req.usedAt != nil { // such a call does not resume a sandbox, so it is not the caller that a resume awaits
		return status, nil
	}
	err := a.claims.confirmResume(ctx, claim)
	if changedSince(err) { // it has been suspended or has ended since it was read
		return status, stillBeingSuspended(claim.Name)
	}
	a.addPod(ctx, claim, &status)
	return status, err
}

func answer(claim *sandbox.SandboxClaim, created bool) sandbox.SandboxAcquireStatus {
	status := sandbox.SandboxAcquireStatus{
		ClaimName: claim.Name, ClaimUID: claim.UID, Phase: claim.Status.Phase, Created: created, WokenAt: claim.Status.WokenAt,
		LastDisruption: claim.Status.LastDisruption,
	}
	spec := &versionedClaim(claim).Spec
	if mount := sandbox.SandboxMount(spec.Mounted()); notScratch(mount) {
		status.Mount = &mount
	}
	status.Settings = (*sandbox.SandboxSettings)(spec.Settings.ToConfirm())
	ready := v1alpha1.ReadyCondition(claim.Status.Conditions)
	status.Reason, status.Message = ready.Reason, ready.Message
	switch {
	case claim.Status.Phase == sandbox.PhaseBound:
		status.Addresses = claim.Status.Addresses
	case lifecycle.NeedsFixing(ready.Reason):
		status.RetryAfterSeconds = retryUnfixedAfterSeconds
	default:
		status.RetryAfterSeconds = retryAfterSeconds
	}
	return status
}

// After how long a caller should ask again for a claim that is not Bound.
const (
	retryAfterSeconds        = 1 // the next call waits too
	retryUnfixedAfterSeconds = 5 // somebody must fix something first, so an acquire does not wait
)
