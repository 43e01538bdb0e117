package formats

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/browsersession"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys/keystore"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var recordAs = flag.String("record", "", "have this tree's server write a new fixture of this name, such as format-3")

// world is a server, and the namespace of a fixture.
type world struct {
	*framework.Cluster
	t         *testing.T
	servers   *framework.Servers
	namespace string
}

// newWorld starts a server that has testSeal, and creates the namespace.
func newWorld(t *testing.T, namespace string) *world {
	w := &world{Cluster: framework.Get(t), t: t, namespace: namespace}
	w.servers = framework.StartServers(t, w.Cluster, framework.ServerOptions{})
	require.NoError(t, w.LoadSampleImages(t.Context()))
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: framework.SystemNamespace, Name: keystore.SecretName},
		Data:       map[string][]byte{"seal-1": testSeal[:]},
	}
	w.kubectl("delete", "--ignore-not-found", "namespace/"+namespace) // the fixture fixes its name, so it must not exist
	w.whileStopped(func() {
		require.NoError(t, w.Client.Delete(t.Context(), secret.DeepCopy()))
		w.CreateUntilEnd(t, secret)
	})
	w.CreateUntilEnd(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}})
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.Describe(context.Background(), namespace))
		}
	})
	w.ServiceAccount(t, namespace, "default")
	w.Create(t, framework.AllowSessions(namespace))
	return w
}

func (w *world) whileStopped(do func()) {
	server := w.servers.List[0]
	require.NoError(w.t, server.Stop())
	do()
	require.NoError(w.t, errors.Join(server.Start(w.t.Context()), w.WaitServed(w.t.Context())))
}

func (w *world) kubectl(args ...string) string {
	w.t.Helper()
	out, err := w.Kubectl(w.t.Context(), append([]string{"--namespace", w.namespace}, args...)...)
	require.NoError(w.t, err)
	return out
}

// acquire returns the claim of a handle, once it is Bound.
func (w *world) acquire(handle string) *v1alpha1.SandboxClaim {
	w.t.Helper()
	caller := w.Caller(w.namespace)
	caller.Deadline = framework.PodTimeout
	sandbox, err := caller.Acquire(w.t.Context(), v1alpha1.SandboxAcquireSpec{AgentRuntime: runtimeName, SessionID: session, Handle: handle})
	require.NoError(w.t, err)
	return w.Claim(w.t, w.namespace, sandbox.Name, framework.Bound)
}

// run runs a script in a sandbox's workspace.
func (w *world) run(claim *v1alpha1.SandboxClaim, script string) string {
	w.t.Helper()
	out, err := w.Shell(w.t.Context(), w.PodOf(w.t, w.namespace, claim.UID), framework.WorkspacePath, script)
	require.NoError(w.t, err)
	return out
}

func (w *world) etcdPrefix() string { return w.servers.EtcdPrefix() + "/" + v1alpha1.GroupName + "/" }

func TestRecord(t *testing.T) {
	if *recordAs == "" {
		t.Skip("it writes a fixture, and runs only with -record")
	}
	folder := filepath.Join("testdata", *recordAs)
	require.NoDirExists(t, folder, "a fixture is never written again")
	w := newWorld(t, *recordAs)
	workspace := framework.MakeWorkspace(w.namespace)
	w.CreateWorkspace(t, workspace)
	volume, err := w.VolumeOf(t.Context(), workspace)
	require.NoError(t, err)
	require.NoError(t, volume.Write(project, map[string]string{"index": "original", "gone": "removed by the promotion"}))
	w.createSandboxes()
	w.signIn()
	w.runAgentSession()

	claim := w.acquire(handle)
	w.run(claim, "printf promoted >index; rm gone; printf added >new")
	_, err = w.Caller(w.namespace).Sync(t.Context(), claim.Name, v1alpha1.PromotionOptions{})
	require.NoError(t, err)
	w.run(claim, "printf 'not yet promoted' >draft")

	w.saveEtcd(filepath.Join(folder, "etcd"))
	text, err := yaml.Marshal(surroundings{RecordedAt: time.Now().UTC(), Host: w.hostObjects(), Volume: readVolume(t, volume.Root)})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(folder, "surroundings.yaml"), text, 0o644))
}

