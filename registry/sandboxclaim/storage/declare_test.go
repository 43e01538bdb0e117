package storage

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
)

func TestDeclare_AProject_IsWrittenForTheTokensUser(t *testing.T) {
	w := newWorld(t, 10)
	ctx := audit.WithAuditContext(w.forUser("ann", "s"))
	got, err := w.acquire(ctx, anyClaim, declaring("s", "project a", 0))
	require.NoError(t, err)
	assert.Equal(t, ptr.To(projectA), got.Mount)
	assert.Equal(t, "ann", audit.AuditContextFrom(ctx).GetEventAnnotations()["sandbox.omnia/declared-by"])
	claim, record := w.get(shellClaim), w.record(shellClaim)
	assert.Equal(t, "ann", claim.Spec.DeclaredBy)
	assert.Equal(t, sandbox.WorkspaceDirectorySpec{
		AgentRuntimeRef: *claim.Spec.AgentRuntimeRef, SessionID: "s", Handle: "shell/default", Mount: projectA, DeclaredBy: "ann",
	}, record.Spec)
	assert.Equal(t, claim.ResourceVersion, record.ResourceVersion, "one transaction writes both")
	assert.Equal(t, claim.OwnerReferences, record.OwnerReferences)
	assert.Empty(t, record.Finalizers, "a project's files are never removed")
	assert.Equal(t, claim.UID, w.declares("s", "project a").UID)
}

func withRole(role omniav1alpha1.MountRole) func(*world) {
	return func(w *world) { w.workspace.Spec.SandboxMountRoles = []omniav1alpha1.MountRole{role} }
}

func TestDeclare_Refused_ChangesNothing(t *testing.T) {
	mounted := func(w *world) { w.declares("s", "project a") }
	for name, tt := range map[string]struct {
		before      func(*world)
		user, mount string
		want        refused
	}{
		"no such role": {func(*world) {}, "ann", "data a", refused{422, "UnknownMountRole", "declare one of scratch, session, project, or add it"}},
		"a role with a reserved path": {withRole(omniav1alpha1.MountRole{Name: "data", Path: "sessions/{id}"}), "ann", "data a",
			refused{422, "InvalidMountRole", "reserved directory sessions/: fix the Workspace's spec.sandboxMountRoles"}},
		"a role for owners": {withRole(omniav1alpha1.MountRole{Name: "project", Path: "p/{id}", MinRole: "owner"}), "ann", "project a",
			refused{403, "DelegationRefused", "(wrole) is less than owner: ask the owner of Workspace team"}},
		"a user who is a path": {func(*world) {}, "../bob", "project a", refused{403, "DelegationRefused", "(sub) cannot be used as a directory name"}},
		"another Workspace":    {func(w *world) { w.workspace.Name = "other" }, "ann", "session", refused{403, "DelegationRefused", "get one for Workspace other"}},
		"an issuer that is away": {func(w *world) { w.config.Workspaces.Users = delegation.New("omnia", "http://127.0.0.1:0", w.clock) }, "ann", "project a",
			refused{503, "ServiceUnavailable", "try again; if it lasts, check --delegation-jwks"}},
		"no issuer": {func(w *world) { w.config.Workspaces.Users = delegation.New("", "", w.clock) }, "ann", "project a",
			refused{403, "DelegationRefused", "my-agent-facade is a ServiceAccount"}},
		"another user's claim": {mounted, "bob", "project a",
			refused{409, "DeclarationMismatch", "mounts project a (arena/workspaces/a/ann), not project a (arena/workspaces/a/bob)"}},
		"scratch for a project": {mounted, "ann", "scratch", refused{409, "DeclarationMismatch", "not scratch: declare the same mount"}},
		"a project for scratch": {func(w *world) { w.hold("s", "shell/default") }, "ann", "project a", refused{409, "DeclarationMismatch", "mounts scratch, not"}},
		"a forged claim": {func(w *world) { w.forged(w.declares("s", "project a").Name) }, "ann", "project a",
			refused{403, "MountNotGranted", shellClaim + " mounts project a, but was not created by acquire: delete the claim"}},
		"a reserved targetPath": {func(w *world) { w.registry.Spec.Sandboxes[0].TargetPath = "sessions" }, "ann", "scratch",
			refused{422, "UnknownSandbox", `targetPath: path "sessions" reaches or contains the reserved directory sessions/: fix it in the ToolRegistry`}},
		"a targetPath in a role's path": {func(w *world) { w.registry.Spec.Sandboxes[0].TargetPath = projectA.Path }, "ann", "scratch",
			refused{422, "UnknownSandbox", "of the mount role project: fix it in the ToolRegistry"}},
		"too many records": {(*world).fillRecords, "ann", "project a", refused{403, "MaxDirectories", "may have at most 3 WorkspaceDirectories: delete those"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			tt.before(w)
			w.reconfigure()
			stored := func() []any {
				claim, err := w.writes.Get(w.agent(), shellClaim)
				return []any{claim, err, w.record(shellClaim)}
			}
			before := stored()
			_, err := w.acquire(w.forUser(tt.user, "s"), anyClaim, declaring("s", tt.mount, 0))
			tt.want.require(t, err)
			assert.Equal(t, before, stored())
		})
	}
}

