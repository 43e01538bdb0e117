package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	scratchSandbox, sessionSandbox, projectSandbox = "scratch", "session", "project"

	project = "projects/shop"
	// editedFiles is how many files each edit changes. A promotion stages so few one after the other, in the order of their names.
	editedFiles = 40
)

// workspace is a namespace with a volume and a project, on servers that are processes of this machine.
type workspace struct {
	*framework.Cluster
	servers   *framework.Servers
	namespace string
	volume    framework.Volume
	agent     *sandboxclient.Client
	// edits is how often the project's files were edited in a sandbox.
	edits int

	mutex sync.Mutex
	// versions has the last state in etcd of each ProjectVersion, by its name, also after it was deleted.
	versions map[string]v1alpha1.ProjectVersion
}

func newWorkspace(t *testing.T, servers int) *workspace {
	if *only != "" {
		t.Skip("only some faults are played")
	}
	c := framework.Get(t)
	w := &workspace{Cluster: c, versions: map[string]v1alpha1.ProjectVersion{}}
	w.servers = framework.StartServers(t, c, framework.ServerOptions{Replicas: servers, ExtraArgs: []string{"--project-versions-kept=2"}})
	require.NoError(t, c.LoadSampleImages(t.Context()))
	w.namespace = c.Namespace(t)
	w.agent = c.Caller(w.namespace)
	w.agent.Deadline = faultTimeout
	owner := framework.MakeWorkspace(w.namespace)
	c.CreateWorkspace(t, owner)
	runtime := framework.MakeRuntime(agentName, w.namespace).ToolRegistry(registryName).MaxConcurrent(plenty).ReleaseGrace(0).
		IdleTimeout(faultsLast() + 10*faultTimeout).Obj()
	runtime.Spec.Sandbox.MountReleaseGrace = &metav1.Duration{}
	c.Create(t, runtime, framework.MakeClass("real").OnRealNodes().Workspace().In(w.namespace),
		framework.MakeToolRegistry(registryName, w.namespace).
			SandboxOf(scratchSandbox, v1alpha1.SandboxClassKind, "real").
			SandboxOf(sessionSandbox, v1alpha1.SandboxClassKind, "real").SessionWorkspace().
			SandboxOf(projectSandbox, v1alpha1.SandboxClassKind, "real").TargetPath(project).Obj())
	var err error
	w.volume, err = c.VolumeOf(t.Context(), owner)
	require.NoError(t, err)
	require.NoError(t, w.volume.Write(project, afterEdit(0)))
	w.watchVersions(t)
	return w
}

// watchVersions follows every write of a ProjectVersion. None may change the status of one that has ended.
func (w *workspace) watchVersions(t *testing.T) {
	prefix := w.servers.EtcdPrefix() + "/sandbox.omnia/projectversions/"
	writes := open(t, w.Etcd).Watch(t.Context(), prefix, clientv3.WithPrefix(), clientv3.WithFilterDelete())
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	watching.Go(func() {
		for answer := range writes {
			w.mutex.Lock()
			for _, event := range answer.Events {
				var version v1alpha1.ProjectVersion
				assert.NoError(t, json.Unmarshal(event.Kv.Value, &version))
				if before := w.versions[version.Name]; before.Status.Phase.Ended() {
					assert.Equal(t, before.Status, version.Status, "ProjectVersion %s had ended", version.Name)
				}
				w.versions[version.Name] = version
			}
			w.mutex.Unlock()
		}
	})
}

// awaitVersions waits until the ProjectVersions that there ever were are as wanted, and returns them.
func (w *workspace) awaitVersions(t *testing.T, what string, wanted func([]v1alpha1.ProjectVersion) bool) []v1alpha1.ProjectVersion {
	t.Helper()
	return framework.Eventually(t, framework.PodTimeout, what, func(context.Context) ([]v1alpha1.ProjectVersion, error) {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		return slices.Collect(maps.Values(w.versions)), nil
	}, wanted)
}

