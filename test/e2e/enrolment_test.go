package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/person"
)

// browserWorld has the sample classes and the Connection site, to which ann may sign in.
type browserWorld struct {
	sessionWorld
	plugin string
}

func TestEnrolment(t *testing.T) {
	require.NoError(t, shared.prepared)
	c, plugin := shared.cluster, filepath.Join(t.TempDir(), "kubectl-sandbox")
	_, err := c.LoadBrowserImage(t.Context())
	require.NoError(t, err)
	require.NoError(t, image.Compile(t.Context(), c.Root, "./cmd/kubectl-sandbox", plugin))
	tracker, closeTracker, err := c.OpenTracker(t.Context())
	require.NoError(t, err)
	defer closeTracker()
	newWorld := func(t *testing.T, tls v1alpha1.TLSMode) browserWorld {
		w := browserWorld{sessionWorld{&world{Cluster: c, t: t, namespace: c.Namespace(t)}}, plugin}
		classes, err := c.BrowserClasses(w.namespace, framework.MakeClass("").OnRealNodes())
		require.NoError(t, err)
		connection := tracker.ForumConnection(w.namespace, "/login")
		connection.Spec.TLS = tls
		w.Create(t, append(framework.MaySignIn(w.namespace, "ann"), connection, classes[0], classes[1])...)
		w.agent = w.AgentWith(t, runtimeName, framework.MakeToolRegistry("tools", w.namespace).SandboxOf("browser", v1alpha1.SandboxClassKind, "browser").Binds("site"))
		return w
	}
	t.Run("a person signs in, and a new sandbox is signed in", func(t *testing.T) { newWorld(t, v1alpha1.TLSPassthrough).signsIn() })
	t.Run("an inspected site opens, and a killed browser leaves no message", func(t *testing.T) { newWorld(t, v1alpha1.TLSInspect).losesItsBrowser() })
}

func (w browserWorld) command(args ...string) *exec.Cmd {
	return exec.CommandContext(w.t.Context(), w.plugin, append(args, "--kubeconfig="+w.Info.Kubeconfig(), "--namespace="+w.namespace)...)
}

// enrol runs the plugin as ann. It gives her page, and what waits for the rest of the plugin's output.
func (w browserWorld) enrol() (*person.Person, func() string) {
	cmd := w.command("enrol", "site", "--as=ann", "--class=browser-enrol", "--open=false")
	pipe, err := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	require.NoError(w.t, err)
	require.NoError(w.t, cmd.Start())
	out, said := bufio.NewReader(pipe), ""
	for {
		line, err := out.ReadString('\n')
		said += line
		require.NoError(w.t, err, said)
		if page := strings.TrimSpace(line); strings.HasPrefix(page, "http://") {
			return person.Opens(w.t, page), func() string {
				rest, _ := io.ReadAll(out)
				_ = cmd.Wait() // its output says how it has ended
				return string(rest)
			}
		}
	}
}

func (w browserWorld) signsIn() {
	t := w.t
	ann, rest := w.enrol()
	ann.SignsIn("Ann")
	assert.Contains(t, rest(), "The session is stored")

	agent, err := mcp.NewClient(&mcp.Implementation{Name: "agent"}, nil).Connect(t.Context(), &mcp.CommandTransport{Command: w.command("mcp", runtimeName)}, nil)
	require.NoError(t, err)
	defer func() { _ = agent.Close() }()
	page, err := agent.CallTool(t.Context(), &mcp.CallToolParams{Name: "navigate", Arguments: json.RawMessage(`{"url":"https://forum.example.com/"}`)})
	require.NoError(t, err)
	assert.Contains(t, page.Content[0].(*mcp.TextContent).Text, "Welcome, Ann\nYour language is English.")

	records := map[string]string{
		"objects": w.kubectl("get sbclaim,sbx,conn,connsess,pods,events -o yaml -n " + w.namespace),
		"logs":    w.kubectl("logs --all-containers --tail=-1 -l " + v1alpha1.LabelSandboxUID + " -n " + w.namespace),
	}
	for _, file := range []string{shared.server.LogFile(), filepath.Join(w.Info.Dir, "log", "audit.log"), filepath.Join(w.Info.Dir, "log", "kube-apiserver.log")} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		records[file] = string(text)
	}
	assert.Contains(t, records["logs"], "the session is stored")
	assert.Contains(t, records["objects"], "sealed: ")
	for where, text := range records {
		for _, secret := range []string{doubles.ForumPassword, doubles.ForumCookie, "eyJhbGciOi", "PRIVATE KEY"} {
			assert.False(t, strings.Contains(text, secret), "%s has %s", where, secret)
		}
	}
}

func (w browserWorld) losesItsBrowser() {
	t := w.t
	ann, rest := w.enrol()
	ann.SeesSite(doubles.ForumSignIn)
	pods, err := w.Kube.CoreV1().Pods(w.namespace).List(t.Context(), metav1.ListOptions{LabelSelector: v1alpha1.LabelEnrolment})
	require.NoError(t, err)
	bridge, err := framework.ProcessOf(pods.Items[0].UID, framework.BrowserProgram)
	require.NoError(t, err)
	require.NoError(t, bridge.Kill())
	assert.Contains(t, rest(), "(EnrolmentFailed): container sandbox exited with code 137 (Error); it left no termination message")
	ann.Sees("The browser cannot be reached")
	ann.Looks("lost")
	assert.Contains(t, w.kubectl("logs -n "+w.namespace+" -c sandbox "+pods.Items[0].Name), "the view waits")

	require.NoError(t, w.command("enrol", "site", "--as=ann", "--cancel").Run())
	framework.Eventually(t, framework.GoneTimeout, "its pod has gone", func(ctx context.Context) (bool, error) {
		err := w.Client.Get(ctx, client.ObjectKeyFromObject(&pods.Items[0]), &pods.Items[0])
		return err != nil, client.IgnoreNotFound(err)
	}, func(gone bool) bool { return gone })
}