// createSandboxes creates both kinds of class, a pool with a free Sandbox, and the claim of a session's directory.
func (w *world) createSandboxes() {
	t, namespace := w.t, w.namespace
	browsers, err := w.BrowserClasses(namespace, framework.MakeClass("").OnFakeNodes())
	require.NoError(t, err)
	registry := framework.MakeToolRegistry("tools", namespace).
		Sandbox("shell", namespace).TargetPath(project).
		Sandbox("notes", namespace).SessionWorkspace().
		SandboxOf("warm", v1alpha1.SandboxClassKind, "warm").
		SandboxOf("browser", v1alpha1.SandboxClassKind, "browser").Binds("site")
	w.Create(t, framework.MakeClass(namespace).OnRealNodes().Workspace().Cluster(), browsers[0], browsers[1],
		framework.MakeClass("warm").OnFakeNodes().In(namespace), registry.Obj(),
		framework.MakeRuntime(runtimeName, namespace).ToolRegistry("tools").IdleTimeout(time.Hour).Obj(),
		framework.MakePool(namespace, runtimeName, "warm", 1))
	w.FreeSandboxes(t, namespace, 1)
	w.run(w.acquire("notes/default"), "printf remembered >note")
}

// signIn stores browserState for the Connection site. The test plays the browser of the enrolment, whose pod is on a fake node.
func (w *world) signIn() {
	t, ctx := w.t, w.t.Context()
	w.Create(t, append(framework.MaySignIn(w.namespace, "person"), (&framework.Tracker{}).ForumConnection(w.namespace, "/login"))...)
	status, err := framework.Enrol(ctx, w.AsPerson("person"), w.namespace)
	require.NoError(t, err)
	pod := w.PodOf(t, w.namespace, status.ClaimUID)
	browser, err := w.AsPod(ctx, pod)
	require.NoError(t, err)
	require.Equal(t, "204 ", browser.Call(ctx, w.servers.List[0], http.MethodPut, browsersession.StorePath, browserState))
	require.NoError(t, w.Exit(ctx, pod, 0))
	w.Claim(t, w.namespace, status.ClaimName, framework.InPhase(v1alpha1.PhaseCompleted))
}

// runAgentSession creates an object of each kind that governs sessions, and a session that is suspended.
func (w *world) runAgentSession() {
	t, namespace := w.t, w.namespace
	w.Create(t, framework.MakeTier(namespace), framework.MakeAgent("coder", namespace, namespace, framework.AgentWorkspace),
		&v1alpha1.SovereigntyPolicy{
			ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.SovereigntyPolicyName},
			Spec:       v1alpha1.SovereigntyPolicySpec{ModelHosts: []string{"models.example.com"}},
		},
		framework.MakeRevocation(namespace, "another", v1alpha1.RevocationBlock), framework.MakeSession("task", namespace, "coder"))
	w.Session(t, namespace, "task", framework.Running)
	require.NoError(t, w.SetSuspend(t.Context(), namespace, "task", true))
	w.Session(t, namespace, "task", func(s *v1alpha1.AgentSession) bool { return s.Status.Phase == v1alpha1.SessionSuspended })
}

func (w *world) saveEtcd(folder string) {
	etcd, err := w.Etcd()
	require.NoError(w.t, err)
	defer func() { _ = etcd.Close() }()
	all, err := etcd.Get(w.t.Context(), w.etcdPrefix(), clientv3.WithPrefix())
	require.NoError(w.t, err)
	for _, entry := range all.Kvs {
		file := filepath.Join(folder, strings.TrimPrefix(string(entry.Key), w.etcdPrefix())+".json")
		require.NoError(w.t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, entry.Value, 0o644)))
	}
}

func (w *world) hostObjects() []unstructured.Unstructured {
	var all []unstructured.Unstructured
	for _, kind := range [][2]string{{"Workspace", w.namespace}, {"ToolRegistry", "tools"}, {"AgentRuntime", runtimeName}} {
		var object unstructured.Unstructured
		object.SetAPIVersion("omnia.altairalabs.ai/v1alpha1")
		object.SetKind(kind[0])
		require.NoError(w.t, w.Client.Get(w.t.Context(), client.ObjectKey{Namespace: w.namespace, Name: kind[1]}, &object))
		object.SetManagedFields(nil)
		object.SetResourceVersion("")
		delete(object.Object, "status")
		all = append(all, object)
	}
	return all
}

func readVolume(t *testing.T, root string) []volumeEntry {
	var all []volumeEntry
	files := os.DirFS(root)
	require.NoError(t, fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		info, err := entry.Info()
		require.NoError(t, err)
		out := volumeEntry{Path: path, Folder: entry.IsDir(), Mode: fmt.Sprintf("%o", info.Mode().Perm()), Modified: info.ModTime().UTC()}
		if !out.Folder {
			text, err := fs.ReadFile(files, path)
			require.NoError(t, err)
			require.True(t, utf8.Valid(text), "%s is not text", path)
			out.Text = string(text)
		}
		all = append(all, out)
		return nil
	}))
	return all
}
