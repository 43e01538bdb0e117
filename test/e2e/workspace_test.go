package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// texts are files by their paths.
type texts = map[string]string

// storage says how a world with a workspace volume differs from the usual one.
type storage struct {
	session     bool
	targetPath  string
	projects    v1alpha1.MountAccess
	accessModes []string
	class       func(*framework.ClassWrapper)
}

// storageWorld is a world whose sandboxes have a workspace.
type storageWorld struct {
	*world
	volume framework.Volume
}

func newStorageWorld(t *testing.T, with storage) *storageWorld {
	t.Helper()
	require.NoError(t, shared.prepared)
	w := &world{Cluster: shared.cluster, t: t, namespace: shared.cluster.Namespace(t)}
	workspace := framework.MakeWorkspace(w.namespace)
	workspace.Spec.Storage.AccessModes = with.accessModes
	w.CreateWorkspace(t, workspace)
	class := framework.MakeClass(w.namespace).OnRealNodes().Workspace().Projects(with.projects)
	if with.class != nil {
		with.class(class)
	}
	w.CreateClasses(t, class)
	registry := framework.MakeToolRegistry("tools", w.namespace).Sandbox("shell", w.namespace).TargetPath(with.targetPath)
	if with.session {
		registry.SessionWorkspace()
	}
	w.agent = w.AgentWith(t, runtimeName, registry)
	volume, err := w.VolumeOf(t.Context(), workspace)
	require.NoError(t, err)
	out := &storageWorld{world: w, volume: volume}
	out.setTimeouts(`"releaseGrace":"1s","mountReleaseGrace":"1s"`)
	return out
}

func (w *storageWorld) kubectl(args ...string) string {
	w.t.Helper()
	out, err := w.Kubectl(w.t.Context(), append([]string{"--namespace", w.namespace}, args...)...)
	require.NoError(w.t, err)
	return out
}

// run runs a script in a sandbox's workspace.
func (w *storageWorld) run(claim *v1alpha1.SandboxClaim, script string) string {
	w.t.Helper()
	out, err := w.Shell(w.t.Context(), w.PodOf(w.t, w.namespace, claim.UID), framework.WorkspacePath, script)
	require.NoError(w.t, err)
	return out
}

func (w *storageWorld) read(directory string) texts {
	w.t.Helper()
	files, err := w.volume.Read(directory)
	require.NoError(w.t, err)
	return files
}

func (w *storageWorld) folderOf(claim *v1alpha1.SandboxClaim) string {
	return filepath.Join(w.volume.Root, claim.Status.VolumeSubPath)
}

func (w *storageWorld) sandboxOf(claim *v1alpha1.SandboxClaim) *v1alpha1.Sandbox {
	w.t.Helper()
	sandbox, err := w.SandboxOf(w.t.Context(), w.namespace, claim.UID)
	require.NoError(w.t, err)
	require.NotNil(w.t, sandbox)
	return sandbox
}

// setTimeouts changes fields of the runtime's spec.sandbox.
func (w *storageWorld) setTimeouts(fields string) {
	w.t.Helper()
	w.kubectl("patch", "agentruntime", runtimeName, "--type=merge", "--patch", `{"spec":{"sandbox":{`+fields+`}}}`)
}

// release ends a claim's conversation, and waits until the claim is gone.
func (w *storageWorld) release(claim *v1alpha1.SandboxClaim) {
	w.t.Helper()
	require.NoError(w.t, w.helper().ReleaseSession(w.t.Context(), runtimeName, claim.Spec.SessionID))
	w.Gone(w.t, claim)
}

func declaring(id string) v1alpha1.SandboxAcquireSpec {
	asked := spec("s")
	asked.Declaration = framework.Declare(id)
	return asked
}

func TestWorkspace_OfASession_OutlivesItsSandboxesAndGoesWithItsRecord(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{session: true})
	first := w.bound("s")
	w.run(first, "echo hello > /workspace/a")
	firstPod := w.PodOf(t, w.namespace, first.UID).UID
	w.release(first)

	second := w.bound("s")
	assert.Equal(t, "hello\n", w.run(second, "cat /workspace/a"))
	assert.NotEqual(t, firstPod, w.PodOf(t, w.namespace, second.UID).UID)
	sandbox := w.sandboxOf(second)
	w.kubectl("delete", "sbclaim", second.Name)
	w.Gone(t, sandbox)
	assert.Contains(t, w.kubectl("get", "wsdir"), second.Name)
	assert.FileExists(t, filepath.Join(w.folderOf(second), "a"))

	w.kubectl("delete", "wsdir", second.Name, "--timeout="+framework.GoneTimeout.String())
	assert.NoDirExists(t, w.folderOf(second))
}

