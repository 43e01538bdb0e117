package storage

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation/delegationtest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/projectversion"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/workspacedirectory"
)

// maxDirectories is how many WorkspaceDirectories a world may have.
const maxDirectories = 3

// issuer is one for all tests of the package, because making its key takes long.
var issuer = sync.OnceValue(delegationtest.New)

// shellClaim is the claim that most tests acquire.
var shellClaim = sandboxclaim.Name("my-agent", "s", "shell/default")

func (w *world) newWorkspaces(client *txn.Client) sandboxclaim.Workspaces {
	w.t.Helper()
	roles, err := mounts.ParseRoles(mounts.DefaultRoles)
	require.NoError(w.t, err)
	directories, err := workspacedirectory.New(w.etcd.Scheme, options{w.etcd, &w.recordReads}, client, maxDirectories)
	require.NoError(w.t, err)
	w.t.Cleanup(directories.Destroy)
	versions, err := projectversion.New(w.etcd.Scheme, w.etcd, w.clock, projectversion.Surroundings{
		Projects: func(context.Context) (workspacerules.Projects, error) { return nil, nil },
	})
	require.NoError(w.t, err)
	w.t.Cleanup(versions.Destroy)
	require.Eventually(w.t, func() bool { return directories.ReadinessCheck() == nil && versions.ReadinessCheck() == nil }, patience, time.Millisecond)
	return sandboxclaim.Workspaces{
		Roles: roles, Users: delegation.New(issuer().Name, issuer().JWKSURL, clock.RealClock{}),
		Directories: directories, Versions: versions, Sandboxes: w.boxes.Find,
	}
}

func (w *world) readsOfEtcd() int64 { return w.reads.ofEtcd.Load() + w.recordReads.ofEtcd.Load() }

// forUser is the context of the agent's request with the token of an editor.
func (w *world) forUser(name, session string) context.Context {
	return delegation.WithToken(w.agent(), issuer().Sign(issuer().Claims(name, session, "my-agent", "team")))
}

// declaring is an acquire of shell/default that declares a mount, such as "session" or "project a".
func declaring(session, mount string, wait int32) *sandbox.SandboxAcquire {
	body := acquireOf(session, "shell/default", wait)
	role, id, _ := strings.Cut(mount, " ")
	body.Spec.Declaration = &sandbox.Declaration{Mounts: []sandbox.DeclaredMount{{Role: role, ID: id}}}
	return body
}

// declares acquires a claim with a mount for the user ann.
func (w *world) declares(session, mount string) *sandbox.SandboxClaim {
	w.t.Helper()
	got, err := w.acquire(w.forUser("ann", session), anyClaim, declaring(session, mount, 0))
	require.NoError(w.t, err)
	return w.get(got.ClaimName)
}

// projectA is what ann's declaration of project a resolves to.
var projectA = sandbox.SandboxMount{Role: "project", ID: "a", Path: "arena/workspaces/a/ann", MustExist: true}

func (w *world) ends(claim *sandbox.SandboxClaim) {
	w.t.Helper()
	require.NoError(w.t, w.deleteClaim(claim))
}

func (w *world) isGone(name string) bool {
	_, err := w.writes.Get(w.agent(), name)
	return apierrors.IsNotFound(err)
}

// record gives a claim's WorkspaceDirectory; nil if there is none.
func (w *world) record(name string) *sandbox.WorkspaceDirectory {
	w.t.Helper()
	record, _, err := w.config.Workspaces.Directories.Read(w.agent(), name, txn.FromStore)
	require.NoError(w.t, err)
	return record
}

// forged removes the proof that acquire wrote a claim, which only somebody who writes to etcd can do.
func (w *world) forged(name string) {
	w.t.Helper()
	claim := w.get(name)
	w.ends(claim)
	claim.ResourceVersion = ""
	apimeta.RemoveStatusCondition(&claim.Status.Conditions, v1alpha1.ConditionProvenanceVerified)
	key, err := w.Claims.KeyFunc(w.agent(), name)
	require.NoError(w.t, err)
	require.NoError(w.t, w.Claims.Storage.Create(w.agent(), key, claim, &sandbox.SandboxClaim{}, 0, false))
}

// refused is an error as a user reads it.
type refused struct {
	code   int32
	reason metav1.StatusReason
	says   string
}

func (r refused) require(t *testing.T, err error) {
	t.Helper()
	requireStatus(t, err, r.code, r.reason)
	require.ErrorContains(t, err, r.says)
}
