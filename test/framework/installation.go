package framework

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	// ServerImage is the image of the server that the local overlay runs.
	ServerImage = "sandbox.omnia/sandbox-apiserver:dev"
	// LocalOverlay is the installation for the local cluster.
	LocalOverlay = "manifests/overlays/local"

	// gatewayWorkload runs the gateway, in the overlays that have one.
	gatewayWorkload = "deployment/sandbox-gateway"
	// SnapshotStoreWorkload runs the snapshot store, in the overlays that have one.
	SnapshotStoreWorkload = "deployment/sandbox-snapshot-store"
)

// Installation is the server installed as people do it: by an overlay, as pods of the cluster.
type Installation struct {
	cluster *Cluster
	overlay string
	lock    *os.File
}

// InstallOverlay waits for its turn, removes what an earlier installation left, lets prepare make what the overlay asks
// for beside Omnia's CRDs (it may be nil), and installs: the server's image on the node, the overlay applied, its pods
// ready, the group served.
func (c *Cluster) InstallOverlay(ctx context.Context, overlay string, prepare func(context.Context) error) (*Installation, error) {
	return c.installation(ctx, overlay, func() error {
		if err := c.stopInstallation(ctx); err != nil {
			return err
		}
		if _, err := c.Kubectl(ctx, "delete", "namespace", SystemNamespace, "--ignore-not-found"); err != nil {
			return err
		}
		if prepare == nil {
			return nil
		}
		return prepare(ctx)
	})
}

