package storage

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

var projectClaim = sandboxclaim.Name("my-agent", "s", "project/default")

// runs binds a claim to a Sandbox named box, as the controllers do.
func (w *world) runs(name string, changes ...func(*sandbox.SandboxSpec)) string {
	w.t.Helper()
	claim := w.set(name, func(s *sandbox.SandboxClaimStatus) { s.SandboxName = "box" })
	bind := func(spec *sandbox.SandboxSpec) {
		spec.ClaimRef = &sandbox.ClaimReference{Kind: v1alpha1.SandboxClaimKind, Name: name, UID: claim.UID}
		spec.Workspace.CopyFrom = claim.Spec.TargetPath
	}
	w.stands("box", append([]func(*sandbox.SandboxSpec){withWorkspace, bind}, changes...)...)
	return w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "").Name
}

func (w *world) sync(ctx context.Context, name string, spec sandbox.SandboxSyncSpec) (version string, err error) {
	spec.WaitSeconds = new(int32)
	obj, err := w.Sync.Create(ctx, name, &sandbox.SandboxSync{Spec: spec}, nil, &metav1.CreateOptions{})
	if err != nil {
		return "", err
	}
	return obj.(*sandbox.SandboxSync).Status.Version, nil
}

func TestSync_PromotesTheSandboxsDirectory_WhateverTheClaimsStatusSays(t *testing.T) {
	w := newWorld(t, 10)
	w.hold("s", "project/default")
	claim := w.set(w.runs(projectClaim), func(s *sandbox.SandboxClaimStatus) { s.VolumeSubPath = "sessions/another" })
	name, err := w.sync(w.agent(), projectClaim, sandbox.SandboxSyncSpec{UID: claim.UID})
	require.NoError(t, err)
	version, err := w.config.Workspaces.Versions.Get(w.agent(), name, &metav1.GetOptions{})
	require.NoError(t, err)
	assert.Equal(t, sandbox.ProjectVersionSpec{
		Project: "projects/x", Number: 1, Cause: sandbox.CauseAsked, AgentRuntime: "my-agent",
		Directory: "sandboxes/box", Caller: "system:serviceaccount:agents:my-agent-facade",
		Volume:           sandbox.WorkspaceVolume{ClaimName: "content", Content: "team/agents"},
		ClaimRef:         &sandbox.ClaimReference{Kind: v1alpha1.SandboxClaimKind, Name: claim.Name, UID: claim.UID},
		PromotionOptions: sandbox.PromotionOptions{Conflicts: sandbox.ConflictsRefuse},
	}, version.(*sandbox.ProjectVersion).Spec)
}

func TestSync_AVersion_IsOnlyForItsOwnClaim(t *testing.T) {
	w := newWorld(t, 10)
	w.hold("s", "project/default", "shell/default")
	name, err := w.sync(w.agent(), w.runs(projectClaim), sandbox.SandboxSyncSpec{})
	require.NoError(t, err)
	w.becomes(projectClaim, sandbox.PhasePending, v1alpha1.ReasonPodNotReady, "")
	again, err := w.sync(w.agent(), projectClaim, sandbox.SandboxSyncSpec{Version: name})
	require.NoError(t, err, "waiting on needs no Bound claim")
	assert.Equal(t, name, again)

	_, err = w.sync(w.agent(), shellClaim, sandbox.SandboxSyncSpec{Version: name})
	refused{404, "NotFound", name}.require(t, err)
	_, err = w.sync(w.as("stranger"), projectClaim, sandbox.SandboxSyncSpec{Version: name})
	refused{403, "Forbidden", "an AgentRuntime that you may not act for"}.require(t, err)
	_, err = w.sync(w.agent(), projectClaim, sandbox.SandboxSyncSpec{UID: "another"})
	refused{409, "Conflict", "its UID differs"}.require(t, err)
}

func TestSync_Refusals(t *testing.T) {
	for name, tt := range map[string]struct {
		claim func(*world) string
		want  refused
	}{
		"no claim's name": {func(*world) string { return anyClaim }, refused{400, "BadRequest", "put its name"}},
		"no targetPath": {func(w *world) string { return w.runs(w.declares("s", "session").Name) },
			refused{409, "NoTargetPath", "has no targetPath: set one for its sandbox in the ToolRegistry"}},
		"a class without a workspace": {func(w *world) string { return w.runs(projectClaim, func(s *sandbox.SandboxSpec) { s.Workspace = nil }) },
			refused{409, "NoWorkspace", "has no workspace: name a class with a filesystem.workspace"}},
		"a declared project": {func(w *world) string { return w.runs(w.declares("s", "project a").Name) },
			refused{409, "EditedInPlace", "edits project a in place: its changes are already applied"}},
		"no sandbox yet": {func(*world) string { return projectClaim },
			refused{409, "SandboxNotReady", "is not Bound (it has no sandbox yet): acquire it and wait"}},
		"Pending again": {func(w *world) string {
			return w.becomes(w.runs(projectClaim), sandbox.PhasePending, "Unschedulable", "0/3 nodes").Name
		},
			refused{409, "SandboxNotReady", "is not Bound (0/3 nodes)"}},
		"another claim's Sandbox": {func(w *world) string {
			return w.runs(projectClaim, func(s *sandbox.SandboxSpec) { s.ClaimRef.UID = "another" })
		},
			refused{409, "SandboxNotReady", "acquire it again"}},
		"a claim that is being deleted": {func(w *world) string {
			w.finalizers(w.runs(projectClaim), "example.test/hold")
			w.ends(w.get(projectClaim))
			return projectClaim
		}, refused{409, "SandboxNotReady", "is being deleted: acquire it again"}},
		"a forged claim": {func(w *world) string {
			w.forged(w.runs(projectClaim))
			return projectClaim
		}, refused{403, "TargetPathNotGranted", "its targetPath is not trusted: delete it, and acquire the sandbox"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			w.hold("s", "project/default")
			_, err := w.sync(w.agent(), tt.claim(w), sandbox.SandboxSyncSpec{})
			tt.want.require(t, err)
		})
	}
}
