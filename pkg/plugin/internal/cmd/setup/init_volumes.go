package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/settings"
)

// volumeFlags are the flags of init that add to the class's volumes.
type volumeFlags struct {
	ofClaims, ofImages []string
	parsed             []v1alpha1.DataVolume
}

func (v *volumeFlags) addFlags(flags *pflag.FlagSet) {
	flags.StringArrayVar(&v.ofClaims, "volume", nil, "Mount a PersistentVolumeClaim, as `NAME[:PATH][:rw][:optional]`, "+
		"and label it and the namespace to allow that. By default it is read-only, at /mnt/NAME, in every sandbox. "+
		"With rw, a missing claim is created. May be repeated")
	flags.StringArrayVar(&v.ofImages, "image-volume", nil,
		"Mount the files of an image, as `NAME[:PATH][:optional]=IMAGE`. May be repeated")
}

func (v *volumeFlags) parse() error {
	for _, value := range v.ofClaims {
		if err := v.add("--volume", value, ""); err != nil {
			return err
		}
	}
	for _, value := range v.ofImages {
		at := strings.LastIndex(value, "=") // a path may have one too
		if at < 0 || at == len(value)-1 {
			return fmt.Errorf("--image-volume is %q: add the image, as in models=registry.example.com/models:1", value)
		}
		if err := v.add("--image-volume", value[:at], value[at+1:]); err != nil {
			return err
		}
	}
	return nil
}

func indexOfVolume(volumes []v1alpha1.DataVolume, name string) int {
	return slices.IndexFunc(volumes, func(volume v1alpha1.DataVolume) bool { return volume.Name == name })
}

func (v *volumeFlags) add(flag, value, image string) error {
	value, optional := strings.CutSuffix(value, ":optional")
	mount, err := settings.ParseVolume(flag, value)
	if err != nil {
		return err
	}
	if indexOfVolume(v.parsed, mount.Name) >= 0 {
		return fmt.Errorf("%s names %s twice: give each volume its own name", flag, mount.Name)
	}
	volume := v1alpha1.DataVolume{
		Name: mount.Name, Image: image, MountPath: cmp.Or(mount.MountPath, "/mnt/"+mount.Name),
		Access: cmp.Or(mount.Access, v1alpha1.MountReadOnly), Optional: optional,
	}
	if image == "" {
		volume.PersistentVolumeClaim = mount.Name
	}
	v.parsed = append(v.parsed, volume)
	return nil
}

// addTo gives a class the volumes, each in place of one with its name.
func (v *volumeFlags) addTo(class *v1alpha1.SandboxClassSpec) {
	for _, volume := range v.parsed {
		if i := indexOfVolume(class.Volumes, volume.Name); i >= 0 {
			class.Volumes[i] = volume
		} else {
			class.Volumes = append(class.Volumes, volume)
		}
	}
}

func newVolumeClaim(name string, labels map[string]string) *corev1.PersistentVolumeClaim {
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
	claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("10Gi")}
	return claim
}

// planVolumes adds the claims that are to be created, and the labels that are missing. An existing claim is never
// printed, so that kubectl delete cannot take its files along with the other objects.
func (o *initOptions) planVolumes(ctx context.Context, p *plan) error {
	in := o.cluster.Namespace
	for _, volume := range o.volumes.parsed {
		name := volume.PersistentVolumeClaim
		if name == "" {
			continue
		}
		if name == v1alpha1.WorkspaceClaimName(in) {
			return errors.New("--volume names the workspace volume, which is never mounted whole: use another claim")
		}
		claim := &corev1.PersistentVolumeClaim{}
		command := datavolumes.CommandToLabel(in, name, volume.Access)
		switch err := o.cluster.Get(ctx, name, claim); {
		case apierrors.IsNotFound(err) && volume.Writable():
			labels := map[string]string{v1alpha1.LabelMount: string(volume.Access)}
			p.objects = append(p.objects, newVolumeClaim(name, labels))
		case apierrors.IsNotFound(err) && o.apply:
			return fmt.Errorf("PersistentVolumeClaim %[1]s does not exist in namespace %s: create and fill it "+
				"first, or give --volume %[1]s:rw for a new and empty one", name, in)
		case err == nil && claim.Labels[v1alpha1.LabelMount] == "":
			label := labelChange(claim, v1alpha1.LabelMount, string(volume.Access), command)
			label.Optional = !o.classExists
			p.labels = append(p.labels, label)
		case !datavolumes.LabelPermits(claim, volume.Access): // init never changes a label that its owner has chosen
			fmt.Fprintf(o.ErrOut, "Warning: PersistentVolumeClaim %s cannot be read, or its label does not allow %s. "+
				"Its owner can allow that with:\n  %s\n", name, volume.Access, command)
		}
	}
	return nil
}
