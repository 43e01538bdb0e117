package sandboxpod

import (
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

// Each init container costs a pod about a second. This file has what lets a pod with the tool server start without any.

const (
	// annotationUserImage is on a pod that has UserFiles: the ID of the image that they are for. The files follow the prefix annotationUserFile.
	annotationUserImage = "sandbox.omnia/etc-of-image"
	annotationUserFile  = "sandbox.omnia/etc-"
)

var userFileNames = []string{"passwd", "group", "gitconfig"}

// privateName returns a name for a volume or folder of a pod that neither its class nor its image can know.
func privateName(prefix string, pod *corev1.Pod, s *v1alpha1.Sandbox) string {
	return prefix + "-" + lifecycle.NameDigits(hostobjects.NameDigits, string(s.UID), pod.Name)
}

// runFromPrivatePath has the containers of the class's image run sandbox-tools from a second mount of the tools volume. At a path that it knows, an
// image could have a link that leads to a program of its own, which would then run before the NetworkPolicy is enforced. It returns the path.
func runFromPrivatePath(pod *corev1.Pod, s *v1alpha1.Sandbox) string {
	folder := privateName(v1alpha1.ToolsPath, pod, s)
	for _, c := range toolContainers(pod) {
		if c.Command[0] == v1alpha1.ToolsProgram {
			c.Command[0] = folder + strings.TrimPrefix(v1alpha1.ToolsProgram, v1alpha1.ToolsPath)
			c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: v1alpha1.ToolsVolume, MountPath: folder, ReadOnly: true})
		}
	}
	return folder
}

// toolContainers returns the containers that run sandbox-tools in the class's image.
func toolContainers(pod *corev1.Pod) []*corev1.Container {
	out := []*corev1.Container{&pod.Spec.Containers[0]}
	if i := slices.IndexFunc(pod.Spec.InitContainers, addsUser); i >= 0 {
		out = append(out, &pod.Spec.InitContainers[i])
	}
	return out
}

func addsUser(c corev1.Container) bool { return c.Name == v1alpha1.UserContainer }

// MayMountTools reports whether a finished pod can have the tools as an image volume, if its node can. The handler of a
// RuntimeClass is not probed. With Connections, the tool server must be able to take over all the work of prepare, which
// otherwise writes the trusted certificates beside the program.
func MayMountTools(pod *corev1.Pod, s *v1alpha1.Sandbox) bool {
	class := &s.Spec.Class
	if class.ToolServer == nil || class.RuntimeClassName != nil {
		return false
	}
	return s.Spec.Egress == nil || ProbesToolServer(class) && onlyConnects(&pod.Spec.InitContainers[0])
}

// onlyConnects reports whether prepare has nothing to do but copy the tools and wait for the egress proxy.
func onlyConnects(prepare *corev1.Container) bool {
	flags := []string{"--install", "--canary", "--proxy", "--ca-fingerprint", "--bundle"}
	return !slices.ContainsFunc(prepare.Args[1:], func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return !slices.Contains(flags, name)
	})
}

// MountTools gives a finished pod the tools as a volume of this image, in place of a copy. The init container prepare goes if it has nothing else to do.
func MountTools(pod *corev1.Pod, s *v1alpha1.Sandbox, image string) {
	volume, private := hostobjects.ImageVolume(privateName("tools", pod, s), image), runFromPrivatePath(pod, s)
	pod.Spec.Volumes = append(pod.Spec.Volumes, volume)
	for _, c := range toolContainers(pod) {
		for i, mount := range c.VolumeMounts {
			if mount.MountPath == private || mount.MountPath == v1alpha1.ToolsPath && mount.ReadOnly { // add-user still writes to the other volume
				c.VolumeMounts[i].Name = volume.Name
			}
		}
	}
	prepare := &pod.Spec.InitContainers[0]
	prepare.Args = slices.DeleteFunc(prepare.Args, func(arg string) bool { return arg == hostobjects.InstallFlag })
	prepare.VolumeMounts = slices.DeleteFunc(prepare.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == hostobjects.ToolsMount.Name })
	if s.Spec.Egress != nil {
		connectInToolServer(pod, s, prepare.Args[1:])
		prepare.Args = prepare.Args[:1]
	}
	if len(prepare.Args) == 1 {
		pod.Spec.InitContainers = pod.Spec.InitContainers[1:]
	}
}

// trustLimit has room for the public roots and for the most that a proxy may offer, in two formats.
var trustLimit = resource.MustParse("8Mi")

// connectInToolServer gives the tool server the flags with which prepare would wait for the egress proxy, and a volume
// for the certificates.
func connectInToolServer(pod *corev1.Pod, s *v1alpha1.Sandbox, flags []string) {
	main := &pod.Spec.Containers[0]
	volume := hostobjects.EmptyDir(privateName("trust", pod, s), trustLimit, corev1.StorageMediumDefault)
	folder := path.Join(v1alpha1.ToolsPath, trust.Folder)
	pod.Spec.Volumes = append(pod.Spec.Volumes, volume)
	main.VolumeMounts = append(main.VolumeMounts, corev1.VolumeMount{Name: volume.Name, MountPath: folder})
	for _, flag := range flags {
		if flag == bundleFlag+v1alpha1.ToolsPath {
			flag = bundleFlag + folder
		}
		main.Command = append(main.Command, flag)
	}
	markGated(pod)
}

// markGated is for a pod whose tool server waits for the NetworkPolicy.
func markGated(pod *corev1.Pod) {
	pod.Annotations[podstate.AnnotationGated] = "true"
	// An earlier probe would fail, and cost each pod a warning.
	main := &pod.Spec.Containers[0]
	cmp.Or(main.StartupProbe, main.ReadinessProbe).InitialDelaySeconds = 1
}

