package acquire

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// applySettings refuses what the Sandbox that a new claim would get cannot honour, and decides whether its previews are public. want is nil if
// the class does not exist; the claim then fails for that reason.
func (a *acquisition) applySettings(fresh *sandbox.SandboxClaim, want *v1alpha1.SandboxSpec) error {
	fresh.Spec.PublicPreviews = false
	if want == nil {
		return nil
	}
	settings, class, name := a.terms.settings, &want.Class, fresh.Spec.ClassRef.Name
	if class.ToolServer == nil && (len(settings.Variables) > 0 || a.req.issueToken) {
		return sandboxclaim.NoToolServer(fresh)
	}
	if _, why := lifecycle.SuspensionRefusal(want); settings.SuspendAtEnd && why != "" {
		return refusal.New(v1alpha1.StatusReasonSettingNotPermitted, fresh.Name,
			"the sandbox could not be suspended at its end, because %s, or leave out suspendAtEnd", why)
	}
	for _, reserved := range sandboxpod.ReservedVariables(want) {
		if _, set := settings.Variables[reserved]; set {
			return refusal.New(v1alpha1.StatusReasonVariableReserved, fresh.Name,
				"the variable %s is set by class %s or for its Connections: drop it, or set it for a single command", reserved, name)
		}
	}
	fresh.Spec.PublicPreviews = class.ToolServer != nil && class.ToolServer.PublicPreviews && !settings.PrivatePreviews
	return nil
}

// checkStore refuses a new claim that is to be suspended at its end, if there is no store for its files. The claim
// would keep its pod for the whole retention.
func (a *acquisition) checkStore(ctx context.Context, fresh *sandbox.SandboxClaim, want *v1alpha1.SandboxSpec) error {
	if want == nil || !want.Class.HasSnapshots() {
		return nil
	}
	_, err := a.snapshotStore(ctx)
	if errors.Is(err, snapshotapi.ErrNoStore) {
		return refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, fresh.Name,
			"the sandbox could not be suspended at its end, because %v", err)
	}
	return err
}

func (a *acquisition) namespaceLabels() map[string]string {
	namespace, err := a.namespaces.Get(a.req.namespace)
	if err != nil { // a cache fails only if it has no such namespace
		return nil
	}
	return namespace.Labels
}

// withdrawImage deletes a claim whose image was not found, so that its handle is free for another, and refuses the call.
func (a *acquisition) withdrawImage(ctx context.Context, claim *sandbox.SandboxClaim) error {
	ended := accounting.Because(accounting.Failed, "its image could not be pulled")
	if err := a.claims.Delete(ctx, claim, ended); err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	settings, cause := a.terms.settings, v1alpha1.ReadyCondition(claim.Status.Conditions).Message
	if ref := claim.Spec.SnapshotRef; ref != nil {
		return refusal.New(v1alpha1.StatusReasonImageNotFound, claim.Name,
			"snapshot %s needs the image %s, which does not exist any more, or the node cannot get it: put that image "+
				"back, or take a new snapshot. If the nodes use a mirror, its upstream may be down (%s)",
			settings.Snapshot, lifecycle.PinnedImage(settings.Image, ref.ImageID), cause)
	}
	return refusal.New(v1alpha1.StatusReasonImageNotFound, claim.Name,
		"the image %s does not exist, or the node cannot get it: check its name, the class's imagePullSecrets and the "+
			"registry's certificate. If the nodes use a mirror, its upstream may be down (%s)",
		settings.Image, cause)
}

// adoptSettings refuses an existing claim that lacks what the call asks for. Then it takes over the claim's settings, for a replacement.
func (a *acquisition) adoptSettings(claim *sandbox.SandboxClaim) error {
	versioned := sandboxclaim.Versioned(claim)
	has := lifecycle.SettingsOf(&versioned.Spec)
	var err error
	has.Variables, err = a.variables.Open(claim)
	if err != nil { // their delivery reports it, and a replacement has what the call asks for
		has.Variables = a.terms.settings.Variables
	}
	asked := a.terms.settings
	if !a.terms.acceptsHosts(has.Hosts, versioned.Hosts()) {
		return refusal.New(v1alpha1.StatusReasonDeclarationMismatch, claim.Name,
			"sandbox %s already exists with different settings.hosts, which an acquire does not change: "+
				"leave them out and then set its hosts, or use a new session", claim.Name)
	}
	asked.Hosts = nil
	if setting := lifecycle.DifferingSetting(asked, has); setting != "" {
		return refusal.New(v1alpha1.StatusReasonDeclarationMismatch, claim.Name,
			"sandbox %s already exists with different settings.%s, which cannot be changed after creation: "+
				"leave them out, or use a new session", claim.Name, setting)
	}
	a.terms.settings = has
	a.terms.snapshot = (*v1alpha1.SnapshotReference)(claim.Spec.SnapshotRef)
	return nil
}

// acceptsHosts reports whether the call may have a claim with this first and this current list.
func (t terms) acceptsHosts(first, current *v1alpha1.AllowedHosts) bool {
	if t.inheritedHosts != nil { // another call has created the successor of the claim that this one found
		return t.inheritedHosts.Same(current)
	}
	asked := t.settings.Hosts
	return asked == nil || asked.Same(first) || asked.Same(current)
}
