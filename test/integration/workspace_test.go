package integration

import (
	"context"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation/delegationtest"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const declarer = "alice"

func withWorkspace(class *framework.ClassWrapper) {
	class.Workspace().Projects(v1alpha1.MountReadWrite)
}

// newStorageWorld makes a world whose namespace has storage. Beside shell, its runtime has the sandbox editor, which mounts its
// session's directory and has a targetPath. On a fake node no file is touched.
func newStorageWorld(t *testing.T) *world {
	t.Helper()
	w := &world{Cluster: shared.cluster, servers: shared.servers, t: t, namespace: shared.cluster.Namespace(t)}
	w.class = "fake-" + w.namespace
	workspace := framework.MakeWorkspace(w.namespace)
	workspace.Spec.SandboxMountRoles = append(workspace.Spec.SandboxMountRoles, omniav1alpha1.MountRole{Name: "own", Path: "own/{id}"})
	w.CreateWorkspace(t, workspace)
	class := framework.MakeClass(w.class).OnFakeNodes()
	withWorkspace(class)
	w.CreateClasses(t, class)
	w.agent = w.AgentWith(t, runtimeName, framework.MakeToolRegistry("tools", w.namespace).Sandbox("shell", w.class).
		Sandbox("editor", w.class).SessionWorkspace().TargetPath("projects/site"))
	// A server has heard of the Workspace once it knows the role that only the Workspace has.
	body := framework.MakeAcquire(runtimeName, "s", handle)
	body.Spec.Declaration = &v1alpha1.Declaration{Mounts: []v1alpha1.DeclaredMount{{Role: "own", ID: "any"}}}
	for _, server := range w.direct() {
		framework.Eventually(t, framework.NoticeTimeout, "a server knows the Workspace", func(ctx context.Context) (metav1.StatusReason, error) {
			_, err := server.SandboxV1alpha1().SandboxClaims(w.namespace).Acquire(ctx, v1alpha1.AnyClaim, body, metav1.CreateOptions{})
			return apierrors.ReasonForError(err), nil
		}, func(reason metav1.StatusReason) bool { return reason == v1alpha1.StatusReasonDelegationRefused })
	}
	return w
}

// withoutDefaultStorageClass leaves the cluster without one, until restore is called or the test ends.
func (w *world) withoutDefaultStorageClass() (restore func()) {
	defaultClass := func(ctx context.Context) (string, error) {
		volume, err := workspacepod.Volume(framework.MakeWorkspace(w.namespace), "")
		require.NoError(w.t, err)
		err = w.Client.Create(ctx, volume, client.DryRunAll)
		return ptr.Deref(volume.Spec.StorageClassName, ""), err
	}
	name, err := defaultClass(w.t.Context())
	require.NoError(w.t, err)
	mark := func(value string) {
		_, err := w.Kubectl(context.WithoutCancel(w.t.Context()), "annotate", "--overwrite", "storageclass", name,
			"storageclass.kubernetes.io/is-default-class="+value)
		require.NoError(w.t, err)
	}
	restore = sync.OnceFunc(func() { mark("true") })
	w.t.Cleanup(restore)
	mark("false")
	framework.Eventually(w.t, framework.NoticeTimeout, "a new volume gets no StorageClass", defaultClass, func(got string) bool { return got == "" })
	return restore
}

func TestStorage_NoDefaultStorageClass_PendingUntilThereIsOne(t *testing.T) {
	w := newStorageWorld(t)
	restore := w.withoutDefaultStorageClass()
	asked, err := w.acquireNow(w.agent, "s")
	require.NoError(t, err)
	claim := w.Claim(t, w.namespace, asked.ClaimName, func(c *v1alpha1.SandboxClaim) bool {
		return strings.Contains(framework.Message(c), "has no StorageClass: give the cluster a default one")
	})
	assert.Equal(t, v1alpha1.PhasePending, claim.Status.Phase)
	assert.Equal(t, v1alpha1.ReasonWaitingForStorage, framework.Reason(claim))
	restore()
	w.Claim(t, w.namespace, claim.Name, framework.Bound)
}

func TestStorage_Disabled_FailsAndSaysWhatToSet(t *testing.T) {
	t.Parallel()
	w := newWorld(t, withWorkspace)
	workspace := framework.MakeWorkspace(w.namespace)
	workspace.Spec.Storage.Enabled = ptr.To(false)
	w.CreateWorkspace(t, workspace)
	_, err := w.helper().Acquire(t.Context(), spec("s"))
	require.ErrorContains(t, err, v1alpha1.ReasonNoWorkspaceStorage)
	require.ErrorContains(t, err, "Set its spec.storage.enabled to true")
}

// declare has the agent declare a project for session s, and gives the answer and its audit event.
func (w *world) declare(token string) (*v1alpha1.SandboxAcquire, auditv1.Event, error) {
	body, answer := framework.MakeAcquire(runtimeName, "s", handle), &v1alpha1.SandboxAcquire{}
	body.Spec.Declaration = framework.Declare("site")
	result, id := w.call(v1alpha1.AnyClaim, "acquire", body, token)
	return answer, audited(w.t, id), result.Into(answer)
}

func TestDelegation_ThroughTheAggregator_OnlyAValidTokenDeclares(t *testing.T) {
	t.Parallel()
	const annotation = "sandbox.omnia/declared-by"
	w := newStorageWorld(t)
	sign, valid := shared.issuer.Sign, shared.issuer.Claims(declarer, "s", runtimeName, w.namespace)
	tokens := []string{sign(valid)}
	answer, event, err := w.declare(tokens[0])
	require.NoError(t, err)
	assert.Equal(t, declarer, event.Annotations[annotation])
	assert.Equal(t, declarer, w.Claim(t, w.namespace, answer.Status.ClaimName, framework.Bound).Spec.DeclaredBy)

	for says, token := range map[string]string{
		"has no delegation token": "",
		"another session (sid)":   sign(valid.With("sid", "another")),
		"has no kid":              sign(valid, delegationtest.WithoutKeyID()),
		"(alg) is not RS256":      sign(valid, delegationtest.WithAlgorithm("HS256")),
		"expired at":              sign(valid.With("exp", time.Now().Add(-time.Minute).Unix())),
	} {
		_, event, err := w.declare(token)
		require.ErrorContains(t, err, says)
		assert.Equal(t, v1alpha1.StatusReasonDelegationRefused, apierrors.ReasonForError(err), says)
		assert.EqualValues(t, http.StatusForbidden, event.ResponseStatus.Code, says)
		assert.NotContains(t, event.Annotations, annotation, says)
		if token != "" {
			tokens = append(tokens, token)
		}
	}
	for _, file := range []string{shared.auditLog, w.servers.List[0].LogFile(), w.servers.List[1].LogFile()} {
		log, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, token := range tokens {
			assert.Zero(t, strings.Count(string(log), strings.Split(token, ".")[2]), "a token's signature is in %s", file)
		}
	}
}

// get reads an object of the world's namespace.
func (w *world) get(name string, into client.Object) client.Object {
	w.t.Helper()
	require.NoError(w.t, w.Client.Get(w.t.Context(), client.ObjectKey{Namespace: w.namespace, Name: name}, into))
	return into
}

// records has the server write a WorkspaceDirectory and a ProjectVersion.
func (w *world) records() (directory, version client.Object) {
	w.t.Helper()
	claim := w.boundAs("s", "editor/default")
	begun, err := w.agent.SandboxV1alpha1().SandboxClaims(w.namespace).Sync(w.t.Context(), claim.Name,
		&v1alpha1.SandboxSync{Spec: v1alpha1.SandboxSyncSpec{WaitSeconds: ptr.To[int32](0)}}, metav1.CreateOptions{})
	require.NoError(w.t, err)
	return w.get(claim.Name, &v1alpha1.WorkspaceDirectory{}), w.get(begun.Status.Version, &v1alpha1.ProjectVersion{})
}

func TestRecords_WrittenByClusterAdmin_Forbidden(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t)
	directory, version := w.records()
	patch := func(record client.Object, text string) error {
		return w.Client.Patch(t.Context(), record, client.RawPatch(types.MergePatchType, []byte(text)))
	}
	for what, err := range map[string]error{
		"a new directory":      w.Client.Create(t.Context(), asNew(directory)),
		"a directory's spec":   patch(directory, `{"spec":{"sessionPath":"sessions/theirs"}}`),
		"a directory's status": patch(directory, `{"status":{"claimUID":"another"}}`),
		"a new version":        w.Client.Create(t.Context(), asNew(version)),
		"a version's spec":     patch(version, `{"spec":{"project":"projects/theirs"}}`),
		"a version's status":   patch(version, `{"status":{"phase":"Completed"}}`),
	} {
		require.ErrorContains(t, err, "only the server can write", what)
		assert.True(t, apierrors.IsForbidden(err), "%s: %v", what, err)
	}
	for _, record := range []client.Object{directory, version} {
		assert.NoError(t, patch(record, `{"metadata":{"labels":{"team":"a"}}}`))
	}
}

func TestRecords_AgentRuntimeDeleted_ItsDirectoryGoes(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t)
	answer, _, err := w.declare(shared.issuer.Sign(shared.issuer.Claims(declarer, "s", runtimeName, w.namespace)))
	require.NoError(t, err)
	directory := w.get(answer.Status.ClaimName, &v1alpha1.WorkspaceDirectory{})
	require.NoError(t, w.Client.Delete(t.Context(), framework.MakeRuntime(runtimeName, w.namespace).Obj()))
	w.Gone(t, directory)
}

// No pod can be created in a namespace that is being deleted, so nothing there may wait for one.
func TestNamespace_DeletedWithFilesToRemove_Ends(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t)
	directory, version := w.records()
	for _, owner := range []client.Object{directory, version, w.get(w.bound("s").Status.SandboxName, &v1alpha1.Sandbox{})} {
		require.Contains(t, owner.GetFinalizers(), v1alpha1.FinalizerFiles, "%T", owner)
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: w.namespace}}
	require.NoError(t, w.Client.Delete(t.Context(), namespace))
	w.Gone(t, namespace)
}
