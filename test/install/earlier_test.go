package install

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// The releases that the upgrades begin at, by the format that they store. Each has a test whose name begins with
// TestUpgrade_FromFormat and its number.
const (
	format1 = "93000ef"
	format2 = "f463fdf"
	format3 = "c1ed730"
	format4 = "20080774"
)

var fromEarlier = flag.Bool("earlier", false, "build earlier commits from git's history, and upgrade from them")

// withEarlier returns a person on an empty cluster, in whose folder "earlier" has the files of a commit.
func withEarlier(t *testing.T, commit string) person {
	cluster := framework.Get(t)
	if !*fromEarlier {
		t.Skip("it builds an earlier commit: run make test-upgrade")
	}
	p := person{world: &world{Cluster: cluster, t: t}, dir: t.TempDir()}
	p.kubeconfig = p.Info.Kubeconfig()
	p.Vacate(t)
	p.does(`set -o pipefail; mkdir earlier; git -C "$ROOT" archive $1 | tar -xC earlier`, commit)
	require.NoError(t, p.LoadSampleImages(t.Context()))
	return p
}

func TestUpgrade_FromFormat3_SandboxesKeysAndVariablesAreKept_AndItsClientsWork(t *testing.T) {
	p := installsEarlier(t, format3)
	a := p.in(t).initsWithEarlierKey()
	a.createsWithVariable("running")
	suspended := a.createsWithVariable("suspended")
	require.NoError(t, suspended.Suspend(t.Context()))
	read := func(ctx context.Context) (*v1alpha1.Sandbox, error) {
		return a.SandboxOf(ctx, a.namespace, suspended.UID)
	}
	atRest := func(s *v1alpha1.Sandbox) bool { return s != nil && s.AtRest() }
	framework.Eventually(t, framework.GoneTimeout, "the suspended Sandbox is at rest", read, atRest)
	before := a.runningSandboxes()
	require.Len(t, before, 1)

	p.upgradesEverySort()
	assert.Equal(t, before, a.runningSandboxes())
	for _, session := range []string{"running", "suspended"} {
		said := a.runsInSession(session, `printf "$GREETING, "; cat file`)
		assert.Contains(t, said, fmt.Sprintf("sealed for %[1]s, written by %[1]s", session))
	}
}

func TestUpgrade_FromFormat2_SandboxesKeepPodsFilesAndAddresses_AndItsClientsWork(t *testing.T) {
	installsEarlier(t, format2).upgradesEverySort()
}

// installsEarlier builds and installs a commit as v0.0.1, and builds this tree as v0.0.2.
func installsEarlier(t *testing.T, commit string) person {
	p := withEarlier(t, commit)
	require.NoError(t, p.LoadBusyboxImage(t.Context()))
	// Without this link, format 3's make browser-image writes its program where it does not look for it.
	p.does("ln -s ../../bin earlier/cmd/sandbox-browser/bin")
	p.does(`make -C earlier release browser-image VERSION=v0.0.1 PLATFORMS=linux/$ARCH DIST="$PWD/v0.0.1"
		go -C "$ROOT" run ./hack/cluster load "$PWD"/v0.0.1/images/*.tar "$PWD/earlier/bin/sandbox-browser.tar"
		tar -xzf v0.0.1/kubectl-sandbox_linux_$ARCH.tar.gz`)
	p.releases("v0.0.2")
	p = p.installs(t, applyInstallYAML)
	p.does("kubectl delete sbclaim -n $NS --all --cascade=foreground") // that of the greeting would end at any time
	return p
}

// upgradesEverySort upgrades while a sandbox of each sort runs, and checks that they and the earlier clients work.
func (p person) upgradesEverySort() {
	t := p.t
	kept := p.keeps()
	sorts := p.createsEverySort()
	before := p.runningSandboxes()
	t.Logf("before the upgrade:\n%s", strings.Join(before, "\n"))

	caller := p.Caller(p.namespace)
	stop := framework.Steadily(t, 5, func(ctx context.Context, _ int) error {
		sandbox, err := caller.Acquire(ctx, ofSort("plain"))
		if err == nil && sandbox.UID != sorts["plain"].UID {
			return fmt.Errorf("the handle has another claim: %s", sandbox.UID)
		}
		return err
	})
	p.rollsOutRelease("v0.0.2")
	p.sees("Client Version: v0.0.1\nServer Version: v0.0.2", "kubectl sandbox version")
	woken := p.acquires("suspended") // which takes the new leader
	tally := stop()
	t.Logf("%d acquires during the upgrade, %d failed; the longest took %s", tally.Count, len(tally.Failures), tally.Longest)
	assert.Empty(t, tally.Failures)

	assert.Subset(t, p.runningSandboxes(), before)
	assert.Equal(t, sorts["suspended"].UID, woken.UID)
	assert.Equal(t, "kept", p.does("kubectl sandbox shell -n $NS $1 -- cat file", kept))
	for _, sort := range sortsWithAFile {
		assert.Equal(t, sort, p.inPod(p.acquires(sort), "cat "+fileOf(sort)))
	}
	_, err := caller.Sync(t.Context(), sorts["copy"].Name, v1alpha1.PromotionOptions{})
	assert.NoError(t, err, "a copy of the earlier version is promoted by this one")
	p.in(t).inits().withToken().runsEarlierClients()
}

