package options

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

// maxPodMetadata keeps pods and pod templates below the size at which the controllers' cache drops their fields.
const maxPodMetadata = 2 << 10

// Platform fit the pods that the server creates to the cluster.
type Platform struct{ hostobjects.Platform }

func DefaultPlatform() Platform {
	return Platform{hostobjects.Platform{
		Labels: map[string]string{}, Annotations: map[string]string{}, UserNamespaces: v1alpha1.UserNamespaceAuto, ImageVolumes: true,
	}}
}

func (o *Platform) AddFlags(fs *pflag.FlagSet) {
	fs.StringArrayVar(&o.PullSecrets, "image-pull-secret", o.PullSecrets,
		"Pull secret of all pods that the server creates. It must exist in the server's namespace and in each namespace with sandboxes. "+
			"Repeat the flag for each Secret.")
	fs.Func("pod-label", "Label, as `KEY=VALUE`, of all pods that the server creates. Repeat the flag for each label.", setKey(o.Labels))
	fs.Func("pod-annotation", "Annotation, as `KEY=VALUE`, of all pods that the server creates. Repeat the flag for each annotation.", setKey(o.Annotations))
	fs.StringSliceVar(&o.ClassKeys, "class-pod-keys", o.ClassKeys,
		"Keys that a class may use in podLabels and podAnnotations, separated by commas. DOMAIN/* allows all keys of a domain. "+
			"Do not list keys that a network plugin or a webhook acts on.")
	fs.StringVar((*string)(&o.UserNamespaces), "user-namespaces", string(o.UserNamespaces),
		"Whether sandboxes without a PersistentVolumeClaim, a GPU or a RuntimeClass get a user namespace: Always, Never "+
			"or Auto. With Auto, they get one once a probe pod has shown that user namespaces work on their kind of node. "+
			"A class can override it.")
	fs.StringSliceVar(&o.FullRootRuntimeClasses, "full-root-runtime-classes", o.FullRootRuntimeClasses,
		"RuntimeClasses, separated by commas, with which a class with fullRoot runs without a user namespace. List only "+
			"those that keep root away from the node's kernel, such as Kata or gVisor. The admission policy must list them too.")
	fs.BoolVar(&o.ImageVolumes, "image-volumes", o.ImageVolumes,
		"Mount the tool server as an image volume on kinds of node where a probe pod has shown that this works. Otherwise an init container copies it.")
	fs.BoolVar(&o.ReserveDisk, "reserve-disk", o.ReserveDisk,
		"Request as much ephemeral storage as a sandbox may use. GKE Autopilot needs this, because it lowers each limit to its request.")
}

// setKey returns a function for a flag, which adds KEY=VALUE to a map.
func setKey(to map[string]string) func(string) error {
	return func(text string) error {
		key, value, found := strings.Cut(text, "=")
		if !found {
			return fmt.Errorf("write KEY=VALUE, such as %s=agents", key)
		}
		to[key] = value
		return nil
	}
}

func (o *Platform) Validate() []error {
	var errs []error
	for _, name := range o.PullSecrets {
		if len(validation.IsDNS1123Subdomain(name)) > 0 {
			errs = append(errs, fmt.Errorf("--image-pull-secret is %q: write the name of a Secret, without its namespace", name))
		}
	}
	for _, name := range o.FullRootRuntimeClasses {
		if len(validation.IsDNS1123Subdomain(name)) > 0 {
			errs = append(errs, fmt.Errorf("--full-root-runtime-classes has %q: write the name of a RuntimeClass", name))
		}
	}
	for _, err := range append(metav1validation.ValidateLabels(o.Labels, field.NewPath("--pod-label")),
		apivalidation.ValidateAnnotations(o.Annotations, field.NewPath("--pod-annotation"))...) {
		errs = append(errs, err)
	}
	if size := (&metav1.ObjectMeta{Labels: o.Labels, Annotations: o.Annotations}).Size(); size > maxPodMetadata {
		errs = append(errs, fmt.Errorf("--pod-label and --pod-annotation have %d bytes together: shorten them to %d", size, maxPodMetadata))
	}
	errs = slices.Concat(errs, refuseReserved("--pod-label", slices.Sorted(maps.Keys(o.Labels))),
		refuseReserved("--pod-annotation", slices.Sorted(maps.Keys(o.Annotations))), refuseReserved("--class-pod-keys", o.ClassKeys))
	for _, key := range o.ClassKeys {
		problems := validation.IsQualifiedName(key)
		if domain, all := strings.CutSuffix(key, "/*"); all {
			problems = validation.IsDNS1123Subdomain(domain)
		}
		if len(problems) > 0 {
			errs = append(errs, fmt.Errorf("--class-pod-keys has %q: write a key such as example.com/team, or example.com/*", key))
		}
	}
	if !slices.Contains([]v1alpha1.UserNamespaceMode{v1alpha1.UserNamespaceAuto, v1alpha1.UserNamespaceAlways, v1alpha1.UserNamespaceNever}, o.UserNamespaces) {
		errs = append(errs, fmt.Errorf("--user-namespaces is %q: write Auto, Always or Never", o.UserNamespaces))
	}
	return errs
}

func refuseReserved(flag string, keys []string) []error {
	var errs []error
	for _, key := range keys {
		if v1alpha1.IsReservedPodKey(key) {
			errs = append(errs, fmt.Errorf("%s has the key %s, which is reserved for the server: drop it", flag, key))
		}
	}
	return errs
}
