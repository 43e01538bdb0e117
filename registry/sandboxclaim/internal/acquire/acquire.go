// Package acquire serves sandboxclaims/{name}/acquire. A call reads the state of its claim (observe.go), does what
// lifecycle.NextStep says (steps.go), and waits for a change (wait.go) until it has an answer. limits.go has the
// transaction that creates a claim.
package acquire

import (
	"context"
	"path"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/user"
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
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/claimmetrics"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
)

// REST serves sandboxclaims/{name}/acquire: it gets the claim of a runtime, session and handle, or creates it, and
// waits until it is Bound.
type REST struct {
	restutil.Subresource[sandbox.SandboxAcquire]
	claims       *sandboxclaim.Store
	callers      *callers.Checker
	classes      sandboxclaim.ClassFinder
	namespaces   corev1listers.NamespaceLister
	volumeClaims VolumeClaimFinder
	connections  sandboxclaim.ConnectionFinder
	sessions     SessionFinder
	keys         func() keys.Ring
	free         FreeSandboxes
	pools        PoolFinder
	pods         sandboxclaim.PodFinder
	waiters      *sandboxclaim.Waiters
	clock        clock.Clock
	workspaces   sandboxclaim.Workspaces
	snapshots    *sandboxsnapshot.Snapshots
	variables    *sandboxclaim.Variables
	grants       *sandboxclaim.Grants
	maxKeep      time.Duration
	// currentUser is Config.Reauthorize.
	currentUser   func(context.Context) user.Info
	snapshotStore func(context.Context) (snapshotapi.Client, error)
}

// Config is what only acquire needs.
type Config struct {
	Namespaces   corev1listers.NamespaceLister
	VolumeClaims VolumeClaimFinder
	Sessions     SessionFinder
	Free         FreeSandboxes
	Pools        PoolFinder
	Snapshots    *sandboxsnapshot.Snapshots
	Reauthorize  func(context.Context) user.Info // may be nil
	// SnapshotStore returns snapshotapi.ErrNoStore if the store is not installed.
	SnapshotStore func(context.Context) (snapshotapi.Client, error)
}

func NewREST(shared sandboxclaim.Shared, cfg Config) *REST {
	return &REST{
		claims: shared.Claims, callers: shared.Claims.Callers, waiters: shared.Claims.Waiters,
		clock:   shared.Claims.Clock,
		classes: shared.Classes, connections: shared.Connections, pods: shared.Pods, keys: shared.Keys,
		workspaces: shared.Workspaces, variables: shared.Variables, grants: shared.Grants, maxKeep: shared.MaxKeep,
		namespaces: cfg.Namespaces, sessions: cfg.Sessions, free: cfg.Free, pools: cfg.Pools, snapshots: cfg.Snapshots,
		volumeClaims: cfg.VolumeClaims, currentUser: cfg.Reauthorize, snapshotStore: cfg.SnapshotStore,
	}
}

var _ rest.NamedCreater = &REST{}

