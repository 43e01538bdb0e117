package actor

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Person has a terminal with kubectl, helm and the plugin, in a folder that has releases. Of the repository, only examples and clients are used.
type Person struct {
	*World
	Dir, Kubeconfig string
	// UsesZsh makes the person follow the manual in the shell of macOS.
	UsesZsh bool
}

// NewPerson returns the cluster's administrator, in an empty folder.
func NewPerson(t *testing.T) Person {
	c := framework.Get(t)
	return Person{World: &World{Cluster: c, T: t}, Dir: t.TempDir(), Kubeconfig: c.Info.Kubeconfig()}
}

// In is the same person in a new namespace.
func (p Person) In(t *testing.T) Person {
	p.World = &World{Cluster: p.Cluster, T: t, NS: p.Namespace(t)}
	return p
}

// As is somebody who has nothing but these ClusterRoles in the namespace.
func (p Person) As(name string, roles ...string) Person {
	p.ServiceAccount(p.T, p.NS, name)
	for _, role := range roles {
		p.Does("kubectl create rolebinding -n $NS $1-$2 --serviceaccount=$NS:$1 --clusterrole=$2", name, role)
	}
	p.Kubeconfig = filepath.Join(p.T.TempDir(), "kubeconfig")
	require.NoError(p.T, p.WriteKubeconfig(p.T.Context(), p.Kubeconfig, p.NS, name))
	return p
}

// Command is a script in the person's terminal. $NS is the namespace, $ROOT the repository, and $TESTDATA the
// testdata folder of the running suite.
func (p Person) Command(ctx context.Context, script string, args ...string) *exec.Cmd {
	testdata, err := filepath.Abs("testdata")
	require.NoError(p.T, err)
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-ec", script, "bash"}, args...)...)
	cmd.Dir, cmd.WaitDelay = p.Dir, framework.Shortly
	cmd.Env = append(os.Environ(), "PATH="+p.Dir+":"+p.Info.Bin("")+":"+os.Getenv("PATH"), "KUBECONFIG="+p.Kubeconfig,
		"KUBECACHEDIR="+filepath.Join(p.Dir, "cache"), "NS="+p.NS, "ROOT="+p.Root, "ARCH="+runtime.GOARCH,
		"TESTDATA="+testdata)
	return cmd
}

// Tries runs a script, and gives all that it printed.
func (p Person) Tries(ctx context.Context, script string, args ...string) (string, error) {
	out, err := p.Command(ctx, script, args...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (p Person) Does(script string, args ...string) string {
	p.T.Helper()
	out, err := p.Tries(p.T.Context(), script, args...)
	require.NoError(p.T, err, "%s\n%s", script, out)
	return out
}

// Sees runs a script until it prints a text.
func (p Person) Sees(text, script string, args ...string) string {
	p.T.Helper()
	return framework.Eventually(p.T, framework.PodTimeout, script+" prints "+text, func(ctx context.Context) (string, error) {
		return p.Tries(ctx, script, args...)
	}, func(out string) bool { return strings.Contains(out, text) })
}

// Prints runs a script, and logs and returns its output.
func (p Person) Prints(script string, args ...string) string {
	p.T.Helper()
	out := p.Does(script, args...)
	p.T.Log(out)
	return out
}

// Fails runs a script that must fail, and logs and returns its output.
func (p Person) Fails(script string, args ...string) string {
	p.T.Helper()
	out, err := p.Tries(p.T.Context(), script, args...)
	p.T.Log(out)
	require.Error(p.T, err, script)
	return out
}

// Begins starts a script, and returns its first line and the rest of its output.
func (p Person) Begins(script string) (_ *exec.Cmd, first string, rest io.Reader) {
	p.T.Helper()
	cmd := p.Command(p.T.Context(), script)
	cmd.Stderr = p.T.Output()
	stdout, err := cmd.StdoutPipe()
	require.NoError(p.T, err)
	require.NoError(p.T, cmd.Start())
	p.T.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	lines := bufio.NewReader(stdout)
	first, err = lines.ReadString('\n')
	require.NoError(p.T, err, script)
	return cmd, strings.TrimSpace(first), lines
}

// Needs skips a test on a machine that cannot install what it needs.
func (p Person) Needs(err error) {
	p.T.Helper()
	if errors.Is(err, framework.ErrNoMicromamba) {
		p.T.Skip(err)
	}
	require.NoError(p.T, err)
}

// InstallWithPlugin installs an overlay, and returns a person who has the plugin.
func InstallWithPlugin(t *testing.T, overlay string) Person {
	p := Person{World: Install(t, overlay, nil), Dir: t.TempDir()}
	p.Kubeconfig = p.Info.Kubeconfig()
	plugin, err := image.Built(t.Context(), p.Root, "./cmd/kubectl-sandbox")
	require.NoError(t, err)
	p.Does(`cp "$1" .`, plugin)
	return p
}