// requirePromotedOnce checks that the project has the last edit, and that each edit is whole in exactly one Completed version. A
// promotion that was begun anew after it had placed files would count fewer of them.
func (w *workspace) requirePromotedOnce(t *testing.T) {
	t.Helper()
	w.awaitVersions(t, fmt.Sprintf("each of %d edits is in one version", w.edits), func(all []v1alpha1.ProjectVersion) bool {
		whole := 0
		for _, version := range all {
			s := version.Status
			if !s.Phase.Ended() {
				return false
			}
			require.Equal(t, v1alpha1.PromotionCompleted, s.Phase, "%s: %s", version.Name, s.Message)
			// A sync whose answer was lost is asked for again, and then changes nothing.
			if figures := [...]int32{s.Added, s.Changed, s.Removed, s.Skipped, s.Conflicts}; !version.Spec.Preview && figures != [5]int32{} {
				require.Equal(t, [...]int32{1, editedFiles, 1, 0, 0}, figures, "%s: %s", version.Name, s.Message)
				whole++
			}
		}
		return whole == w.edits
	})
	require.Equal(t, afterEdit(w.edits), w.read(t, project))
}

func editedFile(i int) string   { return fmt.Sprintf("file-%02d", i) }
func addedFile(edit int) string { return fmt.Sprintf("only-%d", edit) }

// afterEdit is what the project holds after so many edits. Each changes editedFiles, adds one file and removes one.
func afterEdit(edit int) map[string]string {
	files := map[string]string{"docs/README": "never edited", addedFile(edit): "added"}
	for i := range editedFiles {
		files[editedFile(i)] = fmt.Sprintf("file %d after edit %d", i, edit)
	}
	return files
}

// edit makes the next edit in a sandbox's copy of the project.
func (w *workspace) edit(t *testing.T, directory string) {
	t.Helper()
	require.Equal(t, afterEdit(w.edits), w.read(t, directory), "the sandbox's copy of the project")
	require.NoError(t, os.Remove(w.volume.Path(directory, addedFile(w.edits))))
	w.edits++
	require.NoError(t, w.volume.Write(directory, afterEdit(w.edits)))
}

func (w *workspace) read(t *testing.T, directory string) map[string]string {
	t.Helper()
	files, err := w.volume.Read(directory)
	require.NoError(t, err, "reading %s", directory)
	return files
}

// acquire returns a session's sandbox, and its directory in the workspace's content.
func (w *workspace) acquire(t *testing.T, session, name string) (*sandboxclient.Sandbox, string) {
	t.Helper()
	sandbox, err := w.agent.Acquire(t.Context(), framework.MakeAcquire(agentName, session, name+"/default").Spec)
	require.NoError(t, err)
	claim := framework.Eventually(t, framework.FailoverTimeout, "the claim is read", func(ctx context.Context) (*v1alpha1.SandboxClaim, error) {
		return w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).Get(ctx, sandbox.Name, metav1.GetOptions{})
	}, framework.Bound)
	directory, err := filepath.Rel(w.volume.Content, filepath.Join(w.volume.Root, claim.Status.VolumeSubPath))
	require.NoError(t, err)
	require.DirExists(t, w.volume.Path(directory))
	return sandbox, directory
}

// awaitPod waits until the workspace pod of a command is as wanted.
func (w *workspace) awaitPod(t *testing.T, command, what string, wanted func(*corev1.Pod) bool) {
	t.Helper()
	framework.Eventually(t, framework.PodTimeout, what, func(ctx context.Context) (*corev1.Pod, error) {
		return w.Kube.CoreV1().Pods(w.namespace).Get(ctx, workspacepod.Name(command), metav1.GetOptions{})
	}, wanted)
}

// deletePod deletes a workspace pod without grace, so that its process outlives the object.
func (w *workspace) deletePod(ctx context.Context, command string) error {
	return w.Kube.CoreV1().Pods(w.namespace).Delete(ctx, workspacepod.Name(command), *metav1.NewDeleteOptions(0))
}

// retry makes a call until it succeeds.
func retry(t *testing.T, what string, call func(context.Context) error) {
	t.Helper()
	framework.Eventually(t, framework.PodTimeout, what, func(ctx context.Context) (any, error) { return nil, call(ctx) }, func(any) bool { return true })
}
