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
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var recordAs = flag.String("record", "", "have this tree's server write a new fixture of this name, such as format-7")

// endedProject is the project of a claim that has ended.
const endedProject = "projects/ended"

func TestRecord(t *testing.T) {
	if *recordAs == "" {
		t.Skip("it writes a fixture, and runs only with -record")
	}
	folder := filepath.Join("testdata", *recordAs)
	require.NoDirExists(t, folder, "a fixture is never written again")
	w := newServer(t, *recordAs).in(t, *recordAs)
	w.restartWith(nil)
	workspace := framework.MakeWorkspace(w.namespace)
	w.CreateWorkspace(t, workspace)
	volume, err := w.VolumeOf(t.Context(), workspace)
	require.NoError(t, err)
	require.NoError(t, volume.Write(project, map[string]string{"index": "original", "gone": "removed by the promotion"}))
	require.NoError(t, volume.Write(endedProject, map[string]string{"index": "original"}))
	w.createSandboxes()
	w.createUnusedObjects()
	kept := w.createClaimsWithSettings()
	w.endClaims()
	w.createSnapshots(kept.Key)
	w.createProposal()
	w.createReusedPod()
	w.createGroup()
	w.createListOfHosts()
	w.createDataVolume()
	w.createGPU()
	w.createPlainTCP()
	w.createHome()
	w.signIn()
	w.runAgentSession()

	claim := w.acquire(session, handle)
	w.run(claim, "printf promoted >index; rm gone; printf added >new")
	_, err = w.caller().Sync(t.Context(), claim.Name, v1alpha1.PromotionOptions{})
	require.NoError(t, err)
	w.run(claim, "printf 'not yet promoted' >draft")

	files := w.etcdFiles()
	files["surroundings.yaml"], err = yaml.Marshal(surroundings{
		RecordedAt: time.Now().UTC(), Host: w.hostObjects(), Volume: readVolume(t, volume.Root), Credentials: kept,
	})
	require.NoError(t, err)
	for name, content := range files {
		for _, local := range []string{w.Root, w.Info.Dir, volume.Root} {
			require.NotContains(t, string(content), local, "%s has a path of this machine", name)
		}
		file := filepath.Join(folder, name)
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, content, 0o644)))
	}
	require.NoError(t, os.CopyFS(filepath.Join(folder, "archives"), os.DirFS(filepath.Join(w.archives, w.namespace))))
}

// createSandboxes creates both kinds of class, a pool with a free Sandbox, and the claim of a session's directory.
func (w *world) createSandboxes() {
	t, namespace := w.t, w.namespace
	browsers, err := w.BrowserClasses(namespace, framework.MakeClass("").OnFakeNodes())
	require.NoError(t, err)
	tools := framework.MakeClass("tools").OnRealNodes().SuspendIdle().With(func(spec *v1alpha1.SandboxClassSpec) {
		spec.ToolServer = &v1alpha1.ToolServer{PublicPreviews: true}
	})
	registry := framework.MakeToolRegistry("tools", namespace).
		Sandbox("shell", namespace).TargetPath(project).
		Sandbox("notes", namespace).SessionWorkspace().
		Sandbox("ended", namespace).TargetPath(endedProject).
		Sandbox("guarded", namespace).TargetPath(guardedProject).
		SandboxOf("disk", v1alpha1.SandboxClassKind, "disk").
		SandboxOf("tools", v1alpha1.SandboxClassKind, "tools").
		SandboxOf("warm", v1alpha1.SandboxClassKind, "warm").
		SandboxOf(reused, v1alpha1.SandboxClassKind, reused).
		SandboxOf(grouped, v1alpha1.SandboxClassKind, grouped).MaxInstances(2).
		SandboxOf(listed, v1alpha1.SandboxClassKind, listed).Binds(listed).
		SandboxOf(withVolume, v1alpha1.SandboxClassKind, withVolume).
		SandboxOf(withGPU, v1alpha1.SandboxClassKind, withGPU).
		SandboxOf(withTCP, v1alpha1.SandboxClassKind, withTCP).Binds(withTCP, "internet").
		SandboxOf(withHome, v1alpha1.SandboxClassKind, withHome).TargetPath(chosenProjects).
		SandboxOf("browser", v1alpha1.SandboxClassKind, "browser").Binds("site")
	runtime := framework.MakeRuntime(runtimeName, namespace).ToolRegistry("tools").
		IdleTimeout(time.Hour).ReleaseGrace(time.Hour).MaxConcurrent(30)
	w.Create(t, framework.MakeClass(namespace).OnRealNodes().Workspace().Cluster(), browsers[0], browsers[1],
		tools.In(namespace), framework.MakeClass("warm").OnFakeNodes().In(namespace), registry.Obj(), runtime.Obj(),
		framework.MakePool(namespace, runtimeName, "warm", 1))
	w.FreeSandboxes(t, namespace, 1)
	w.run(w.acquire(session, "notes/default"), "printf remembered >note")
}

