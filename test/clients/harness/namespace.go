package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/clients/harness/kubeapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Runtime is the name of each namespace's AgentRuntime.
const Runtime = "my-agent"

// initScript creates a namespace with the labels $1, the objects of kubectl sandbox init, whose flags are the other
// arguments, and a key.
const initScript = `printf 'apiVersion: v1\nkind: Namespace\nmetadata: {name: %s, labels: {%s}}' $NS "$1" |
	kubectl create --validate=false -f -
kubectl-sandbox init -n $NS "${@:2}" | kubectl create -n $NS --validate=false -f -
kubectl-sandbox key create -n $NS --gateway $OMNIA_SANDBOX_GATEWAY`

var (
	namespaces atomic.Int64
	keyPattern = regexp.MustCompile(`e2b_\w+`)
)

// Namespace is a namespace of one test, with the AgentRuntime my-agent.
type Namespace struct {
	Name string
	// Token is a token for the gateway, of the runtime's ServiceAccount.
	Token string
	// Key is a key of the runtime.
	Key string

	t *testing.T
}

// NewNamespace creates a namespace as kubectl sandbox init does with these flags, and by default without a pool.
func NewNamespace(t *testing.T, initFlags ...string) *Namespace {
	t.Helper()
	requireSystem(t)
	n := &Namespace{t: t, Name: fmt.Sprintf("test-%d", namespaces.Add(1))}
	n.Token = running.api.ServiceAccountToken(n.Name, Runtime+"-facade", v1alpha1.GatewayAudience)
	var labels string
	if slices.Contains(initFlags, "--full-root") {
		labels = v1alpha1.LabelFullRoot + ": " + v1alpha1.FullRootAllowed
	}
	n.Key = keyPattern.FindString(n.Run(initScript, append([]string{labels, "--image", Image, "--pool=0"}, initFlags...)...))
	require.NotEmpty(t, n.Key)
	t.Cleanup(n.logClaimsOnFailure)
	return n
}

func (n *Namespace) logClaimsOnFailure() {
	if !n.t.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	claims, _ := n.Command(ctx, "kubectl-sandbox ls -n $NS").CombinedOutput() // an error is in the output
	n.t.Logf("The claims of namespace %s:\n%s", n.Name, claims)
}

// API returns the stand-in for kube-apiserver, which issues tokens.
func (*Namespace) API() *kubeapi.Server { return running.api }

func requireSystem(t *testing.T) {
	t.Helper()
	if running == nil {
		t.Skip("sandboxes need Linux namespaces: run the tests as root, and in Docker with --privileged")
	}
}

// RequireConda skips a test that uses $NEWEST_NODE or an image with a Python of its own, if the machine cannot
// install them.
func RequireConda(t *testing.T) {
	t.Helper()
	requireSystem(t)
	if running.Node == "" {
		t.Skip(framework.ErrNoMicromamba)
	}
}

// Command returns a bash script that starts in the repository's root, and stops at its first error. It has
//   - $ROOT, $NS, and kubectl with our plugin, as an administrator;
//   - the variables of our packages and of E2B's SDKs, and our Python package on its path;
//   - $NEWEST_NODE, a Node that is new enough for all packages of test/e2b.
//
// The script and its children are killed when ctx ends.
func (n *Namespace) Command(ctx context.Context, script string, args ...string) *exec.Cmd {
	cmd := running.command(ctx, script, args...)
	cmd.Env = append(cmd.Env, "NS="+n.Name,
		"OMNIA_SANDBOX_GATEWAY="+GatewayURL, "OMNIA_SANDBOX_NAMESPACE="+n.Name, "OMNIA_SANDBOX_TOKEN="+n.Token,
		"OMNIA_SANDBOX_TOKEN_FILE=",
		"E2B_API_URL="+GatewayURL, "E2B_SANDBOX_URL="+GatewayURL, "E2B_DOMAIN=localhost", "E2B_API_KEY="+n.Key)
	return cmd
}

// Run runs a script like Command, and returns its stdout and stderr. If the script fails, so does the test.
func (n *Namespace) Run(script string, args ...string) string {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), Patience)
	defer cancel()
	output, err := n.Command(ctx, script, args...).CombinedOutput()
	require.NoError(n.t, err, "%s\n%s", script, output)
	return strings.TrimSpace(string(output))
}

// command inherits no variable but PATH and HOME, so that a developer's own credentials and proxies have no effect.
func (s *system) command(ctx context.Context, script string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-eo", "pipefail", "-c", script, "bash"}, args...)...)
	cmd.Dir = s.Root
	cmd.Env = []string{
		"PATH=" + s.bin("") + ":" + filepath.Dir(s.Kubectl) + ":" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"),
		"ROOT=" + s.Root, "TMPDIR=" + tempDir, "LANG=C.UTF-8", "NEWEST_NODE=" + s.Node,
		"KUBECONFIG=" + s.kubeconfig, "KUBECACHEDIR=" + filepath.Join(tempDir, "kubectl"), "KUBERC=off",
		"PYTHONPATH=" + filepath.Join(s.Root, "bin/python"), "PYTHONDONTWRITEBYTECODE=1",
		"OPENAI_AGENTS_DISABLE_TRACING=1", "DO_NOT_TRACK=1",
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Minute
	return cmd
}
