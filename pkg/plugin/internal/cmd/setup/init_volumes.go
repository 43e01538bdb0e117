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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/settings"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// volumeOptions are the flags of init that become the class's volumes.
type volumeOptions struct {
	ofClaims, ofImages []string
	DataVolumes        []v1alpha1.DataVolume
	// NewClaims are the PersistentVolumeClaims that init must create.
	NewClaims []string
}

func (v *volumeOptions) addVolumeFlags(flags *pflag.FlagSet) {
	flags.StringArrayVar(&v.ofClaims, "volume", nil, "Mount a PersistentVolumeClaim, as `NAME[:PATH][:rw][:optional]`, "+
		"and label it and the namespace to allow that. By default it is read-only, at /mnt/NAME, in every sandbox. "+
		"With rw, a missing claim is created. May be repeated")
	flags.StringArrayVar(&v.ofImages, "image-volume", nil,
		"Mount the files of an image, as `NAME[:PATH][:optional]=IMAGE`. May be repeated")
}

func (v *volumeOptions) complete() error {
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
	if len(v.DataVolumes) > v1alpha1.MaxVolumes {
		return fmt.Errorf("a class may have %d volumes: leave some out", v1alpha1.MaxVolumes)
	}
	return nil
}

func (v *volumeOptions) add(flag, value, image string) error {
	value, optional := strings.CutSuffix(value, ":optional")
	mount, err := settings.ParseVolume(flag, value)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(v.DataVolumes, func(other v1alpha1.DataVolume) bool { return other.Name == mount.Name }) {
		return fmt.Errorf("%s names %s twice: give each volume its own name", flag, mount.Name)
	}
	volume := v1alpha1.DataVolume{
		Name: mount.Name, Image: image, MountPath: cmp.Or(mount.MountPath, "/mnt/"+mount.Name),
		Access: cmp.Or(mount.Access, v1alpha1.MountReadOnly), Optional: optional,
	}
	if image == "" {
		volume.PersistentVolumeClaim = mount.Name
	}
	v.DataVolumes = append(v.DataVolumes, volume)
	return nil
}

// checkVolumes applies the server's rules to the class among the objects, before any label is set.
func checkVolumes(objects string) error {
	for document := range strings.SplitSeq(objects, "\n---\n") {
		class := &v1alpha1.SandboxClass{}
		if yaml.Unmarshal([]byte(document), class) != nil || class.Kind != string(v1alpha1.SandboxClassKind) {
			continue
		}
		for i, volume := range class.Spec.Volumes {
			if errs := validation.ValidateDataVolume(&class.Spec, i, field.NewPath("volume "+volume.Name)); len(errs) > 0 {
				return errs[0]
			}
		}
	}
	return nil
}

// missingLabel is a label that an object needs for the class's volumes.
type missingLabel struct {
	object     client.Object
	name       string
	key, value string
	command    string
}

// findVolumeClaims notes the claims that are to be created, and returns the labels that are missing. An existing claim
// is never printed, so that kubectl delete cannot take its files along with the other objects.
func (o *initOptions) findVolumeClaims(ctx context.Context) (missing []missingLabel, _ error) {
	in := o.cluster.Namespace
	for _, volume := range o.DataVolumes {
		name := volume.PersistentVolumeClaim
		if name == "" {
			continue
		}
		if name == v1alpha1.WorkspaceClaimName(in) {
			return nil, errors.New("--volume names the workspace volume, which is never mounted whole: use another claim")
		}
		claim := &corev1.PersistentVolumeClaim{}
		command := datavolumes.CommandToLabel(in, name, volume.Access)
		switch err := o.cluster.Get(ctx, name, claim); {
		case apierrors.IsNotFound(err) && volume.Writable():
			o.NewClaims = append(o.NewClaims, name)
		case apierrors.IsNotFound(err) && o.apply:
			return nil, fmt.Errorf("PersistentVolumeClaim %[1]s does not exist in namespace %s: create and fill it "+
				"first, or give --volume %[1]s:rw for a new and empty one", name, in)
		case err == nil && claim.Labels[v1alpha1.LabelMount] == "":
			missing = append(missing, missingLabel{
				object: claim, name: "persistentvolumeclaim/" + name, key: v1alpha1.LabelMount,
				value: string(volume.Access), command: command,
			})
		case !datavolumes.LabelPermits(claim, volume.Access): // init never changes a label that its owner has chosen
			fmt.Fprintf(o.ErrOut, "Warning: PersistentVolumeClaim %s cannot be read, or its label does not allow %s. "+
				"Its owner can allow that with:\n  %s\n", name, volume.Access, command)
		}
	}
	if len(o.ofClaims) == 0 {
		return nil, nil
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: in}}
	_ = o.cluster.Objects.Get(ctx, client.ObjectKeyFromObject(namespace), namespace) // the label then counts as missing
	if namespace.Labels[v1alpha1.LabelVolumes] != v1alpha1.VolumesAllowed {
		missing = append(missing, missingLabel{
			object: namespace, name: "namespace/" + in, key: v1alpha1.LabelVolumes, value: v1alpha1.VolumesAllowed,
			command: datavolumes.CommandToAllow(in),
		})
	}
	return missing, nil
}

// setLabels treats a refusal as a warning: the objects can be applied now, and work once the labels are there.
func (o *initOptions) setLabels(ctx context.Context, missing []missingLabel) error {
	for _, label := range missing {
		if !o.apply {
			fmt.Fprintf(o.ErrOut, "The volumes need a label, which init --apply sets if you may: %s\n", label.command)
			continue
		}
		patch := fmt.Appendf(nil, `{"metadata": {"labels": {%q: %q}}}`, label.key, label.value)
		switch err := o.cluster.Objects.Patch(ctx, label.object, client.RawPatch(types.MergePatchType, patch)); {
		case apierrors.IsForbidden(err), apierrors.IsInvalid(err): // by default, an admission policy refuses as Invalid
			fmt.Fprintf(o.ErrOut, "Warning: you may not label %s (%s).\n"+
				"No sandbox gets the volume until an administrator runs:\n  %s\n",
				label.name, terminal.OneLine(err.Error()), label.command)
		case err != nil:
			return fmt.Errorf("labelling %s: %w", label.name, err)
		default:
			fmt.Fprintf(o.Out, "%s labelled %s=%s\n", label.name, label.key, label.value)
		}
	}
	return nil
}
