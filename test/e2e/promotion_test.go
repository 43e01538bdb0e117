package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const project = "projects/site"

// snapshot has the mode and the bytes of everything in the project.
func (w *storageWorld) snapshot() texts {
	w.t.Helper()
	all, root := w.read(project), os.DirFS(w.volume.Path(project))
	require.NoError(w.t, fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		require.NoError(w.t, err)
		info, err := entry.Info()
		require.NoError(w.t, err)
		all[name] = fmt.Sprintf("%s %s", info.Mode(), all[name])
		return nil
	}))
	return all
}

// sync promotes as the agent does, and requires that it ends for this reason.
func (w *storageWorld) sync(claim *v1alpha1.SandboxClaim, how v1alpha1.PromotionOptions, reason string) v1alpha1.SandboxSyncStatus {
	w.t.Helper()
	status, err := w.helper().Sync(w.t.Context(), claim.Name, how)
	require.Equal(w.t, reason, status.Reason, "%v", err)
	return status
}

func (w *storageWorld) versions() []v1alpha1.ProjectVersion {
	w.t.Helper()
	list, err := w.Sandbox.SandboxV1alpha1().ProjectVersions(w.namespace).List(w.t.Context(), metav1.ListOptions{})
	require.NoError(w.t, err)
	return list.Items
}

func TestPromotion_Previewed_PlacesExactlyThatAndIsUndone(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{targetPath: project})
	require.NoError(t, w.volume.Write(project, texts{"same": "same", "private": "old", "bin/run": "run"}))
	require.NoError(t, errors.Join(os.Chmod(w.volume.Path(project, "private"), 0o600), os.Chmod(w.volume.Path(project, "bin/run"), 0o750),
		os.Chmod(w.volume.Path(project, "bin"), 0o700)))
	before := w.snapshot()
	claim := w.bound("s")
	w.run(claim, "printf new > private; rm -r bin; mkdir docs; printf added > docs/a")

	preview := w.sync(claim, v1alpha1.PromotionOptions{Preview: true}, v1alpha1.ReasonPreviewed)
	assert.ElementsMatch(t, []v1alpha1.ProjectChange{
		{Path: "private", Action: "Changed"}, {Path: "bin/run", Action: "Removed"}, {Path: "docs/a", Action: "Added"},
	}, preview.Changes)
	w.run(claim, "touch later")
	w.sync(claim, v1alpha1.PromotionOptions{Expect: preview.Digest}, v1alpha1.ReasonPlanChanged)
	require.Equal(t, before, w.snapshot(), "neither a preview nor a refusal changes the project")

	w.run(claim, "rm later")
	placed := w.sync(claim, v1alpha1.PromotionOptions{Expect: preview.Digest}, v1alpha1.ReasonPromoted)
	assert.Equal(t, preview.Changes, placed.Changes)
	assert.Equal(t, texts{"same": "same", "private": "new", "docs/a": "added"}, w.read(project))
	assert.Regexp(t, placed.Version+` +`+project+` +Asked +Completed +Promoted +1 +1 +1 +0 `, w.kubectl("get", "pver"))
	assert.Equal(t, placed.Version, w.bound("s").Status.LastSyncedVersion)

	_, err := w.Caller(w.namespace).Undo(t.Context(), placed.Version, v1alpha1.PromotionOptions{})
	require.NoError(t, err)
	assert.Equal(t, before, w.snapshot())
}

func TestPromotion_ChangedOnBothSides_IsRefusedOrKeepsBoth(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{targetPath: project, session: true})
	require.NoError(t, w.volume.Write(project, texts{"index": "old"}))
	claim := w.bound("s")
	w.run(claim, "printf agent > index; printf agent > other")
	require.NoError(t, w.volume.Write(project, texts{"index": "person"}))

	assert.Contains(t, w.sync(claim, v1alpha1.PromotionOptions{}, v1alpha1.ReasonConflicts).Message, "index")
	assert.Equal(t, texts{"index": "person"}, w.read(project))
	w.sync(claim, v1alpha1.PromotionOptions{Conflicts: v1alpha1.ConflictsKeepBoth}, v1alpha1.ReasonPromoted)
	assert.Equal(t, texts{"index": "person", "index.conflict-2": "agent", "other": "agent"}, w.read(project))
}