// Vacate waits for its turn, and removes all that any installation has left, Omnia's CRDs too: the cluster is as one that has never seen the project. It
// does the same when the test ends.
func (c *Cluster) Vacate(t testing.TB) {
	t.Helper()
	lock, err := c.lock(t.Context())
	require.NoError(t, err)
	vacate := func(ctx context.Context) error {
		errs := []error{c.stopInstallation(ctx)}
		for _, what := range [][]string{
			{"--kustomize=manifests/overlays/local"}, {"--kustomize=manifests/omnia-crds"}, {"secrets", "--all-namespaces", "--selector=owner=helm,name=omnia-sandboxes"},
		} {
			_, err := c.Kubectl(ctx, append([]string{"delete", "--ignore-not-found"}, what...)...)
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	}
	t.Cleanup(func() { require.NoError(t, errors.Join(vacate(context.Background()), lock.Close())) })
	require.NoError(t, vacate(t.Context()))
}

// UpdateOverlay is InstallOverlay over an earlier installation by the same overlay, if there is one: its data stay.
func (c *Cluster) UpdateOverlay(ctx context.Context, overlay string) (*Installation, error) {
	return c.installation(ctx, overlay, func() error {
		earlier, err := c.serverWorkload(ctx)
		if err == nil && earlier == "" {
			err = c.forgetStore(ctx)
		}
		return errors.Join(err, c.clearEndpoints(ctx, madeEndpoints))
	})
}

func (c *Cluster) installation(ctx context.Context, overlay string, before func() error) (*Installation, error) {
	lock, err := c.lock(ctx)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(before(), c.LoadServerImage(ctx)); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	if err := c.applyOverlay(ctx, overlay); err != nil {
		// Announced and not served, the group would hold up everybody else's namespaces.
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		return nil, errors.Join(err, c.unregister(ending), lock.Close())
	}
	return &Installation{cluster: c, overlay: overlay, lock: lock}, nil
}

func (c *Cluster) applyOverlay(ctx context.Context, overlay string) error {
	earlier, err := c.workloads(ctx)
	if err != nil {
		return err
	}
	if err := c.Apply(ctx, overlay); err != nil {
		return fmt.Errorf("installing: %w", err)
	}
	for _, workload := range earlier { // The image's tag stays the same when what it names changes.
		if err := c.rollout(ctx, "restart", workload); err != nil {
			return err
		}
	}
	workloads, err := c.workloads(ctx)
	if err != nil {
		return err
	}
	for _, workload := range workloads {
		if err := c.rollout(ctx, "status", workload, "--timeout=180s"); err != nil {
			return err
		}
	}
	return c.WaitServed(ctx)
}

func (c *Cluster) rollout(ctx context.Context, args ...string) error {
	_, err := c.Kubectl(ctx, append([]string{"--namespace", SystemNamespace, "rollout"}, args...)...)
	return err
}

// workloads are the Deployments and StatefulSets of the installation, as kubectl names them.
func (c *Cluster) workloads(ctx context.Context) ([]string, error) {
	out, err := c.Kubectl(ctx, "--namespace", SystemNamespace, "get", "statefulsets,deployments",
		"--selector", "app.kubernetes.io/part-of=omnia-sandboxes", "--output", "name")
	return strings.Fields(out), err
}

// serverWorkload is the Deployment or StatefulSet that runs the server, as kubectl names it; empty if there is none.
func (c *Cluster) serverWorkload(ctx context.Context) (string, error) {
	out, err := c.Kubectl(ctx, "--namespace", SystemNamespace, "get", "statefulsets,deployments",
		"--selector", "app.kubernetes.io/name="+ServerName, "--output", "name")
	workload, _, _ := strings.Cut(out, "\n")
	return workload, err
}

// Leave lets the installation be and gives others their turn: the next set of servers ends it.
func (i *Installation) Leave() error { return i.lock.Close() }

// Uninstall removes the installation in the order of docs/operate/upgrade.md, and gives others their turn.
func (i *Installation) Uninstall(ctx context.Context) error {
	return errors.Join(i.cluster.uninstall(ctx, i.overlay), i.lock.Close())
}

func (c *Cluster) uninstall(ctx context.Context, overlay string) error {
	for _, step := range [][]string{
		// Nobody acquires any more; then the sandboxes go while there is still somebody who knows whose they are.
		{"delete", "clusterrole", "omnia-sandboxes:acquire", "--ignore-not-found"},
		{"delete", "sandboxbuilds.sandbox.omnia", "--all", "--all-namespaces"},
		{"delete", "sandboxpools.sandbox.omnia", "--all", "--all-namespaces"},
		{"delete", "agentsessions.sandbox.omnia", "--all", "--all-namespaces"},
		{"delete", "connections.sandbox.omnia", "--all", "--all-namespaces"},
		{"delete", "sandboxclaims.sandbox.omnia", "--all", "--all-namespaces", "--cascade=foreground"},
		{"delete", "sandboxes.sandbox.omnia", "--all", "--all-namespaces"},
		{"delete", "sandboxsnapshots.sandbox.omnia", "--all", "--all-namespaces"},
	} {
		if _, err := c.Kubectl(ctx, step...); err != nil {
			return fmt.Errorf("uninstalling: %w", err)
		}
	}
	// Kubernetes looks again at a namespace with pods in it only after half of their grace period, which is a minute.
	if err := c.stopInstallation(ctx); err != nil {
		return err
	}
	if _, err := c.Kubectl(ctx, "delete", "--kustomize", filepath.Join(c.Root, overlay), "--ignore-not-found"); err != nil {
		return fmt.Errorf("uninstalling: %w", err)
	}
	return nil
}

// StopInstallation waits for its turn, and ends the server that a demo left running, if there is one.
func (c *Cluster) StopInstallation(ctx context.Context) error {
	lock, err := c.lock(ctx)
	if err != nil {
		return err
	}
	return errors.Join(c.stopInstallation(ctx), lock.Close())
}

// stopInstallation ends a server that runs as pods, with its data, its gateway and its snapshot store: APIService first.
func (c *Cluster) stopInstallation(ctx context.Context) error {
	if err := c.unregister(ctx); err != nil {
		return err
	}
	workload, err := c.serverWorkload(ctx)
	if err != nil {
		return err
	}
	if workload == "" {
		return c.forgetStore(ctx)
	}
	for _, args := range [][]string{
		{"delete", "--cascade=foreground", "--ignore-not-found", workload, gatewayWorkload, SnapshotStoreWorkload},
		// A server that finds this Service would offer snapshots.
		{"delete", "--ignore-not-found", "service/sandbox-snapshot-store"},
		{"delete", "persistentvolumeclaims", "--all"},
	} {
		if _, err := c.Kubectl(ctx, append([]string{"--namespace", SystemNamespace}, args...)...); err != nil {
			return fmt.Errorf("ending an earlier installation: %w", err)
		}
	}
	return c.forgetStore(ctx)
}

// LoadServerImage builds the server's image, ToolsImage for its probe and GatewayImage, and loads them on the real node.
func (c *Cluster) LoadServerImage(ctx context.Context) error {
	return c.LoadImages(ctx, map[string]image.Spec{
		serverMain:              {Reference: ServerImage},
		"./cmd/sandbox-tools":   image.Tools(ToolsImage),
		"./cmd/sandbox-gateway": {Reference: GatewayImage},
	})
}

// InstalledGatewayIP waits until the installed gateway is ready, and gives the address of its Service. The local cluster has no DNS.
func (c *Cluster) InstalledGatewayIP(ctx context.Context) (string, error) {
	if err := c.rollout(ctx, "status", gatewayWorkload, "--timeout=180s"); err != nil {
		return "", err
	}
	return c.Kubectl(ctx, "--namespace", SystemNamespace, "get", "service", "sandbox-gateway", "--output", "jsonpath={.spec.clusterIP}")
}
