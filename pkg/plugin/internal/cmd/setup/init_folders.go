package setup

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

const (
	workFolder  = "/work"
	sandboxHome = "/home/sandbox"
	e2bHome     = "/home/user"
)

// layout is what decides which folders a class has.
type layout struct{ fullRoot, root, e2b, needsWorkspace, sharedHome bool }

func (o *objects) layout() layout {
	declared := o.declared()
	return layout{
		fullRoot: o.spec().FullRoot, root: o.hasUser(v1alpha1.RootUser), e2b: o.hasUser(e2bUser),
		needsWorkspace: declared.TargetPath != "" || declared.Workspace != "" || len(o.spec().Mounts) > 0,
		sharedHome:     o.spec().Projects != nil,
	}
}

// folders returns the user's home, if the class must name one, and the scratch volumes. Commands start in the first.
func (l layout) folders() (home string, scratch []v1alpha1.ScratchVolume) {
	work := v1alpha1.ScratchVolume{Name: "work", MountPath: workFolder}
	switch {
	case l.fullRoot: // the image's own folders are writable
		return "", nil
	case l.root:
		return "", []v1alpha1.ScratchVolume{work}
	case l.e2b:
		work.MountPath = "/workspace" // where OpenAI's Agents SDK works by default
		return e2bHome, []v1alpha1.ScratchVolume{{Name: "home", MountPath: e2bHome}, work}
	case l.sharedHome:
		return sandboxHome, nil
	}
	return sandboxHome, []v1alpha1.ScratchVolume{work, {Name: "home", MountPath: sandboxHome}}
}

func isOwnVolume(volume v1alpha1.ScratchVolume) bool {
	return (volume.Name == "work" || volume.Name == "home") && volume.Medium != v1alpha1.ScratchMediumMemory
}

// arrangeFolders gives a class the folders of its layout. It keeps the volumes and variables that somebody has added.
func (o *objects) arrangeFolders() {
	spec, layout := o.spec(), o.layout()
	home, volumes := layout.folders()
	spec.Env = slices.DeleteFunc(spec.Env, func(variable v1alpha1.EnvVar) bool {
		return variable.Name == "HOME" && (variable.Value == sandboxHome || variable.Value == e2bHome)
	})
	if home != "" && !slices.ContainsFunc(spec.Env, func(e v1alpha1.EnvVar) bool { return e.Name == "HOME" }) {
		spec.Env = append(spec.Env, v1alpha1.EnvVar{Name: "HOME", Value: home})
	}
	if layout.e2b {
		spec.User.Sudo = layout.fullRoot
	}
	disk := *spec.Resources.Limits.StorageEphemeral()
	if disk.IsZero() { // the volumes have the limits, and a class with full root loses them
		disk = resource.MustParse(defaults["disk"])
		if earlier := sandboxpod.Limits(spec)[corev1.ResourceEphemeralStorage]; earlier.Cmp(disk) > 0 {
			disk = earlier
		}
	}
	if layout.fullRoot {
		spec.Resources.Limits[corev1.ResourceEphemeralStorage] = disk
	}

	fs := ptr.Deref(spec.Filesystem, v1alpha1.Filesystem{})
	fs.Workspace = cmp.Or(fs.Workspace, &v1alpha1.WorkspaceMount{MountPath: workFolder})
	if !layout.needsWorkspace {
		fs.Workspace = nil
	}
	sizes := map[string]resource.Quantity{}
	for _, volume := range fs.Scratch {
		sizes[volume.Name] = volume.SizeLimit
	}
	fs.Scratch = slices.DeleteFunc(fs.Scratch, isOwnVolume)
	for _, volume := range volumes {
		isInTheWay := func(other v1alpha1.ScratchVolume) bool {
			return other.Name == volume.Name || other.MountPath == volume.MountPath
		}
		isWorkspace := fs.Workspace != nil && fs.Workspace.MountPath == volume.MountPath
		if isWorkspace || slices.ContainsFunc(fs.Scratch, isInTheWay) {
			continue
		}
		volume.SizeLimit = cmp.Or(sizes[volume.Name], disk)
		fs.Scratch = append(fs.Scratch, volume)
	}
	spec.Filesystem = &fs
	if fs.Workspace == nil && len(fs.Scratch) == 0 && !fs.ReadOnlyRoot {
		spec.Filesystem = nil
	}
}

// followLayout rearranges the folders of a class that had those of before, if its layout has changed.
func (o *objects) followLayout(before *objects, existed, keepWorkdir bool) {
	spec := o.spec()
	excludesWorkspace := lifecycle.HasWorkspace(spec) && (spec.HasSnapshots() || spec.Reuse)
	if o.layout() == before.layout() && spec.Evaluations == before.spec().Evaluations && !excludesWorkspace {
		return
	}
	o.arrangeFolders()
	if keepWorkdir || !slices.Contains([]string{"", workFolder, e2bHome}, spec.WorkingDir) {
		return
	}
	spec.WorkingDir = ""
	if existed && spec.FullRoot && !spec.Evaluations { // otherwise commands would move to the image's folder
		spec.WorkingDir = sandboxpod.WorkingDir(before.spec())
	}
}

// followDisk lets each of init's volumes take the whole disk, if the limit of that has changed.
func (o *objects) followDisk(before *objects) {
	resources := &o.spec().Resources
	disk := *resources.Limits.StorageEphemeral()
	earlier := before.spec().Resources.Limits.StorageEphemeral()
	if disk.Equal(*earlier) {
		return
	}
	if earlier.IsZero() { // without a request, Kubernetes would reserve the whole limit
		resources.Requests[corev1.ResourceEphemeralStorage] = *resources.Requests.StorageEphemeral()
	}
	volumes := hostobjects.ScratchOf(o.spec())
	for i := range volumes {
		if isOwnVolume(volumes[i]) {
			volumes[i].SizeLimit = disk
		}
	}
}
