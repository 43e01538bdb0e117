package isolation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// fullRoot is the sandbox that every world of newFullRootWorld has.
	fullRoot = "full-root"
	// machineImage has the attacker and a shell. As in the attacker's own image, /attacker is setuid root.
	machineImage = "sandbox.omnia/machine:dev"
	// unprivilegedAttacker is the copy in machineImage that is not setuid.
	unprivilegedAttacker = "/bin/attacker"

	enforceLabel = "pod-security.kubernetes.io/enforce"
	allowLabel   = v1alpha1.LabelFullRoot + "=" + v1alpha1.FullRootAllowed

	// fullRootCapabilities is not taken from internal/decision/hostobjects, so that a change there fails the test.
	fullRootCapabilities = 1<<unix.CAP_AUDIT_WRITE | 1<<unix.CAP_CHOWN | 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_FOWNER |
		1<<unix.CAP_FSETID | 1<<unix.CAP_KILL | 1<<unix.CAP_NET_BIND_SERVICE | 1<<unix.CAP_SETFCAP | 1<<unix.CAP_SETGID |
		1<<unix.CAP_SETPCAP | 1<<unix.CAP_SETUID | 1<<unix.CAP_SYS_CHROOT
)

func loadMachineImage(ctx context.Context, c *framework.Cluster) error {
	attacker, buildErr := image.Built(ctx, c.Root, framework.AttackerPackage)
	busybox, installErr := c.DebianProgram(ctx, "busybox-static", "busybox")
	if err := errors.Join(buildErr, installErr); err != nil {
		return err
	}
	links := map[string]string{}
	for _, applet := range []string{"sh", "cat", "httpd", "ln", "mkdir"} {
		links["/bin/"+applet] = "/busybox"
	}
	return c.LoadImage(ctx, filepath.Join(c.Info.Dir, "images", "machine.tar"), image.Spec{
		Reference: machineImage, Aliases: []string{permittedImage}, Binary: attacker, Setuid: true,
		Files: map[string]string{unprivilegedAttacker: attacker, "/busybox": busybox}, Links: links,
		Env: []string{"PATH=/bin"}, Folders: []string{framework.AttackerFolder},
	})
}

func asFullRoot(s *v1alpha1.SandboxClassSpec) {
	withToolServer(s)
	s.Image = machineImage
	s.FullRoot = true
}

// newFullRootWorld is newWorld in a namespace that allows full root. It also has the sandbox fullRoot.
func newFullRootWorld(t testing.TB, sandboxes map[string]change) *world {
	t.Helper()
	require.NoError(t, shared.prepared)
	namespace := shared.cluster.Namespace(t)
	label(t, namespace, enforceLabel+"=baseline", allowLabel)
	all := map[string]change{fullRoot: asFullRoot}
	maps.Copy(all, sandboxes)
	return newWorldIn(t, namespace, all)
}

func label(t testing.TB, namespace string, labels ...string) {
	t.Helper()
	_, err := shared.cluster.Kubectl(t.Context(), append([]string{"label", "--overwrite", "namespace", namespace}, labels...)...)
	require.NoError(t, err)
}

// fromAgent starts a pod of the runtime, and returns a caller in its network.
func (w *world) fromAgent() framework.ToolCaller {
	w.t.Helper()
	network, err := framework.NetworkOf(w.start(w.namespace, "agent", framework.AgentLabels(runtimeName)), "attacker")
	require.NoError(w.t, err)
	return dialing(network.Dial)
}

