package framework

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"k8s.io/client-go/rest"
)

const (
	peerModule    = "sigs.k8s.io/agent-sandbox"
	peerNamespace = "agent-sandbox-system"
	// peerName names its program, its ServiceAccount and its Deployment.
	peerName = "agent-sandbox-controller"
)

// Peer is kubernetes-sigs/agent-sandbox on the local cluster, installed by its own manifests. Its controller runs as our servers do: as a process
// of this machine, with the token of its ServiceAccount.
type Peer struct {
	// Version is the one that hack/tools/peer requires.
	Version string
	// Metrics leads to the controller's metrics and profiles.
	Metrics *rest.Config

	cluster   *Cluster
	manifests string
	process   *process
}

// StartPeer builds, installs and starts the peer, with these further flags. Close removes it.
func (c *Cluster) StartPeer(ctx context.Context, flags ...string) (*Peer, error) {
	if _, err := c.inPeerModule(ctx, "build", "-o", c.Info.Bin(peerName), "tool"); err != nil {
		return nil, err
	}
	module, err := c.inPeerModule(ctx, "list", "-m", "-f", "{{.Version}} {{.Dir}}", peerModule)
	if err != nil {
		return nil, err
	}
	version, dir, _ := strings.Cut(module, " ")
	p := &Peer{Version: version, cluster: c, manifests: filepath.Join(dir, "k8s")}
	if err := p.start(ctx, flags); err != nil {
		return nil, errors.Join(fmt.Errorf("starting %s: %w", peerModule, err), p.Close())
	}
	return p, nil
}

// inPeerModule runs the Go tool in the module that requires the peer, and gives what it printed.
func (c *Cluster) inPeerModule(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Env, cmd.Stderr = filepath.Join(c.Root, "hack", "tools", "peer"), append(os.Environ(), "GOWORK=off"), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("running go %s in %s: %w", args[0], cmd.Dir, err)
	}
	return strings.TrimSpace(string(out)), nil
}

func (p *Peer) start(ctx context.Context, flags []string) error {
	c := p.cluster
	for _, step := range [][]string{
		{"apply", "--server-side", "--kustomize", p.manifests},
		{"delete", "deployment", "--namespace", peerNamespace, peerName},
		{"wait", "--for=condition=Established", "--filename", filepath.Join(p.manifests, "crds")},
	} {
		if _, err := c.Kubectl(ctx, step...); err != nil {
			return err
		}
	}
	kubeconfig := filepath.Join(c.Info.Dir, "etc", peerName+".kubeconfig")
	if err := c.WriteKubeconfig(ctx, kubeconfig, peerNamespace, peerName); err != nil {
		return err
	}
	port, err := FreePort("127.0.0.1")
	if err != nil {
		return err
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	p.Metrics = &rest.Config{Host: "http://" + address}
	p.process, err = spawn(filepath.Join(c.Info.Dir, "log", peerName+".log"), c.Info.Bin(peerName), append([]string{
		"--kubeconfig=" + kubeconfig, "--extensions", "--leader-election-namespace=" + peerNamespace,
		"--metrics-bind-address=" + address, "--health-probe-bind-address=0",
		"--enable-pprof-debug", "--pprof-block-profile-rate=0", "--pprof-mutex-profile-fraction=0", // for its heap, without slowing it down
	}, flags...)...)
	return err
}

// Close removes the peer's kinds with all their objects, and ends its controller.
func (p *Peer) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), GoneTimeout)
	defer cancel()
	_, err := p.cluster.Kubectl(ctx, "delete", "--ignore-not-found", "--kustomize", p.manifests)
	if p.process != nil {
		err = errors.Join(err, p.process.signal(syscall.SIGKILL, killGrace))
	}
	return err
}
