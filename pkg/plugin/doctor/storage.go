package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

const storageRemedy = "Repair the StorageClass or its provisioner, or try another with --storage-class."

// storageClass returns the class of this name or, without a name, the cluster's default. That may be nil.
func (d *doctor) storageClass(ctx context.Context, name string) (*storagev1.StorageClass, error) {
	if name != "" {
		class := &storagev1.StorageClass{}
		return class, d.Objects.Get(ctx, client.ObjectKey{Name: name}, class)
	}
	var classes storagev1.StorageClassList
	err := d.Objects.List(ctx, &classes)
	defaults := slices.DeleteFunc(classes.Items, func(class storagev1.StorageClass) bool {
		return class.Annotations["storageclass.kubernetes.io/is-default-class"] != "true"
	})
	if len(defaults) == 0 {
		return nil, err
	}
	newest := slices.MaxFunc(defaults, func(a, b storagev1.StorageClass) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return &newest, nil
}

func (d *doctor) storageForEtcd(ctx context.Context) (Check, error) {
	class, err := d.storageClass(ctx, d.StorageClass)
	if err != nil {
		return Check{}, err
	}
	if class == nil {
		check := failed("there is no default StorageClass for the volume of the embedded etcd",
			"Make a StorageClass the default, or name one with --storage-class. None is needed with the chart's etcd.external=true.")
		var classes storagev1.StorageClassList
		err := d.Objects.List(ctx, &classes)
		if len(classes.Items) == 1 {
			check.Warning = d.missingDriver(ctx, &classes.Items[0])
		}
		return check, err
	}
	if d.StorageClass != "" {
		d.report.Values["storage"] = fields{"className": class.Name}
	}
	check := passed("the embedded etcd's volume will have the StorageClass %s", class.Name)
	check.Warning = d.missingDriver(ctx, class)
	return check, nil
}

// missingDriver returns a warning for a new EKS cluster, which has the class gp2 but not its driver.
func (d *doctor) missingDriver(ctx context.Context, class *storagev1.StorageClass) string {
	const driver = "ebs.csi.aws.com"
	isEBS := class.Provisioner == driver || class.Provisioner == "kubernetes.io/aws-ebs"
	if !isEBS || !apierrors.IsNotFound(d.Objects.Get(ctx, client.ObjectKey{Name: driver}, &storagev1.CSIDriver{})) {
		return ""
	}
	return "StorageClass " + class.Name + " has no driver: install the add-on aws-ebs-csi-driver or, " +
		"with EKS Auto Mode, create a class with the provisioner ebs.csi.eks.amazonaws.com."
}

// storage tries a workspace volume with the access mode that a Workspace has by default, and then with the one that most storage supports.
func (t *trial) storage(ctx context.Context) (Check, error) {
	class, err := t.storageClass(ctx, cmp.Or(append([]string{t.StorageClass}, t.serverFlag("--workspace-storage-class")...)...))
	switch {
	case err != nil:
		return Check{}, err
	case class == nil:
		return skipped("there is no default StorageClass; name the one for workspaces with --storage-class"), nil
	case t.StorageClass == "" && ptr.Deref(class.ReclaimPolicy, "") == corev1.PersistentVolumeReclaimRetain:
		return skipped("StorageClass %[1]s would retain the test's volume; to accept that, give --storage-class=%[1]s", class.Name), nil
	}
	shared, err := t.tryVolume(ctx, class.Name, corev1.ReadWriteMany)
	if err != nil || !t.volume.refused {
		return shared, err
	}
	err = t.Objects.DeleteAllOf(ctx, &v1alpha1.SandboxClaim{}, client.InNamespace(t.namespace), client.MatchingFields{"spec.sessionID": withVolume})
	if err == nil {
		err = t.remove(ctx, &corev1.PersistentVolumeClaim{ObjectMeta: t.meta(workspacerules.VolumeName(t.namespace))})
	}
	if err != nil {
		return Check{}, fmt.Errorf("removing the volume that was refused: %w", err)
	}
	check, err := t.tryVolume(ctx, class.Name, corev1.ReadWriteOnce)
	if check.Result == Passed {
		check.Warning = "It refuses ReadWriteMany, which is a Workspace's default: set spec.storage.accessModes to [ReadWriteOnce] in each Workspace."
	}
	return check, err
}

type trialVolume struct {
	uid     types.UID
	refused bool
}

// provisionerRefusal returns the provisioner's words if these Events say that it has refused the volume.
func (v trialVolume) provisionerRefusal(events []corev1.Event) string {
	others := func(event corev1.Event) bool { return event.InvolvedObject.UID != v.uid }
	return workspacerules.ProvisionerRefusal(slices.DeleteFunc(slices.Clone(events), others))
}

func (t *trial) tryVolume(ctx context.Context, class string, mode corev1.PersistentVolumeAccessMode) (Check, error) {
	volume := &corev1.PersistentVolumeClaim{ObjectMeta: t.meta(workspacerules.VolumeName(t.namespace)), Spec: corev1.PersistentVolumeClaimSpec{
		StorageClassName: &class, AccessModes: []corev1.PersistentVolumeAccessMode{mode},
		// Some kinds of disk cannot be smaller.
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("10Gi")}},
	}}
	if err := t.Objects.Create(ctx, volume); err != nil {
		return Check{}, err
	}
	t.volume = trialVolume{uid: volume.UID}
	sandbox, check, err := t.start(ctx, withVolume)
	if sandbox == nil {
		return check, err
	}
	_, err = t.call(ctx, sandbox, "write_file", fields{"path": ownName, "content": t.namespace})
	return passed("a sandbox wrote to a %s volume of the StorageClass %s", mode, class), err
}