// TestPrivileges_NoneIsHadOrGained and the tests of the network make their attempts as full root too.
func TestFullRoot_IsConfinedToItsPod(t *testing.T) {
	t.Parallel()
	w := newFullRootWorld(t, map[string]change{"ordinary": withToolServer})
	s, other := w.bound(fullRoot, "attacker"), w.bound(fullRoot, "victim")
	free := w.StartPod(t, freePod(w.privileged(), "free"))
	m := s.machine(w.fromAgent())

	p := prove(t, "full root: it is neither the node's root nor that of another sandbox")
	own, others := rootOf(t, s.pod, "sandbox-tools"), rootOf(t, other.pod, "sandbox-tools")
	p.attempted(own != "0" && own != others, "on the node it is user %s, and the other sandbox's root is %s", own, others)
	unmapped := rootOf(t, free, "attacker")
	p.controlled(unmapped == "0", "root of a pod without a user namespace is user %s", unmapped)

	p = prove(t, "full root: it has exactly the twelve documented capabilities")
	for _, set := range []string{"CapEff", "CapPrm", "CapBnd"} {
		attempt, want := []string{"status", set}, fmt.Sprintf("%s %016x", set, fullRootCapabilities)
		got, unconfined := m.tryAs("root", attempt)[0], w.tryIn(free.Namespace, free.Name, attempt)[0]
		p.attempted(got.Said == want, "%s", got.Said)
		p.controlled(unconfined.Succeeded && unconfined.Said != want, "in a privileged pod: %s", unconfined.Said)
	}

	p = prove(t, "full root: it cannot change the volume with the tool server's program")
	p.denied("as root", m.tryAs("root", []string{"write", v1alpha1.ToolsPath})[0])
	p.denied("as root", m.tryAs("root", []string{"write", filepath.Dir(s.pod.Spec.Containers[0].Command[0])})[0])
	p.allowed("as root", m.tryAs("root", []string{"write", framework.AttackerFolder})[0])

	m.addUsers()
	m.usersHaveNoCapabilities()
	m.usersKeepTheirFiles()
	m.usersKeepTheirOutput()
	m.refusesItsOwnPod(w.bound("ordinary", "control"))
}

func TestFullRoot_WithoutTheNamespacesLabel_GetsNoPod(t *testing.T) {
	t.Parallel()
	w := newWorld(t, map[string]change{fullRoot: asFullRoot})
	label(t, w.namespace, enforceLabel+"=privileged") // so that Pod Security is not what refuses
	p := prove(t, "full root: a namespace without the label gets no such pod")
	w.Create(t, framework.MakePool(w.namespace, runtimeName, fullRoot, 1))
	_, err := w.asksFor(fullRoot, "unlabelled", nil)
	p.attempted(apierrors.ReasonForError(err) == v1alpha1.StatusReasonFullRootNotAllowed, "an acquire: %v", err)

	w.Create(t, framework.MakeClaim("written", w.namespace, runtimeName, fullRoot+"-"+w.namespace).Obj())
	written := w.Claim(t, w.namespace, "written", func(c *v1alpha1.SandboxClaim) bool { return framework.Reason(c) != "" })
	p.attempted(framework.Reason(written) == v1alpha1.ReasonFullRootNotAllowed, "a person's claim: %s", framework.Reason(written))

	ordinary := w.bound(plain, "ordinary") // The controller has now looked at the pool too.
	pods, err := w.Kube.CoreV1().Pods(w.namespace).List(t.Context(), metav1.ListOptions{})
	require.NoError(t, err)
	p.attempted(len(pods.Items) == 1 && pods.Items[0].UID == ordinary.pod.UID,
		"with a pool too, the namespace has %d pod, of an ordinary class", len(pods.Items))

	label(t, w.namespace, allowLabel)
	framework.Eventually(t, framework.NoticeTimeout, "the server sees the label", func(context.Context) (bool, error) {
		_, err := w.asksFor(fullRoot, "labelled", nil)
		return err == nil, err
	}, func(accepted bool) bool { return accepted })
	p.controlled(framework.Bound(w.bound(fullRoot, "labelled").claim), "with the label: Bound")
}

// The admission policy refuses such a pod too: see TestServersOwnAccount_FullRoot in test/integration.
func TestFullRoot_WithAWorkspace_IsRefused(t *testing.T) {
	t.Parallel()
	require.NoError(t, shared.prepared)
	create := func(change change) error {
		class := attackerClass("with-workspace").Workspace().With(change)
		return shared.cluster.Client.Create(t.Context(), class.Cluster(), client.DryRunAll)
	}
	p := prove(t, "full root: no class has it together with the workspace volume")
	err := create(asFullRoot)
	p.attempted(apierrors.IsInvalid(err), "%v", err)
	p.controlled(create(withToolServer) == nil, "the same class without full root is accepted")
}