// The volume is one that a single node holds, so the scheduler must take the first pod although it has none to stand beside.
func TestWorkspace_FromAPoolOnReadWriteOnce_OnlyTheEndedSandboxLosesItsDirectory(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{accessModes: []string{string(corev1.ReadWriteOnce)}})
	w.Create(t, framework.MakePool(w.namespace, runtimeName, "shell", 1))
	free := w.FreeSandboxes(t, w.namespace, 1)[0]
	ended := w.bound("ended")
	assert.Equal(t, free.Name, ended.Status.SandboxName)
	assert.NotNil(t, w.PodOf(t, w.namespace, ended.UID).Spec.Affinity)
	w.run(ended, "mkdir locked; touch locked/a; chmod 0 locked")
	require.FileExists(t, filepath.Join(w.folderOf(ended), "locked/a"))
	w.kubectl("delete", "sbclaim", ended.Name)

	other := w.bound("other")
	assert.Empty(t, w.run(other, "ls -A; touch b"))
	w.Gone(t, &free)
	assert.NoDirExists(t, w.folderOf(ended))
	assert.FileExists(t, filepath.Join(w.folderOf(other), "b"))
}

func TestWorkspace_VolumeNotWritable_FailsUntilItsOwnerIsChanged(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{})
	require.NoError(t, os.Chmod(w.volume.Root, 0o755))
	_, err := w.helper().Acquire(t.Context(), spec("s"))
	require.ErrorContains(t, err, v1alpha1.ReasonVolumeNotWritable)
	require.ErrorContains(t, err, "chown")

	require.NoError(t, os.Chown(w.volume.Root, framework.SandboxUser, framework.SandboxUser))
	w.kubectl("delete", "sbclaim", "--all")
	w.run(w.bound("s"), "touch a")
}

func TestDeclaredProject_IsEditedInPlace_AndNeverReplacedUnnoticed(t *testing.T) {
	t.Parallel()
	const site = framework.ProjectsFolder + "/site"
	w := newStorageWorld(t, storage{})
	person := w.Caller(w.namespace)
	refused := func(asked v1alpha1.SandboxAcquireSpec, code int32, reason metav1.StatusReason, says string) {
		t.Helper()
		_, err := person.Acquire(t.Context(), asked)
		var answer *apierrors.StatusError
		require.ErrorAs(t, err, &answer)
		assert.Equal(t, code, answer.ErrStatus.Code)
		assert.Equal(t, reason, answer.ErrStatus.Reason)
		assert.Contains(t, answer.ErrStatus.Message, says)
	}
	require.NoError(t, w.volume.Write(site, texts{"index": "one\n"}))
	claim := w.boundFor(person, declaring("site"))
	w.run(claim, "echo two >> index")
	assert.Equal(t, texts{"index": "one\ntwo\n"}, w.read(site))
	refused(declaring("missing"), http.StatusConflict, v1alpha1.StatusReasonDeclarationMismatch, "project site")
	assert.Equal(t, claim.UID, w.bound("s").UID, "a plain acquire finds the claim while it exists")

	w.release(claim)
	refused(spec("s"), http.StatusGone, v1alpha1.StatusReasonSandboxEnded, "project site")
	refused(declaring("missing"), http.StatusNotFound, v1alpha1.StatusReasonMountNotFound, "create it, or declare another")
	assert.NoDirExists(t, w.volume.Path(framework.ProjectsFolder, "missing"))
	refused(spec("s"), http.StatusGone, v1alpha1.StatusReasonSandboxEnded, "project site")
	assert.Equal(t, "one\ntwo\n", w.run(w.boundFor(person, declaring("site")), "cat index"))
}

func TestDeclaredProject_ReadOnly_IsReadAndNotWritten(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t, storage{projects: v1alpha1.MountReadOnly})
	require.NoError(t, w.volume.Write(framework.ProjectsFolder+"/site", texts{"index": "one"}))
	claim := w.boundFor(w.Caller(w.namespace), declaring("site"))
	assert.Contains(t, w.run(claim, "! rm -f index 2>&1"), "Read-only file system")
	assert.Equal(t, "one", w.run(claim, "cat index"))
}
