package upgrade

import (
	"fmt"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// sortsWithAFile are all sorts of sandbox but the browser, which has no shell.
var sortsWithAFile = []string{"plain", "pooled", "session", "copy", "connected", "suspended"}

// fileOf is where a sandbox of this sort keeps a file.
func fileOf(sort string) string {
	if sort == "session" || sort == "copy" || sort == "suspended" {
		return framework.WorkspacePath + "/file"
	}
	return "/tmp/file"
}

// createsEverySort runs an agent session, and a sandbox of each sort. It returns their claims by sort, which is also their session's name.
func createsEverySort(p actor.Person) map[string]*v1alpha1.SandboxClaim {
	t, namespace := p.T, p.NS
	workspace := framework.MakeWorkspace(namespace)
	p.CreateWorkspace(t, workspace)
	volume, err := p.VolumeOf(t.Context(), workspace)
	require.NoError(t, err)
	require.NoError(t, volume.Write("project", map[string]string{"index": "old"}))
	browsers, err := p.BrowserClasses(namespace, framework.MakeClass("").OnRealNodes())
	require.NoError(t, err)
	browsers[0].(*v1alpha1.SandboxClass).Spec.Connections[0].Required = false // so it starts signed out
	class := func(name string) *framework.ClassWrapper { return framework.MakeClass(name).OnRealNodes() }
	const kind = v1alpha1.SandboxClassKind
	p.Create(t, class("plain").In(namespace), class("files").Workspace().In(namespace), class("sleeps").SuspendIdle().In(namespace),
		class("connected").With(framework.Requires("docs")).In(namespace), browsers[0],
		&v1alpha1.Connection{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "docs"},
			Spec:       v1alpha1.ConnectionSpec{ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{"docs.example.com"}}},
		},
		framework.MakeToolRegistry("sorts", namespace).SandboxOf("plain", kind, "plain").SandboxOf("pooled", kind, "plain").
			SandboxOf("session", kind, "files").SessionWorkspace().SandboxOf("copy", kind, "files").TargetPath("project").
			SandboxOf("connected", kind, "connected").Binds("docs").SandboxOf("suspended", kind, "sleeps").SandboxOf("browser", kind, "browser").Obj(),
		framework.MakeRuntime(actor.RuntimeName, namespace).ToolRegistry("sorts").MaxConcurrent(20).Obj(),
		framework.MakePool(namespace, actor.RuntimeName, "pooled", 1),
		framework.AllowSessions(namespace), framework.MakeTier(namespace), framework.MakeAgent("coder", namespace, namespace),
		framework.MakeSession("task", namespace, "coder"))
	p.FreeSandboxes(t, namespace, 1)
	claims := map[string]*v1alpha1.SandboxClaim{"browser": acquires(p, "browser")}
	for _, sort := range sortsWithAFile {
		claims[sort] = acquires(p, sort)
		inPod(p, claims[sort], "printf "+sort+" >"+fileOf(sort))
	}
	require.NoError(t, p.IdleOvernight(t.Context(), namespace, claims["suspended"].Name))
	p.Session(t, namespace, "task", framework.Running)
	return claims
}

func ofSort(sort string) v1alpha1.SandboxAcquireSpec {
	return v1alpha1.SandboxAcquireSpec{AgentRuntime: actor.RuntimeName, SessionID: sort, Handle: sort + "/default"}
}

func acquires(p actor.Person, sort string) *v1alpha1.SandboxClaim {
	p.T.Helper()
	sandbox, err := p.Caller(p.NS).Acquire(p.T.Context(), ofSort(sort))
	require.NoError(p.T, err)
	return p.Claim(p.T, p.NS, sandbox.Name, framework.Bound)
}

func inPod(p actor.Person, claim *v1alpha1.SandboxClaim, script string) string {
	p.T.Helper()
	out, err := p.Shell(p.T.Context(), p.PodOf(p.T, p.NS, claim.UID), "/", script)
	require.NoError(p.T, err)
	return out
}

// runningSandboxes describes each Ready Sandbox that is in use by its addresses and its pod, so that any change shows.
func runningSandboxes(p actor.Person) []string {
	all, err := p.Sandbox.SandboxV1alpha1().Sandboxes(p.NS).List(p.T.Context(), metav1.ListOptions{})
	require.NoError(p.T, err)
	var out []string
	for _, s := range all.Items {
		if s.Spec.ClaimRef == nil || s.Status.Phase != v1alpha1.SandboxReady {
			continue
		}
		pod := p.PodOf(p.T, p.NS, s.Spec.ClaimRef.UID)
		out = append(out, fmt.Sprintf("%s at %v: pod %s at %s, %d restarts",
			s.Name, s.Status.Addresses, pod.UID, pod.Status.PodIP, pod.Status.ContainerStatuses[0].RestartCount))
	}
	return out
}
