package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/bcrypt"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	// coreDNS is the name of the program, of its module in hack/tools, and of its DaemonSet.
	coreDNS      = "coredns"
	dnsImage     = "omnia.local/coredns:1"
	dnsServiceIP = "10.96.0.10"
)

// dnsModule is not among toolModules, because only a cluster with DNS needs it.
var dnsModule = toolModule{coreDNS, []string{stripped}, "0"}

// nameServer returns the address at which pods look names up, or "" if the cluster has no DNS.
func (c *cluster) nameServer() string {
	if c.dns {
		return dnsServiceIP
	}
	return ""
}

// startDNS runs CoreDNS on every real node, and waits until it is ready.
func (c *cluster) startDNS(ctx context.Context, client kubernetes.Interface) error {
	tarball := c.dir("images", coreDNS+".tar")
	if _, err := image.Write(tarball, image.Spec{Reference: dnsImage, Binary: c.bin(coreDNS)}); err != nil {
		return err
	}
	if err := c.loadImage(tarball); err != nil {
		return err
	}
	objects, err := render("coredns.yaml", map[string]string{
		"Image": dnsImage, "ClusterIP": dnsServiceIP, "OutsideHost": info.OutsideHost,
	})
	if err != nil {
		return err
	}
	_, err = commandOutput(string(objects), "env", "NO_PROXY=*", c.bin("kubectl"),
		"--kubeconfig="+c.adminKubeconfig(), "--cache-dir="+c.state("kubectl"), "create", "--filename=-")
	if err != nil {
		return err
	}
	return poll(ctx, func(ctx context.Context) (bool, error) {
		set, err := client.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, coreDNS, metav1.GetOptions{})
		if err == nil && int(set.Status.NumberReady) < len(c.nodes()) {
			err = fmt.Errorf("%d of %d pods of CoreDNS are ready", set.Status.NumberReady, len(c.nodes()))
		}
		return err == nil, err
	})
}

// registryProgram is also the name of its Debian package and of its certificate.
const registryProgram = "docker-registry"

// registryHost is not on loopback, where containerd would accept any certificate.
func (c *cluster) registryHost() string { return fmt.Sprintf("%s:%d", c.nodeIP, registryPort) }

func (c *cluster) registry() component {
	return component{
		name:  registryProgram,
		args:  []string{"serve", c.config("registry.yaml")},
		ready: c.healthy("https://"+c.registryHost(), clusterCA, ""),
	}
}

// startRegistry starts an empty registry with a new password.
func (c *cluster) startRegistry(ctx context.Context) error {
	password := []byte(rand.Text())
	hash, err := bcrypt.GenerateFromPassword(password, bcrypt.MinCost) // every request pays this cost
	if err != nil {
		return err
	}
	users := c.config("registry.htpasswd")
	err = errors.Join(
		c.trustRegistry(),
		os.WriteFile(c.pki(info.RegistryPassword), password, 0o600),
		os.WriteFile(users, fmt.Appendf(nil, "%s:%s\n", info.RegistryUser, hash), 0o600),
		c.writeConfig("registry.yaml", map[string]string{
			"Root":        c.state("registry"),
			"Address":     c.registryHost(),
			"Certificate": c.pki(registryProgram),
			"Users":       users,
		}))
	if err != nil {
		return err
	}
	return c.startAndAwait(ctx, c.registry())
}

// trustRegistry makes containerd accept the registry's certificate, on every node.
func (c *cluster) trustRegistry() error {
	folder := c.dir(info.RegistryHosts, c.registryHost())
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	return os.Symlink(c.pki(clusterCA+".crt"), filepath.Join(folder, "ca.crt"))
}

const (
	// storageClass is the default StorageClass, backed by folders on this machine.
	storageClass       = "hostpath"
	storageProvisioner = "sandbox.omnia/hostpath"
)

// provisioner makes the volumes. kube-controller-manager has a hostPath provisioner too, but its folders belong to root
// with mode 0750 and lie in /tmp, so that no pod under the restricted Pod Security Standard could write to them.
func (c *cluster) provisioner() component {
	return component{
		name: hostpathProvisioner,
		args: []string{
			"--kubeconfig=" + c.kubeconfig(hostpathProvisioner),
			"--provisioner=" + storageProvisioner,
			"--dir=" + c.state("volumes"),
		},
		ready: func(context.Context) error { return nil }, // A claim waits for it; nobody else does.
	}
}

// installStorage makes the StorageClass. Volumes bind at once: all nodes share this machine's folders.
func installStorage(ctx context.Context, client kubernetes.Interface) error {
	reclaim, binding := corev1.PersistentVolumeReclaimDelete, storagev1.VolumeBindingImmediate
	class := &storagev1.StorageClass{
		ObjectMeta: metav1.ObjectMeta{
			Name:        storageClass,
			Annotations: map[string]string{"storageclass.kubernetes.io/is-default-class": "true"},
		},
		Provisioner:       storageProvisioner,
		ReclaimPolicy:     &reclaim,
		VolumeBindingMode: &binding,
	}
	_, err := client.StorageV1().StorageClasses().Create(ctx, class, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) { // A test that was interrupted may have left the cluster without a default.
		_, err = client.StorageV1().StorageClasses().Update(ctx, class, metav1.UpdateOptions{})
	}
	if err != nil {
		return fmt.Errorf("making StorageClass %s: %w", storageClass, err)
	}
	return nil
}

// installLocalStorage creates a StorageClass like that of kind and k3s: a volume stays on the node of the first pod that mounts it.
func installLocalStorage(ctx context.Context, client kubernetes.Interface) error {
	binding := storagev1.VolumeBindingWaitForFirstConsumer
	class := &storagev1.StorageClass{
		ObjectMeta:        metav1.ObjectMeta{Name: info.LocalStorageClass},
		Provisioner:       storageProvisioner,
		VolumeBindingMode: &binding,
	}
	if _, err := client.StorageV1().StorageClasses().Create(ctx, class, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("creating StorageClass %s: %w", class.Name, err)
	}
	return nil
}

// extras are the parts of a cluster that most tests do without.
type extras struct {
	secondNode bool
	dns        bool
}

func extrasOf(have *info.Cluster) extras {
	return extras{secondNode: have.SecondNodeName != "", dns: have.NameServer != ""}
}

func (e *extras) addFlags(commands ...*cobra.Command) {
	for _, cmd := range commands {
		cmd.Flags().BoolVar(&e.secondNode, "second-node", false, "run a second real node, in a network namespace")
		cmd.Flags().BoolVar(&e.dns, "dns", false, "run CoreDNS as the cluster's DNS; it forwards nothing")
	}
}

// args returns the flags that ask for the same extras.
func (e *extras) args() []string {
	return []string{fmt.Sprintf("--second-node=%t", e.secondNode), fmt.Sprintf("--dns=%t", e.dns)}
}

// toolModules returns the modules whose programs such a cluster needs.
func (e *extras) toolModules() []toolModule {
	if e.dns {
		return append(slices.Clone(toolModules), dnsModule)
	}
	return toolModules
}