// rollsOutRelease replaces the installation with another version, which has a snapshot store.
func (p person) rollsOutRelease(version string) {
	p.does(`kubectl apply --server-side --force-conflicts -f $1/omnia-crds.yaml
		kubectl apply --server-side -f $1/install.yaml
		for workload in statefulset/sandbox-apiserver deployment/sandbox-gateway; do
			kubectl rollout status -n sandbox-system $workload --timeout=5m
		done`, version)
	p.does(awaitStore)
}

// initsWithEarlierKey has the earlier plugin create a runtime whose sandboxes can be suspended, and a key for it.
func (p person) initsWithEarlierKey() agent {
	p.does("kubectl sandbox init -n $NS --e2b --image $1 --apply", framework.BusyboxImage)
	a := p.withToken()
	a.token = p.does(`eval "$(kubectl sandbox key create -n $NS my-agent 2>/dev/null)"; echo "$E2B_API_KEY"`)
	require.NotEmpty(p.t, a.token, "kubectl sandbox key create has failed")
	return a
}

// createsWithVariable gives a session a sandbox that has the variable GREETING and a file.
func (a agent) createsWithVariable(session string) *sandboxclient.Sandbox {
	sandbox, err := a.Caller(a.namespace).Acquire(a.t.Context(), v1alpha1.SandboxAcquireSpec{
		AgentRuntime: "my-agent", SessionID: session, Handle: "shell/default",
		Settings: &v1alpha1.SandboxSettings{Variables: map[string]string{"GREETING": "sealed for " + session}},
	})
	require.NoError(a.t, err)
	a.runsInSession(session, "printf 'written by "+session+"' >file")
	return sandbox
}

// runsInSession runs a command through the gateway, and returns the whole answer.
func (a agent) runsInSession(session, command string) string {
	a.t.Helper()
	url := fmt.Sprintf("http://%s:8080/mcp/%s/my-agent/%s", a.ip, a.namespace, session)
	said, err := framework.ToolCaller{Client: directClient, Token: a.token}.Run(a.t.Context(), url, command)
	require.NoError(a.t, err)
	return said
}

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
func (p person) createsEverySort() map[string]*v1alpha1.SandboxClaim {
	t, namespace := p.t, p.namespace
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
		framework.MakeRuntime(runtimeName, namespace).ToolRegistry("sorts").MaxConcurrent(20).Obj(),
		framework.MakePool(namespace, runtimeName, "pooled", 1),
		framework.AllowSessions(namespace), framework.MakeTier(namespace), framework.MakeAgent("coder", namespace, namespace),
		framework.MakeSession("task", namespace, "coder"))
	p.FreeSandboxes(t, namespace, 1)
	claims := map[string]*v1alpha1.SandboxClaim{"browser": p.acquires("browser")}
	for _, sort := range sortsWithAFile {
		claims[sort] = p.acquires(sort)
		p.inPod(claims[sort], "printf "+sort+" >"+fileOf(sort))
	}
	require.NoError(t, p.IdleOvernight(t.Context(), namespace, claims["suspended"].Name))
	p.Session(t, namespace, "task", framework.Running)
	return claims
}

func ofSort(sort string) v1alpha1.SandboxAcquireSpec {
	return v1alpha1.SandboxAcquireSpec{AgentRuntime: runtimeName, SessionID: sort, Handle: sort + "/default"}
}

func (p person) acquires(sort string) *v1alpha1.SandboxClaim {
	p.t.Helper()
	sandbox, err := p.Caller(p.namespace).Acquire(p.t.Context(), ofSort(sort))
	require.NoError(p.t, err)
	return p.Claim(p.t, p.namespace, sandbox.Name, framework.Bound)
}

