// Command hostpath-provisioner gives the local cluster's PersistentVolumeClaims folders of this machine.
//
// Every folder is open to all users, because a container under the restricted Pod Security Standard is not root and
// Kubernetes does not change the owner of a hostPath volume. It refuses block volumes, and it does not hold anybody to
// the size asked for.
//
// If a StorageClass waits for the first consumer, its volumes belong to that pod's node, as those of local-path-provisioner do.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"
)

func main() {
	kubeconfig := flag.String("kubeconfig", "", "how to reach kube-apiserver")
	name := flag.String("provisioner", "", "the provisioner that StorageClasses name")
	dir := flag.String("dir", "", "folder for the volumes")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := run(ctx, *kubeconfig, *name, *dir); err != nil {
		fmt.Fprintf(os.Stderr, "error: %v\n", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, kubeconfig, name, dir string) error {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return err
	}
	config.QPS, config.Burst = 100, 200
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	controller.NewProvisionController(ctx, client, name, provisioner{dir},
		controller.LeaderElection(false),
		// Whatever fails is tried again soon, and until it succeeds. By default it waits for 10 seconds or more, and gives up in the end.
		controller.RateLimiter(workqueue.DefaultTypedControllerRateLimiter[string]()),
		controller.CreateProvisionedPVLimiter(workqueue.DefaultTypedControllerRateLimiter[string]()),
		controller.FailedProvisionThreshold(0),
		controller.FailedDeleteThreshold(0),
	).Run(ctx)
	return nil
}

// provisioner makes each volume as a folder below dir.
type provisioner struct{ dir string }

var _ controller.Provisioner = provisioner{}

// Provision makes the folder of a new volume.
func (p provisioner) Provision(_ context.Context, o controller.ProvisionOptions) (*corev1.PersistentVolume, controller.ProvisioningState, error) {
	affinity, err := nodeAffinity(o)
	if err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	folder := filepath.Join(p.dir, o.PVName)
	if err := os.MkdirAll(folder, 0o777); err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	if err := os.Chmod(folder, 0o777); err != nil { // The umask took something away.
		return nil, controller.ProvisioningFinished, err
	}
	kind := corev1.HostPathDirectory
	return &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: o.PVName},
		Spec: corev1.PersistentVolumeSpec{
			Capacity:                      corev1.ResourceList{corev1.ResourceStorage: o.PVC.Spec.Resources.Requests[corev1.ResourceStorage]},
			NodeAffinity:                  affinity,
			AccessModes:                   o.PVC.Spec.AccessModes,
			PersistentVolumeReclaimPolicy: *o.StorageClass.ReclaimPolicy,
			PersistentVolumeSource:        corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: folder, Type: &kind}},
		},
	}, controller.ProvisioningFinished, nil
}

// nodeAffinity ties a volume to the node that the scheduler has selected. It returns nil for a volume that binds at once.
func nodeAffinity(o controller.ProvisionOptions) (*corev1.VolumeNodeAffinity, error) {
	if o.SelectedNodeName == "" {
		return nil, nil
	}
	for _, mode := range o.PVC.Spec.AccessModes {
		if mode != corev1.ReadWriteOnce && mode != corev1.ReadWriteOncePod {
			return nil, fmt.Errorf("a volume on one node only supports ReadWriteOnce and ReadWriteOncePod, not %s", mode)
		}
	}
	onNode := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{o.SelectedNodeName}}
	return &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{onNode}}},
	}}, nil
}

// Delete removes the folder of a released volume.
func (p provisioner) Delete(_ context.Context, volume *corev1.PersistentVolume) error {
	// Made from the volume's name, not read from its spec: anyone who may write volumes could put "/" there.
	return os.RemoveAll(filepath.Join(p.dir, filepath.Base(volume.Name)))
}
