package hostobjects

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
)

// OwnByNamespace makes the Namespace of this UID an owner of a pod, besides its Sandbox. Otherwise the garbage collector would delete the pods of
// all Sandboxes while the group's APIService is missing, because kube-apiserver answers 404 for each Sandbox then. With the second owner, it only
// removes the reference to the Sandbox, and the controller restores it.
func OwnByNamespace(pod metav1.Object, namespace types.UID) {
	pod.SetOwnerReferences(append(pod.GetOwnerReferences(), metav1.OwnerReference{
		APIVersion: "v1", Kind: "Namespace", Name: pod.GetNamespace(), UID: namespace,
	}))
}

// Owner says to whom an object with the name of one of a Sandbox's objects belongs.
type Owner int

const (
	Foreign     Owner = iota // somebody else: the object is never adopted, changed or deleted
	Own                      // this Sandbox
	Predecessor              // an earlier Sandbox of the same name: the object is deleted, and never adopted
)

func OwnerOf(s *v1alpha1.Sandbox, object metav1.Object) Owner {
	name, uid := sandboxOf(object)
	switch {
	case s.Status.PodUID != "" && s.Status.PodUID == object.GetUID(): // whatever was done to its labels and owners
		return Own
	case name != s.Name:
		return Foreign
	case uid == s.UID, uid == "": // it has lost its label, which is restored
		return Own
	}
	return Predecessor
}

// SandboxUID is the UID of the Sandbox that an object belongs to, even if that Sandbox no longer exists; empty if it belongs to none.
func SandboxUID(object metav1.Object) types.UID {
	_, uid := sandboxOf(object)
	return uid
}

// SandboxName is the name of the Sandbox that an object belongs to; empty if it belongs to none.
func SandboxName(object metav1.Object) string {
	name, _ := sandboxOf(object)
	return name
}

// sandboxOf gives the Sandbox that an object belongs to. A pod belongs to its owner, even if somebody has changed its labels. Other objects are
// recognised by one of two labels and by their name: one with another name is somebody's copy.
func sandboxOf(object metav1.Object) (name string, uid types.UID) {
	if ref := metav1.GetControllerOfNoCopy(object); ref != nil {
		if isSandbox(ref) {
			return ref.Name, ref.UID
		}
		return "", ""
	}
	uid = types.UID(object.GetLabels()[v1alpha1.LabelSandboxUID])
	if uid == "" && object.GetLabels()[LabelManagedBy] != ServerName || ProxyOf(object) != "" {
		return "", ""
	}
	name = object.GetName()
	if last := strings.LastIndexByte(name, '-'); !isName(name) && last > 0 && strings.Trim(name[last+1:], "0123456789") == "" {
		name = name[:last] // the number at the end of the names of pods and EndpointSlices
	}
	if !isName(name) {
		return "", ""
	}
	return name, uid
}

// isName says whether a name could have been made by Name.
func isName(name string) bool {
	digits := name[strings.LastIndexByte(name, '-')+1:]
	return len(digits) == NameDigits && strings.Trim(digits, "abcdefghijklmnopqrstuvwxyz234567") == ""
}

// LacksOwner says whether an existing pod lacks an owner reference that it was built with.
func LacksOwner(built, live metav1.Object) bool {
	return slices.ContainsFunc(built.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return !hasOwner(live, ref.UID) })
}

// RestoreOwners gives an existing pod all the owner references that it was built with. Others stay.
func RestoreOwners(built, live metav1.Object) {
	others := slices.DeleteFunc(slices.Clone(live.GetOwnerReferences()), func(ref metav1.OwnerReference) bool { return hasOwner(built, ref.UID) })
	live.SetOwnerReferences(append(slices.Clone(built.GetOwnerReferences()), others...))
}

func hasOwner(object metav1.Object, uid types.UID) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return ref.UID == uid })
}

// isSandbox says whether a reference is to a Sandbox, in any version of the group.
func isSandbox(ref *metav1.OwnerReference) bool {
	version, err := schema.ParseGroupVersion(ref.APIVersion)
	return err == nil && ref.Kind == SandboxKind && version.Group == v1alpha1.GroupName
}

// ProxyOf is the name of the egress proxy that an object belongs to; empty if it belongs to none.
func ProxyOf(object metav1.Object) string {
	if name := object.GetLabels()[v1alpha1.LabelSandboxUID]; strings.HasPrefix(name, connections.ProxyPrefix) && strings.HasPrefix(object.GetName(), name) {
		return name
	}
	return ""
}
