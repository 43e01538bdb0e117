package scenario

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// initSandbox is the name of the sandbox that kubectl sandbox init declares.
const initSandbox = "shell"

// partTimeout ends a part of the short form in which a sandbox never gets ready.
const partTimeout = time.Hour

// installed is a field on the default installation, which kubectl sandbox init has filled.
type installed struct {
	*field
	plugin, gateway string
	caller          framework.ToolCaller
}

// part is a measurement in a field of its own, whose runtime init has written with these further flags.
type part struct {
	flags []string
	play  func(installed, context.Context) (report.Section, error)
}

func whenInstalled(parts ...part) func(context.Context, *Bench) ([]report.Section, error) {
	return func(ctx context.Context, b *Bench) ([]report.Section, error) { return playInstalled(ctx, b, parts) }
}

// playInstalled measures what a user of the gateway waits for. The default installation takes the place of the benchmark's server meanwhile. The fake
// nodes go too: a class of init selects no nodes, and would get no user namespace because of them.
func playInstalled(ctx context.Context, b *Bench, parts []part) (out []report.Section, err error) {
	plugin, err := image.Built(ctx, b.Root, "./cmd/kubectl-sandbox")
	if err := errors.Join(err, b.LoadDebianImage(ctx), b.cleared(ctx)); err != nil {
		return nil, err
	}
	restoring := context.WithoutCancel(ctx)
	defer func() {
		err = errors.Join(err, b.changeCluster(restoring, b.Info.FakeNodes, b.Info.ControllerQPS), b.startServer(restoring))
	}()
	if err := errors.Join(b.Servers.Close(), b.changeCluster(ctx, 0, b.Info.ControllerQPS)); err != nil {
		return nil, err
	}
	installation, err := b.InstallOverlay(ctx, framework.LocalOverlay, nil)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.cleared(restoring), installation.Uninstall(restoring)) }()
	gateway, err := b.InstalledGatewayIP(ctx)
	if err != nil {
		return nil, err
	}
	return installed{plugin: plugin, gateway: gateway}.playParts(ctx, b, parts)
}

// playParts goes on after a part has failed, and keeps the rows that it had by then. It logs the figures at once,
// because the report is written only after the installation has been removed.
func (n installed) playParts(ctx context.Context, b *Bench, parts []part) (out []report.Section, failures error) {
	for _, part := range parts {
		section, err := n.within(ctx, b, part)
		b.sayRows(section.ID, section.Rows)
		if err != nil {
			b.say("%s failed: %v", section.ID, err)
			section.NotMeasured = "it failed before its end: " + err.Error()
			failures = errors.Join(failures, fmt.Errorf("%s: %w", section.ID, err))
		}
		if section.ID == "" { // its field could not be opened, so the next one would fail too
			break
		}
		out = append(out, section)
	}
	return out, failures
}

// within plays a part in a new field.
func (n installed) within(ctx context.Context, b *Bench, part part) (_ report.Section, err error) {
	ctx, cancel := context.WithTimeout(ctx, b.long(partTimeout))
	defer cancel()
	n.field, err = b.openFieldWith(ctx, func(f *field) error {
		n.field = f
		return errors.Join(n.init(ctx, f.runtime, part.flags...), f.connectAgent(ctx))
	})
	if err != nil {
		return report.Section{}, err
	}
	defer func() { err = errors.Join(err, n.close(ctx)) }()
	if n.caller, err = n.callerOf(ctx, n.runtime); err != nil {
		return report.Section{}, err
	}
	section, err := part.play(n, ctx)
	section.Rows = append(section.Rows, n.profiles.rows()...)
	return section, err
}

// init runs kubectl sandbox init for a runtime, which has a pool only if the flags ask for one.
func (n installed) init(ctx context.Context, runtime string, flags ...string) error {
	args := []string{"init", "--apply", "--name=" + runtime, "--image=" + framework.DebianImage, "--pool=0"}
	return n.runPlugin(ctx, append(args, flags...)...)
}

// runPlugin runs kubectl sandbox in the field's namespace.
func (n installed) runPlugin(ctx context.Context, args ...string) error {
	if output, err := n.pluginCommand(ctx, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("kubectl sandbox %s: %w\n%s", strings.Join(args, " "), err, output)
	}
	return nil
}

func (n installed) pluginCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, n.plugin, append([]string{"--namespace=" + n.namespace}, args...)...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+n.Info.Kubeconfig(), "PATH="+filepath.Dir(n.Info.Bin("kubectl"))+":"+os.Getenv("PATH"))
	return cmd
}

func (n installed) callerOf(ctx context.Context, runtime string) (framework.ToolCaller, error) {
	token, err := n.GatewayToken(ctx, n.namespace, runtime+"-facade")
	return framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{}}, Token: token}, err
}

// url is a conversation's at the gateway's Service.
func (n installed) url(runtime, session, sandbox string) string {
	return fmt.Sprintf("http://%s:8080/mcp/%s/%s/%s/%s", n.gateway, n.namespace, runtime, session, sandbox)
}

// runTrue runs the command true.
func runTrue(ctx context.Context, caller framework.ToolCaller, url string) error {
	said, err := caller.Run(ctx, url, "true")
	if err == nil && !strings.Contains(said, `"exit_code":0`) {
		return errors.New(said)
	}
	return err
}

// forget deletes the claims of a session without a release's grace, and waits until nothing of them is left.
func (n installed) forget(ctx context.Context, session string) error {
	claims, err := n.Sandbox.SandboxV1alpha1().SandboxClaims(n.namespace).List(ctx, metav1.ListOptions{FieldSelector: "spec.sessionID=" + session})
	if err != nil {
		return err
	}
	for i := range claims.Items {
		if err := n.remove(ctx, claims.Items[i].Status.SandboxName, &claims.Items[i]); err != nil {
			return err
		}
	}
	return nil
}
