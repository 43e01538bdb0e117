package validation

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestClassSnapshots_NeedAToolServer_AndNoWorkspace(t *testing.T) {
	spec, at := &sandbox.SandboxClassSpec{Snapshots: new(true)}, field.NewPath("snapshots")
	assert.ErrorContains(t, validateClassSnapshots(spec, at).ToAggregate(), "needs toolServer")
	spec.ToolServer = &sandbox.ToolServer{}
	assert.Empty(t, validateClassSnapshots(spec, at))
	spec.Filesystem = &sandbox.Filesystem{Workspace: &sandbox.WorkspaceMount{}}
	assert.ErrorContains(t, validateClassSnapshots(spec, at).ToAggregate(), "cannot be combined with filesystem.workspace")
}

func TestSnapshotTake_HasEitherKeepOrALongEnoughTTL(t *testing.T) {
	errorOf := func(keep bool, ttl int32) error {
		spec := sandbox.SnapshotTakeSpec{RequestID: "1", Name: "task__1.v2:latest", Keep: keep, TTLSeconds: ttl}
		return ValidateSnapshotTake(&sandbox.SnapshotTake{Spec: spec}).ToAggregate()
	}
	assert.NoError(t, errorOf(true, 0))
	assert.NoError(t, errorOf(false, 60))
	assert.ErrorContains(t, errorOf(false, -1), "at least 60")
	assert.ErrorContains(t, errorOf(true, 60), "cannot be combined with keep")
}

func TestAReadySnapshot_ChangesOnlyItsExpiry(t *testing.T) {
	old := &sandbox.SandboxSnapshot{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "snap-a", ResourceVersion: "1"}}
	old.Status.Phase = "Ready"
	next := old.DeepCopy()
	next.Status.ExpiresAt = &metav1.Time{}
	assert.Empty(t, ValidateSandboxSnapshotUpdate(next, old))
	next.Status.Hash = "another"
	assert.ErrorContains(t, ValidateSandboxSnapshotUpdate(next, old).ToAggregate(), "status: Forbidden")
}