func (p person) inPod(claim *v1alpha1.SandboxClaim, script string) string {
	p.t.Helper()
	out, err := p.Shell(p.t.Context(), p.PodOf(p.t, p.namespace, claim.UID), "/", script)
	require.NoError(p.t, err)
	return out
}

// runningSandboxes describes each Ready Sandbox that is in use by its addresses and its pod, so that any change shows.
func (p person) runningSandboxes() []string {
	all, err := p.Sandbox.SandboxV1alpha1().Sandboxes(p.namespace).List(p.t.Context(), metav1.ListOptions{})
	require.NoError(p.t, err)
	var out []string
	for _, s := range all.Items {
		if s.Spec.ClaimRef == nil || s.Status.Phase != v1alpha1.SandboxReady {
			continue
		}
		pod := p.PodOf(p.t, p.namespace, s.Spec.ClaimRef.UID)
		out = append(out, fmt.Sprintf("%s at %v: pod %s at %s, %d restarts",
			s.Name, s.Status.Addresses, pod.UID, pod.Status.PodIP, pod.Status.ContainerStatuses[0].RestartCount))
	}
	return out
}

// runsEarlierClients runs the plugin, both packages and the examples of the earlier commit.
func (a agent) runsEarlierClients() {
	assert.Regexp(a.t, "(?m)^hello$", a.does("kubectl sandbox run -n $NS -- echo hello"))
	a.does(`"$ROOT/hack/install-packages.sh"; ln -s "$ROOT/clients/typescript/node_modules" earlier/clients/typescript/
		mkdir node_modules; ln -s ../earlier/clients/typescript node_modules/omnia-sandboxes; cp earlier/examples/agent/agent.ts agent.mjs`)
	const python = "PYTHONPATH=earlier/clients/python:$ROOT/bin/python python3 -B "
	for _, example := range []string{python + "earlier/examples/agent/agent.py", "node agent.mjs"} {
		assert.Contains(a.t, a.does(a.exports()+example), "Linux", example)
	}
}

func TestUpgrade_FromFormat1_AHandleKeepsItsClaim_AndTheOldObjectsStayUntilTheyAreRemoved(t *testing.T) {
	p, ctx := withEarlier(t, format1), t.Context()
	server := filepath.Join(p.dir, "server.tar")
	_, err := image.WritePackage(ctx, filepath.Join(p.dir, "earlier"), "./cmd/sandbox-apiserver", server, image.Spec{Reference: framework.ServerImage})
	require.NoError(t, err)
	p.does(`go -C "$ROOT" run ./hack/cluster load $1
		for folder in omnia-crds overlays/local; do kubectl apply --server-side -k earlier/manifests/$folder; done`, server)
	t.Cleanup(func() {
		_, err := p.tries(context.Background(), "kubectl delete crd connections.omnia.altairalabs.ai")
		assert.NoError(t, err)
	})
	require.NoError(t, p.WaitServed(ctx))
	p.prepare()
	old := p.acquire("s")
	const oldObjects = "kubectl get -n $NS deployments,pods,services,networkpolicies -l omnia.altairalabs.ai/sandbox-claim-uid=$1 -o name"
	before := p.does(oldObjects, string(old.UID))
	require.Len(t, strings.Fields(before), 4)

	require.NoError(t, p.LoadServerImage(ctx))
	p.does(`kubectl apply --server-side --force-conflicts -k "$ROOT/manifests/omnia-crds"; kubectl apply --server-side -k "$ROOT/manifests/overlays/local"
		kubectl rollout status -n sandbox-system statefulset/sandbox-apiserver --timeout=5m`)
	now := p.acquire("s")
	assert.Equal(t, old.UID, now.UID)
	assert.Equal(t, now.Name, p.does("kubectl get sbclaim -n $NS -o jsonpath={.items[*].metadata.name}"), "there is no second claim")

	const event = "kubectl get events -n $NS --field-selector reason=LeftByEarlierVersion -o jsonpath={..message}"
	note := p.sees(old.Name+"-sandbox", event)
	t.Log(note)
	p.AfterCollector(t, p.namespace)
	assert.Equal(t, before, p.does(oldObjects, string(old.UID)))
	p.does(note[strings.Index(note, "kubectl delete"):])
	assert.Empty(t, p.does(oldObjects, string(old.UID)))
}