func TestDeclare_WithoutTheSessionsToken_IsRefusedThoughTheClaimExists(t *testing.T) {
	for _, mount := range []string{"session", "project a"} {
		w := newWorld(t, 10)
		w.declares("s", mount)
		for says, ctx := range map[string]context.Context{"in the header X-Omnia-Delegation": w.agent(), "another session (sid)": w.forUser("ann", "t")} {
			_, err := w.acquire(ctx, anyClaim, declaring("s", mount, 0))
			refused{403, "DelegationRefused", says}.require(t, err)
		}
	}
}

func TestDeclare_TheClaimFailsForItsMount_TheHandleIsAsBefore(t *testing.T) {
	const says = "project typo cannot be mounted: the controller's advice"
	for reason, want := range map[string]refused{
		v1alpha1.ReasonMountNotFound:         {404, "MountNotFound", says},
		v1alpha1.ReasonInvalidMount:          {409, "InvalidMount", says},
		v1alpha1.ReasonMountNotPermitted:     {403, "MountNotPermitted", says},
		v1alpha1.ReasonWorkspaceNotSupported: {403, "MountNotPermitted", says},
		v1alpha1.ReasonNoWorkspaceStorage:    {403, "NoWorkspaceStorage", says},
	} {
		t.Run(reason, func(t *testing.T) {
			w := newWorld(t, 10)
			mistype := func() {
				out := w.waiting(w.forUser("bob", "s"), declaring("s", "project typo", 25))
				w.becomes(shellClaim, sandbox.PhaseFailed, reason, "the controller's advice")
				_, err := w.result(out)
				want.require(t, err)
				require.True(t, w.isGone(shellClaim))
			}
			mistype()
			assert.Nil(t, w.record(shellClaim))
			w.ends(w.declares("s", "project a"))
			before := w.record(shellClaim).Spec
			mistype()
			assert.Equal(t, before, w.record(shellClaim).Spec)
		})
	}
}

func TestDeclare_AfterARefusalThatNobodyWaitedFor_MountsSomethingElse(t *testing.T) {
	w := newWorld(t, 10)
	w.becomes(w.declares("s", "project typo").Name, sandbox.PhaseFailed, v1alpha1.ReasonMountNotFound, "")
	assert.Equal(t, projectA, w.declares("s", "project a").Spec.Mounts[0])
	assert.Nil(t, w.record(shellClaim).Status.Previous)
}

func TestRetry_AfterARefusedMount_TriesThatMountAgain(t *testing.T) {
	w := newWorld(t, 10)
	failed := w.becomes(w.declares("s", "project a").Name, sandbox.PhaseFailed, v1alpha1.ReasonMountNotFound, "")
	body := acquireOf("s", failed.Spec.Handle, 0)
	body.Spec.MustExist, body.Spec.Replaces = true, failed.UID

	got, err := w.acquire(w.agent(), anyClaim, body)

	require.NoError(t, err)
	assert.NotEqual(t, failed.UID, got.ClaimUID)
	assert.Equal(t, failed.Spec, w.get(got.ClaimName).Spec)
}