// Create handles an acquire. name is a claim's name, or - for the claim that the body describes.
func (r *REST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SandboxAcquire)
	began := r.clock.Now()
	spanned, span := spans.Start(ctx, spans.Acquire)
	answer, err := r.acquire(spanned, span, name, body, admit, options)
	span.End(err)
	if !dryrun.IsDryRun(options.DryRun) {
		outcome := outcomeOf(ctx, answer, err)
		claimmetrics.AcquireDuration.WithLabelValues(outcome).Observe(r.clock.Since(began).Seconds())
		countRefusal(ctx, outcome)
	}
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// acquire answers with the body, whose status it sets.
func (r *REST) acquire(ctx context.Context, span spans.Span, name string, body *sandbox.SandboxAcquire,
	admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (*sandbox.SandboxAcquire, error) {
	errs := validation.ValidateSandboxAcquire(body)
	spec := *body.Spec.DeepCopy()
	if body.Spec.Settings != nil { // neither validating admission nor the answer gets them
		body.Spec.Settings.Variables = nil
	}
	if err := callers.CheckBody(ctx, name, body, errs, admit); err != nil {
		return nil, err
	}
	callers.ConfineAcquire(access.CallerOf(ctx).Grant, &spec)
	if err := sandboxclaim.CheckKeepUntil("SandboxAcquire", name, spec.KeepUntil, r.clock.Now(), r.maxKeep); err != nil {
		return nil, err
	}
	namespace := request.NamespaceValue(ctx)
	owner, err := r.callers.Authorize(ctx, namespace, body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	a, err := r.begin(ctx, owner, name, &spec, options)
	if err != nil {
		return nil, err
	}
	audit.AddAuditAnnotation(ctx, sandboxclaim.AuditAnnotation, a.req.name)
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

// begin looks up what the handle names. It refuses all that can be refused without reading claims.
func (r *REST) begin(ctx context.Context, owner *omniav1alpha1.AgentRuntime, name string,
	spec *sandbox.SandboxAcquireSpec,
	options *metav1.CreateOptions) (*acquisition, error) {
	if err := callers.CheckEnabled(owner); err != nil {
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
		name = sandboxclaim.Name(key.runtime, key.session, key.handle)
	}
	asked := ptr.Deref(spec.Settings, sandbox.SandboxSettings{})
	settings := restutil.Convert(&asked, v1alpha1.Convert_sandbox_SandboxSettings_To_v1alpha1_SandboxSettings)
	return &acquisition{
		REST:  r,
		terms: terms{owner: owner, mount: mount, requestedBy: spec.RequestedBy, settings: *settings},
		req: acquireRequest{
			began:           r.clock.Now(),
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
			asksForHosts:    asked.Hosts != nil,
			asksForGroup:    asked.Group != nil,
			onlySandbox:     lifecycle.SandboxOf(spec.Handle) == v1alpha1.OnlySandbox,
			options:         options,
			dryRun:          dryrun.IsDryRun(options.DryRun),
		},
	}, nil
}

// declaredSandbox is the sandbox of the ToolRegistry that the handle names.
func (r *REST) declaredSandbox(ctx context.Context, owner *omniav1alpha1.AgentRuntime,
	handle string) (*omniav1alpha1.RegistrySandbox, error) {
	registry, err := r.callers.ToolRegistry(ctx, owner)
	if err != nil {
		return nil, err
	}
	name := lifecycle.SandboxOf(handle)
	if name == v1alpha1.OnlySandbox {
		if name, err = callers.OnlySandbox(registry); err != nil {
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

// servable refuses a declared sandbox that has an invalid field.
func (r *REST) servable(ctx context.Context, registry *omniav1alpha1.ToolRegistry,
	declared omniav1alpha1.RegistrySandbox) error {
	var roles mounts.Roles
	if declared.TargetPath != "" {
		workspace, err := r.callers.Workspace(ctx, registry.Namespace)
		if err != nil {
			return err
		}
		roles = r.workspaces.Roles.In(workspace)
	}
	invalid := roles.CheckSandbox(declared)
	if errs := validation.ValidateDeclaredClass(callers.ClassOf(declared)); len(errs) > 0 {
		invalid = errs.ToAggregate()
	}
	if invalid != nil {
		return refusal.New(v1alpha1.StatusReasonUnknownSandbox, "", "sandbox %q of ToolRegistry %s/%s is invalid: %v: fix it in the ToolRegistry",
			declared.Name, registry.Namespace, registry.Name, invalid)
	}
	return nil
}

// answerWith returns the answer for the claim that the call has found. A sandbox counts as Bound only once it has its variables.
func (a *acquisition) answerWith(ctx context.Context, claim *sandbox.SandboxClaim) (sandbox.SandboxAcquireStatus, error) {
	status := answer(claim, a.history.created == claim.UID)
	nameCaller(ctx, &status)
	if a.req.dryRun && a.history.want != nil {
		status.Plan = restutil.Convert(sandboxspec.PlanOf(a.history.want), v1alpha1.Convert_v1alpha1_SandboxPlan_To_sandbox_SandboxPlan)
	}
	if a.req.dryRun || status.Phase != sandbox.PhaseBound {
		return status, nil
	}
	if hosts := claim.Status.Hosts; a.req.asksForHosts && hosts != nil && !hosts.InForce { // it has just been replaced
		why := lifecycle.HostsUnconfirmed(hosts.Message).Message()
		return stillPending(status, v1alpha1.ReasonWaitingForEgressProxy, why), nil
	}
	waited := a.clock.Since(a.req.began) // the claim is known to be Bound until now, and a delivery can be slow
	if err := a.variables.Deliver(ctx, claim); err != nil {
		return stillPending(status, v1alpha1.ReasonAwaitingVariables, err.Error()), nil
	}
	a.offerReuse(ctx, claim, waited, &status)
	if a.req.issueToken {
		if err := a.grants.AddToken(ctx, claim, &status); err != nil {
			return status, err
		}
	}
	status.RenewalToken = a.grants.RenewalToken(ctx, claim)
	if a.req.usedAt != nil { // such a call does not resume a sandbox, so it is not the caller that a resume awaits
		return status, nil
	}
	err := a.claims.ConfirmResume(ctx, claim)
	if sandboxclaim.ChangedSince(err) { // it has been suspended or has ended since it was read
		return status, stillBeingSuspended(claim.Name)
	}
	a.addPod(ctx, claim, &status)
	return status, err
}

// stillPending has the caller ask again for a claim that is Bound.
func stillPending(status sandbox.SandboxAcquireStatus, reason, message string) sandbox.SandboxAcquireStatus {
	status.Phase, status.Addresses = sandbox.PhasePending, nil
	status.Reason, status.Message = reason, message
	status.RetryAfterSeconds = sandboxclaim.RetryAfterSeconds
	return status
}

func answer(claim *sandbox.SandboxClaim, created bool) sandbox.SandboxAcquireStatus {
	status := sandbox.SandboxAcquireStatus{
		ClaimName: claim.Name, ClaimUID: claim.UID, Phase: claim.Status.Phase, Created: created, WokenAt: claim.Status.WokenAt,
		LastDisruption: claim.Status.LastDisruption, LastLoss: claim.Status.LastLoss,
	}
	versioned := sandboxclaim.Versioned(claim)
	if mount := sandbox.SandboxMount(versioned.Spec.Mounted()); sandboxclaim.NotScratch(mount) {
		status.Mount = &mount
	}
	if confirmed := new(lifecycle.CurrentSettings(versioned)).ToConfirm(); confirmed != nil {
		status.Settings = restutil.Convert(confirmed, v1alpha1.Convert_v1alpha1_SandboxSettings_To_sandbox_SandboxSettings)
	}
	ready := v1alpha1.ReadyCondition(claim.Status.Conditions)
	status.Reason, status.Message = ready.Reason, ready.Message
	switch {
	case claim.Status.Phase == sandbox.PhaseBound:
		status.Addresses = claim.Status.Addresses
	case acquirerules.NeedsFixing(ready.Reason):
		status.RetryAfterSeconds = sandboxclaim.RetryUnfixedAfterSeconds
	default:
		status.RetryAfterSeconds = sandboxclaim.RetryAfterSeconds
	}
	return status
}
