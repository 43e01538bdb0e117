package scenario

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	// coldWarmUp leaves out the sandboxes that start while the nodes are probed, and the first of each class.
	coldTurns, coldWarmUp = 11, 2
	poolTurns, poolWarmUp = 21, coldWarmUp
	poolSize              = 2

	theBareStart = "a bare pod until Ready"
	thePeer      = "agent-sandbox"

	// The runtimes beside the field's own, and its sandbox with a workspace.
	rootRuntime, connectedRuntime, withWorkspace = "root", "connected", "workspace"
	gatewayOnlyRuntime                           = "gateway-only"
)

// coldStarts measures each way to start a sandbox, in turns with a bare pod.
func (n installed) coldStarts(ctx context.Context) (_ report.Section, err error) {
	section := report.Section{ID: "commands-cold", Title: "Without a pool, until the first command has answered",
		About: "The default installation, and what kubectl sandbox init writes for a Debian image that is on the node. The command is true, through the gateway. " +
			"The floor is a pod of that image that only sleeps. agent-sandbox gets a pod with the same tool server on an image volume; it does not wait for a " +
			"NetworkPolicy, and the command goes straight to the pod. An agent session runs its own small image, and is timed until it is Running."}
	workspace, tier := framework.MakeWorkspace(n.namespace), framework.MakeTier(n.namespace)
	defer func() {
		err = errors.Join(err, client.IgnoreNotFound(n.Client.Delete(context.WithoutCancel(ctx), workspace)))
	}()
	err = errors.Join(n.init(ctx, rootRuntime, "--root"), n.init(ctx, connectedRuntime, "--allow="+framework.TrackerHost),
		n.init(ctx, gatewayOnlyRuntime, "--gateway-only"),
		n.init(ctx, plainRuntime, "--snapshots=false", "--transparent-network=false"),
		n.addWorkspaceSandbox(ctx), n.followSessions(ctx), n.create(ctx, []framework.Object{
			workspace, tier, framework.MakeAgent(onReal, n.namespace, tier.Name, framework.Bootstraps),
			framework.Binding(n.namespace, n.runtime+"-facade", rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:session-user"}),
		}))
	if err != nil {
		return section, err
	}
	peer, stop, err := n.startPeer(ctx, withService)
	if err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	paths := []measure.Path{
		{Name: theBareStart, Take: n.barePod("bare", false)},
		{Name: "no pool", Take: n.firstCommand(n.runtime, initSandbox)},
		{Name: thePeer, Take: func(ctx context.Context, turn int) (time.Duration, error) {
			took, err := peer.firstCommand(ctx, turn)
			return took, errors.Join(err, peer.pool.settle(ctx, 0, 0)) // its pod outlives its Sandbox
		}},
		{Name: "gatewayOnly", Take: n.firstCommand(gatewayOnlyRuntime, initSandbox)},
		{Name: "with a Connection", Take: n.firstCommand(connectedRuntime, initSandbox)},
		{Name: "without snapshots or a name server", Take: n.firstCommand(plainRuntime, initSandbox)},
		{Name: "a bare pod with a volume", Take: n.barePod("token", true)},
		{Name: "no pool, as root", Take: n.firstCommand(rootRuntime, initSandbox)},
		{Name: "with a workspace", Take: n.firstCommand(n.runtime, withWorkspace)},
		{Name: "a wake", Take: n.wake},
		{Name: "an agent session", Take: func(ctx context.Context, turn int) (time.Duration, error) {
			return withAgents{n.field}.life(ctx, onReal, turn)
		}},
	}
	times, err := measure.InTurns(ctx, coldWarmUp, n.turns(coldTurns), desynchronized(paths)...)
	if err != nil {
		return section, err
	}
	bare, ours, theirs := times[0], times[1], times[2]
	gatewayOnly, connected, plain := times[3], times[4], times[5]
	section.Rows = slices.Concat(
		beside("no pool", ours, theBareStart, bare, targets{p50: report.AtMost(2.5)}),
		beside("no pool, beside "+thePeer, ours, thePeer, theirs, targets{p50: report.AtMost(1)}),
		beside("gatewayOnly, beside "+thePeer, gatewayOnly, thePeer, theirs, targets{p50: report.AtMost(1)}),
		beside("no pool, beside a class without defaults", ours, paths[5].Name, plain, targets{p50: report.AtMost(1.3)}),
		beside("with a Connection, beside none", connected, "no Connection", ours, targets{p50: report.AtMost(1.15)}))
	for i, path := range paths[3:] {
		section.Rows = append(section.Rows, beside(path.Name, times[i+3], theBareStart, bare, targets{})...)
	}
	section.Plots = []report.Plot{distribution("A cold start", line{"no pool", ours}, line{thePeer, theirs}, line{theBareStart, bare})}
	return section, nil
}

func desynchronized(paths []measure.Path) []measure.Path {
	out := slices.Clone(paths)
	for i, path := range paths {
		out[i].Take = func(ctx context.Context, turn int) (time.Duration, error) {
			if err := desynchronize(ctx); err != nil {
				return 0, err
			}
			return path.Take(ctx, turn)
		}
	}
	return out
}

func (n installed) initClass(ctx context.Context) (*v1alpha1.SandboxClass, error) {
	return n.Sandbox.SandboxV1alpha1().SandboxClasses(n.namespace).Get(ctx, n.runtime+"-"+initSandbox, metav1.GetOptions{})
}

// initPool is the pool of init --pool.
func (n installed) initPool() pool { return n.poolOf(n.runtime) }

func (n installed) poolOf(runtime string) pool {
	kind := v1alpha1.SchemeGroupVersion.WithKind(v1alpha1.SandboxPoolKind)
	return pool{n.Bench, newObject(kind, n.namespace, runtime+"-"+initSandbox, nil)}
}

// addWorkspaceSandbox declares a copy of init's sandbox that has a workspace, and is suspended when it is idle.
func (n installed) addWorkspaceSandbox(ctx context.Context) error {
	class, err := n.initClass(ctx)
	registry := &omniav1alpha1.ToolRegistry{}
	if err := errors.Join(err, n.Client.Get(ctx, client.ObjectKey{Namespace: n.namespace, Name: n.runtime}, registry)); err != nil {
		return err
	}
	class.ObjectMeta = metav1.ObjectMeta{Namespace: n.namespace, Name: withWorkspace}
	class.Spec.Filesystem.Workspace = &v1alpha1.WorkspaceMount{MountPath: framework.WorkspacePath}
	class.Spec.SuspendIdle = true
	added := framework.MakeToolRegistry(n.runtime, n.namespace).SandboxOf(withWorkspace, v1alpha1.SandboxClassKind, withWorkspace)
	registry.Spec.Sandboxes = append(registry.Spec.Sandboxes, added.Spec.Sandboxes...)
	return errors.Join(n.Client.Create(ctx, class), n.Client.Update(ctx, registry))
}

// firstCommand returns a measurement of a new conversation's first command.
func (n installed) firstCommand(runtime, sandbox string) func(context.Context, int) (time.Duration, error) {
	caller := n.caller
	return func(ctx context.Context, turn int) (took time.Duration, err error) {
		if turn == 0 && runtime != n.runtime {
			if caller, err = n.callerOf(ctx, runtime); err != nil {
				return 0, err
			}
		}
		session := numbered(runtime+"-"+sandbox, turn)
		took, err = n.profiles.timed("a first command in "+runtime+"/"+sandbox, turn, func() error {
			return runTrue(ctx, caller, n.url(runtime, session, sandbox))
		})
		return took, errors.Join(err, n.forget(ctx, session))
	}
}

// wake measures a command in a sandbox that the last turn has suspended.
func (n installed) wake(ctx context.Context, _ int) (time.Duration, error) {
	const session = "sleeper"
	began := time.Now()
	if err := runTrue(ctx, n.caller, n.url(n.runtime, session, withWorkspace)); err != nil {
		return 0, err
	}
	took := time.Since(began)
	claim, err := n.acquire(ctx, n.agent, session, withWorkspace)
	if err != nil {
		return 0, err
	}
	return took, n.IdleOvernight(ctx, n.namespace, claim.ClaimName)
}

// barePod returns a measurement of a pod of the same image that has no probe, user namespace or NetworkPolicy. Its only volume, if any, is the token
// that a pod gets by default.
func (n installed) barePod(prefix string, withToken bool) func(context.Context, int) (time.Duration, error) {
	return func(ctx context.Context, turn int) (time.Duration, error) {
		name := numbered(prefix, turn)
		pod := n.plainPod(name)
		pod.Spec.AutomountServiceAccountToken = &withToken
		began := time.Now()
		if err := n.Client.Create(ctx, pod); err != nil {
			return 0, err
		}
		err := n.timelines.await(ctx, name, func(t *timeline) bool { return t.podReady })
		return time.Since(began), errors.Join(err, n.remove(ctx, name, pod))
	}
}

// plainPod returns a pod of the Debian image that only sleeps, and has no volume.
func (n installed) plainPod(name string) *corev1.Pod {
	pod := framework.AgentPod(n.bareNamespace, name, "", map[string]string{bareLabel: name}, "sleep", "infinity")
	pod.Spec.Containers[0].Image = framework.DebianImage
	pod.Spec.SecurityContext.RunAsUser = new(v1alpha1.DefaultUID)
	pod.Spec.AutomountServiceAccountToken = new(false)
	return pod
}

// peerWithTools is the peer with a template of init's class.
type peerWithTools struct {
	*peerField
	port     string // of the tool server
	profiles profiles
}

// startPeer gives the peer the fastest pod that has the tool server: it has no init container, and no entry in /etc/passwd.
func (n installed) startPeer(ctx context.Context, service bool) (_ peerWithTools, stop func() error, _ error) {
	class, err := n.initClass(ctx)
	if err != nil {
		return peerWithTools{}, nil, err
	}
	s := &v1alpha1.Sandbox{Spec: v1alpha1.SandboxSpec{Class: class.Spec}}
	pod := sandboxpod.Pod(s, peerName)
	sandboxpod.MountTools(pod, s, framework.ToolsImage)
	main := &pod.Spec.Containers[0]
	pod.Spec.InitContainers = nil
	main.VolumeMounts = slices.DeleteFunc(main.VolumeMounts, func(m corev1.VolumeMount) bool { return m.SubPath != "" })
	peer, err := n.StartPeer(ctx, peerFlags...)
	if err != nil {
		return peerWithTools{}, nil, err
	}
	watching, stopWatching := context.WithCancel(ctx)
	stop = func() error {
		stopWatching() // its CRDs go
		return peer.Close()
	}
	p, err := n.furnishPeer(watching, pod.Spec, service)
	if err != nil {
		return peerWithTools{}, nil, errors.Join(err, stop())
	}
	port, _ := class.Spec.ToolPort()
	return peerWithTools{p, fmt.Sprint(port.Port), n.profiles}, stop, nil
}

// firstCommand measures from the peer's SandboxClaim until its pod has answered a command.
func (p peerWithTools) firstCommand(ctx context.Context, turn int) (time.Duration, error) {
	name := numbered(peerName, turn)
	took, err := p.profiles.timed("a first command in "+thePeer, turn, func() error { return p.claimAndRun(ctx, name) })
	if err != nil {
		return 0, err
	}
	return took, p.claims().remove(ctx, name)
}

// claim returns the URL of a new claim's tool server.
func (p peerWithTools) claim(ctx context.Context, name string) (string, error) {
	if err := p.claims().make(ctx, name); err != nil {
		return "", err
	}
	addresses, _, _ := unstructured.NestedStringSlice(p.timelines.now(peerKey(peerClaim, name)).peer, "status", "sandbox", "podIPs")
	if len(addresses) == 0 {
		return "", errors.New("the peer's claim is Ready, and names no pod IP")
	}
	return "http://" + net.JoinHostPort(addresses[0], p.port), nil
}

func (p peerWithTools) claimAndRun(ctx context.Context, name string) error {
	base, err := p.claim(ctx, name)
	if err != nil {
		return err
	}
	caller := framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
	return runTrue(ctx, caller, base+"/mcp")
}

// warmStarts measures the first command of a conversation that gets a free sandbox.
func (n installed) warmStarts(ctx context.Context) (_ report.Section, err error) {
	section := report.Section{ID: "commands-warm", Title: "From a pool, until the first command has answered",
		About: "The pool is that of init --pool. It is full before each turn, and nothing else runs. The floor is an acquire from the same pool. " +
			"agent-sandbox has a full pool too, and its command goes straight to the pod."}
	peer, stop, err := n.startPeer(ctx, withService)
	if err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	ours := n.initPool()
	whenFull := func(name string, take func(context.Context, int) (time.Duration, error)) measure.Path {
		return measure.Path{Name: name, Take: func(ctx context.Context, turn int) (time.Duration, error) {
			if err := errors.Join(ours.settle(ctx, poolSize, 0), peer.pool.settle(ctx, poolSize, 0), pause(ctx, time.Second)); err != nil {
				return 0, err
			}
			return take(ctx, turn)
		}}
	}
	acquire := func(ctx context.Context, turn int) (time.Duration, error) {
		session := numbered("acquire", turn)
		took, err := n.profiles.timed("a warm acquire", turn, func() error {
			_, err := n.acquire(ctx, n.agent, session, initSandbox)
			return err
		})
		return took, errors.Join(err, n.forget(ctx, session))
	}
	const what, floor = "from a pool", "a warm acquire"
	times, err := measure.InTurns(ctx, poolWarmUp, n.turns(poolTurns),
		whenFull(what, n.firstCommand(n.runtime, initSandbox)), whenFull(floor, acquire), whenFull(thePeer, peer.firstCommand))
	if err != nil {
		return section, err
	}
	section.Rows = append(beside(what, times[0], floor, times[1], targets{p50: report.AtMost(2)}),
		beside(what+", beside "+thePeer, times[0], thePeer, times[2], targets{})...)
	return section, nil
}