func TestAcquire_TheClaimIsLostMeanwhile_TheNextHasItsMount(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"it fails":    func(w *world) { w.becomes(shellClaim, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "") },
		"it vanishes": func(w *world) { w.ends(w.get(shellClaim)) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			first := w.declares("s", "project a")
			w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.Wait = nil }) // so a lease shows that the next call has found the claim
			out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
			lose(w)
			require.Eventually(t, func() bool { return w.record(shellClaim).Status.ClaimUID != first.UID }, patience, time.Millisecond)
			next := w.becomes(shellClaim, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
			got, err := w.result(out)
			require.NoError(t, err)
			assert.Equal(t, next.UID, got.ClaimUID)
			assert.Equal(t, first.Spec, next.Spec)
		})
	}
}

func TestDeclare_ReplacesSession(t *testing.T) {
	const bound, ready = sandbox.PhaseBound, v1alpha1.ReasonSandboxReady
	for name, tt := range map[string]struct {
		user, mount  string
		phase        sandbox.Phase
		reason       string
		forged, ends bool
	}{
		"Bound: the earlier claim ends":    {"ann", "project a", bound, ready, false, true},
		"Queued for a place: it ends":      {"ann", "project a", sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, false, true},
		"Pending: it stays":                {"ann", "project a", sandbox.PhasePending, v1alpha1.ReasonCreating, false, false},
		"another project: it stays":        {"ann", "project b", bound, ready, false, false},
		"another user: it stays":           {"bob", "project a", bound, ready, false, false},
		"not written by acquire: it stays": {"ann", "project a", bound, ready, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			withRole(omniav1alpha1.MountRole{Name: "project", Path: "shared/{id}"})(w)
			earlier := w.declares("earlier", "project a").Name
			if tt.forged {
				w.forged(earlier)
			}
			endsIt := func(options *metav1.CreateOptions) bool {
				body := declaring("s", tt.mount, 0)
				body.Spec.Declaration.ReplacesSession = "earlier"
				_, err := w.Acquire.Create(w.forUser(tt.user, "s"), anyClaim, body, nil, options)
				require.NoError(t, err)
				return w.isGone(earlier)
			}
			require.False(t, endsIt(&metav1.CreateOptions{}), "the new claim has no phase yet")
			w.becomes(shellClaim, tt.phase, tt.reason, "")
			require.False(t, endsIt(dryRun()))
			assert.Equal(t, tt.ends, endsIt(&metav1.CreateOptions{}))
			assert.NotNil(t, w.record(earlier))
		})
	}
}

func TestDeclare_DryRun_WritesNothing(t *testing.T) {
	w := newWorld(t, 10)
	try := func() error {
		_, err := w.Acquire.Create(w.forUser("ann", "s"), anyClaim, declaring("s", "project a", 25), nil, dryRun())
		return err
	}
	require.NoError(t, try())
	assert.True(t, w.isGone(shellClaim))
	assert.Nil(t, w.record(shellClaim))

	w.becomes(w.declares("s", "project a").Name, sandbox.PhaseFailed, v1alpha1.ReasonMountNotFound, "")
	require.ErrorContains(t, try(), v1alpha1.ReasonMountNotFound)
	assert.False(t, w.isGone(shellClaim))
	assert.NotNil(t, w.record(shellClaim))
}

func TestAcquire_AFailedClaim_ItsReplacementHasTheCurrentTargetPath(t *testing.T) {
	w := newWorld(t, 10)
	w.hold("s", "shell/default")
	w.becomes(shellClaim, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "")
	w.registry.Spec.Sandboxes[0].TargetPath = "projects/new"
	w.hold("s", "shell/default")
	assert.Equal(t, "projects/new", w.get(shellClaim).Spec.TargetPath)
}