func TestPromotion_ReleasedOrIdle_TheWorkIsInTheProjectBeforeTheClaimGoes(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{targetPath: project})
	require.NoError(t, w.volume.Write(project, texts{"log": "person\n"}))
	released := w.bound("first")
	w.run(released, "echo released >> log")
	w.release(released)
	require.Equal(t, texts{"log": "person\nreleased\n"}, w.read(project))

	idle := w.bound("second")
	w.run(idle, "echo idle >> log")
	w.setTimeouts(`"idleTimeout":"1s"`)
	w.Gone(t, idle)
	assert.Equal(t, texts{"log": "person\nreleased\nidle\n"}, w.read(project), "the second agent began with the work of the first")
	var causes []v1alpha1.PromotionCause
	for _, version := range w.versions() {
		causes = append(causes, version.Spec.Cause)
	}
	assert.Equal(t, []v1alpha1.PromotionCause{v1alpha1.CauseReleased, v1alpha1.CauseFinal, v1alpha1.CauseIdle, v1alpha1.CauseFinal}, causes)
}

func TestPromotion_ReleasedWhileAFileIsWritten_TheFileArrivesAfterThePodsEnd(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{targetPath: project})
	claim := w.bound("s")
	sandbox := w.sandboxOf(claim)
	w.run(claim, "head -c 20971520 /dev/zero > results.csv; (while :; do echo row; done >> results.csv) </dev/null >/dev/null 2>&1 &")
	w.release(claim)
	w.Gone(t, sandbox)
	assert.NoDirExists(t, w.folderOf(claim))

	results, err := os.ReadFile(w.volume.Path(project, "results.csv"))
	require.NoError(t, err)
	assert.Greater(t, len(results), 20<<20)
	versions := w.versions()
	require.Len(t, versions, 2)
	assert.Equal(t, v1alpha1.ReasonPromoted, versions[1].Status.Reason)
	assert.EqualValues(t, len(results), versions[1].Status.Bytes)
}

// shrink puts an empty file system of a mebibyte in the volume's place, until the test ends.
func (w *storageWorld) shrink() {
	w.t.Helper()
	run := func(program string, args ...string) {
		out, err := exec.CommandContext(context.WithoutCancel(w.t.Context()), program, args...).CombinedOutput()
		require.NoError(w.t, err, "%s", out)
	}
	run("mount", "--types=tmpfs", "--options=size=1m,mode=0777", "tmpfs", w.volume.Root)
	w.t.Cleanup(func() { run("umount", "--lazy", w.volume.Root) })
}

func TestPromotion_VolumeFullAtTheEnd_TheWorkStaysForARetry(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{targetPath: project})
	w.shrink()
	require.NoError(t, w.volume.Write(project, texts{"index": "old"}))
	claim, bystander := w.bound("s"), w.bound("bystander")
	sandbox, other := w.sandboxOf(claim), w.sandboxOf(bystander)
	w.run(claim, "printf new > index")
	require.Contains(t, w.run(bystander, "! cp /dev/zero ballast 2>&1"), "No space left")
	w.release(claim)
	versions := w.versions()
	require.Len(t, versions, 1)
	assert.Equal(t, v1alpha1.PromotionFailed, versions[0].Status.Phase)
	assert.Equal(t, v1alpha1.ReasonVolumeFull, versions[0].Status.Reason)
	assert.Equal(t, texts{"index": "old"}, w.read(project))

	// The removal of this directory makes room. It would take the earlier one along, if that were not kept.
	w.kubectl("delete", "sbclaim", bystander.Name)
	w.Gone(t, other)
	require.FileExists(t, filepath.Join(w.folderOf(claim), "index"))
	_, err := w.Caller(w.namespace).Retry(t.Context(), versions[0].Name, v1alpha1.PromotionOptions{})
	require.NoError(t, err)
	assert.Equal(t, texts{"index": "new"}, w.read(project))
	w.Gone(t, sandbox)
	assert.NoDirExists(t, w.folderOf(claim))
}