// HasImageVolume reports whether a pod was given to MountTools.
func HasImageVolume(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.Image != nil && !strings.HasPrefix(v.Name, v1alpha1.DataVolumePrefix)
	})
}

// ImageVolumeFailure returns the container runtime's message if it seems to have failed to mount a pod's image volume.
// CRI defines the word. The message may quote the pod's image, so the result is evidence about this pod only.
func ImageVolumeFailure(pod *corev1.Pod) string {
	const word = "ImageVolumeMountFailed"
	seen := podstate.Observe(pod)
	if seen.WaitingReason == word || seen.WaitingReason == "CreateContainerError" && strings.Contains(seen.WaitingMessage, word) {
		return cmp.Or(seen.WaitingMessage, seen.WaitingReason)
	}
	return ""
}

// UserFiles are what the init container add-user has written in an image: passwd, group and gitconfig.
type UserFiles struct {
	ImageID string
	Files   map[string]string
}

// AddsUser reports whether the pods of a class need UserFiles.
func AddsUser(class *v1alpha1.SandboxClassSpec) bool {
	return class.ToolServer != nil && !class.RunsAsRoot()
}

// UserFilesKey is the same for Sandboxes whose UserFiles are the same while their image is. Namespaces share none.
func UserFilesKey(s *v1alpha1.Sandbox) string {
	return s.Namespace + "/" + lifecycle.NameDigits(2*hostobjects.NameDigits, hostobjects.AsJSON(s.Spec.Class))
}

// UserFilesOf returns what add-user has reported in a pod; nil if it has not.
func UserFilesOf(pod *corev1.Pod) *UserFiles {
	for _, c := range pod.Status.InitContainerStatuses {
		exit := c.State.Terminated
		if c.Name != v1alpha1.UserContainer || exit == nil || exit.ExitCode != 0 || c.ImageID == "" {
			continue
		}
		out := &UserFiles{ImageID: c.ImageID}
		if json.Unmarshal([]byte(exit.Message), &out.Files) == nil && out.Files["passwd"] != "" {
			return out
		}
	}
	return nil
}

// GiveUserFiles replaces a finished pod's init container add-user by the files that it would write. The kubelet takes them from the pod's annotations.
func GiveUserFiles(pod *corev1.Pod, s *v1alpha1.Sandbox, user *UserFiles) {
	volume := corev1.Volume{Name: privateName("etc", pod, s), VolumeSource: corev1.VolumeSource{DownwardAPI: &corev1.DownwardAPIVolumeSource{}}}
	pod.Annotations[annotationUserImage] = user.ImageID
	for _, name := range userFileNames {
		pod.Annotations[annotationUserFile+name] = user.Files[name]
		field := &corev1.ObjectFieldSelector{FieldPath: "metadata.annotations['" + annotationUserFile + name + "']"}
		volume.DownwardAPI.Items = append(volume.DownwardAPI.Items, corev1.DownwardAPIVolumeFile{Path: name, FieldRef: field})
	}
	pod.Spec.Volumes = append(pod.Spec.Volumes, volume)
	pod.Spec.InitContainers = slices.DeleteFunc(pod.Spec.InitContainers, addsUser)
	mounts := pod.Spec.Containers[0].VolumeMounts
	for i, mount := range mounts {
		if mount.Name == hostobjects.ToolsMount.Name && mount.SubPath != "" {
			mounts[i].Name = volume.Name
			mounts[i].SubPath = path.Base(mount.SubPath)
		}
	}
}

// HasOtherImage reports whether a pod runs another image than its UserFiles are for, because its tag has moved.
func HasOtherImage(pod *corev1.Pod) bool {
	expected := pod.Annotations[annotationUserImage]
	return expected != "" && !imageid.Same(cmp.Or(podstate.SandboxStatus(pod).ImageID, expected), expected)
}

// StartAnnotations returns those of a pod's annotations that ObservePod and HasOtherImage still need.
func StartAnnotations(pod *corev1.Pod) map[string]string {
	out := map[string]string{}
	mayStillWait := !hostobjects.PodReady(pod) || pod.Annotations[reuse.AnnotationKey] != "" // a reusable pod has no probe
	if pod.Annotations[podstate.AnnotationGated] != "" && mayStillWait {
		out[podstate.AnnotationGated] = "true"
	}
	if HasOtherImage(pod) {
		out[annotationUserImage] = lifecycle.Clip(pod.Annotations[annotationUserImage], 512)
	}
	return out
}

// SandboxRuns reports whether the main container of a sandbox's pod is known to run.
func SandboxRuns(pod *corev1.Pod) bool { return podstate.SandboxStatus(pod).State.Running != nil }

// ToolServerAddress returns where the server may ask a pod whether it is ready, in place of the kubelet. It is empty unless the pod's first
// container runs, and the probe would ask the same.
func ToolServerAddress(s *v1alpha1.Sandbox, pod *corev1.Pod) string {
	class := &s.Spec.Class
	running := SandboxRuns(pod) && podstate.Restarts(pod) == 0 && pod.DeletionTimestamp == nil && !podstate.Ended(pod) && !podstate.OnLostNode(pod)
	if !ProbesToolServer(class) || !running || len(pod.Status.PodIPs) == 0 {
		return ""
	}
	return hostobjects.HostPort(pod.Status.PodIPs[0].IP, int(hostobjects.ToolPort(class).Port))
}