// createUnusedObjects stores the fields of classes and Connections that the fixture's sandboxes do without.
func (w *world) createUnusedObjects() {
	class := framework.MakeClass("unused").In(w.namespace)
	class.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "registry"}}
	class.Spec.User = &v1alpha1.ClassUser{Name: "agent", UID: ptr.To[int64](1000)}
	class.Spec.UserNamespace = v1alpha1.UserNamespaceAlways
	class.Spec.WorkingDir = "/testbed"
	class.Spec.ToolServer = &v1alpha1.ToolServer{Shell: "bash", MaxOutputBytes: 32768, DefaultTimeoutSeconds: 50}
	class.Spec.ToolServer.RemoveStaleLocks = new(true)
	class.Spec.Hostname = "sandbox"
	class.Spec.PriorityClassName = "batch"
	class.Spec.PodLabels = map[string]string{podKey: "label"}
	class.Spec.PodAnnotations = map[string]string{podKey: "annotation"}
	zoned := corev1.NodeSelectorRequirement{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpExists}
	class.Spec.NodeAffinity = &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{zoned}}},
	}}

	agent := framework.MakeAgent("unused", w.namespace, w.namespace)
	agent.Spec.ImagePullSecrets = class.Spec.ImagePullSecrets

	web := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "web"}}
	web.Spec.AllPublicHosts = true
	web.Spec.Requests = []v1alpha1.RequestRule{{Methods: []string{http.MethodGet}, WebSocket: true}}
	w.Create(w.t, class, agent, web)
}

// createClaimsWithSettings creates a key, and two claims with variables and a file. One runs in its second pod, and the
// other is suspended.
func (w *world) createClaimsWithSettings() credentials {
	t, ctx := w.t, w.t.Context()
	after := func(d time.Duration) *metav1.Time { return &metav1.Time{Time: time.Now().Add(d)} }
	key := callertoken.Key{Namespace: w.namespace, Name: keyName, Runtime: runtimeName}.New()
	w.Create(t, &v1alpha1.SandboxKey{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: keyName},
		Spec: v1alpha1.SandboxKeySpec{
			AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: runtimeName},
			Hash:            callertoken.HashKey(key),
			ExpiresAt:       after(24 * time.Hour),
		},
	})
	gateway := w.gateway()
	sandboxes := map[string]*sandboxclient.Sandbox{}
	for _, session := range []string{runningSession, suspendedSession} {
		spec := acquireSpec(session, toolsHandle)
		spec.KeepUntil = after(2 * time.Hour)
		spec.EndAt = after(3 * time.Hour)
		spec.Settings = &v1alpha1.SandboxSettings{
			Variables:    map[string]string{variable: variableOf(session)},
			Metadata:     map[string]string{"purpose": session},
			SuspendAtEnd: true, AutoResume: true, RequireNoEgress: true,
		}
		sandbox, err := w.caller().Acquire(ctx, spec)
		require.NoError(t, err)
		sandboxes[session] = sandbox
		script := fmt.Sprintf("cd %s; mkdir -p src; printf 'written by %s' >src/file", framework.WorkspacePath, session)
		gateway.run(key, session, script)
	}

	running := sandboxes[runningSession]
	require.NoError(t, w.Client.Delete(ctx, w.PodOf(t, w.namespace, running.UID)))
	w.claim(running.Name, disruptedAfter(time.Time{}))
	streams, err := gateway.as(key).Streams(ctx, gateway.urlOf(runningSession))
	require.NoError(t, err)

	suspended := sandboxes[suspendedSession]
	require.NoError(t, suspended.Suspend(ctx))
	w.awaitSandbox(suspended.UID, "is at rest", func(s *v1alpha1.Sandbox) bool { return s != nil && s.AtRest() })
	return credentials{Key: key, SandboxToken: streams.Token}
}

// endClaims leaves a claim that is in its release's grace, and the ProjectVersions of one that has ended.
func (w *world) endClaims() {
	t, ctx := w.t, w.t.Context()
	released, err := w.caller().Acquire(ctx, acquireSpec("released", "warm/default"))
	require.NoError(t, err)
	require.NoError(t, released.Release(ctx))
	w.FreeSandboxes(t, w.namespace, 1)

	ended, err := w.caller().Acquire(ctx, acquireSpec("ended", "ended/default"))
	require.NoError(t, err)
	w.run(w.claim(ended.Name, framework.Bound), "printf 'promoted at the end' >index")
	require.NoError(t, ended.ReleaseNow(ctx))
	w.awaitSandbox(ended.UID, "is gone", func(s *v1alpha1.Sandbox) bool { return s == nil })
}

func (w *world) awaitSandbox(claim types.UID, what string, wanted func(*v1alpha1.Sandbox) bool) {
	w.t.Helper()
	framework.Eventually(w.t, timeout, "the Sandbox "+what, func(ctx context.Context) (*v1alpha1.Sandbox, error) {
		return w.SandboxOf(ctx, w.namespace, claim)
	}, wanted)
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

// etcdFiles returns what the server has stored, by the names of the fixture's files.
func (w *world) etcdFiles() map[string][]byte {
	etcd, err := w.Etcd()
	require.NoError(w.t, err)
	defer func() { _ = etcd.Close() }()
	all, err := etcd.Get(w.t.Context(), w.etcdPrefix(), clientv3.WithPrefix())
	require.NoError(w.t, err)
	files := map[string][]byte{}
	for _, entry := range all.Kvs {
		files[filepath.Join("etcd", strings.TrimPrefix(string(entry.Key), w.etcdPrefix())+".json")] = entry.Value
	}
	return files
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
