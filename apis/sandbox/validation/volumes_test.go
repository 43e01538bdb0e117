package validation

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestClass_Volumes(t *testing.T) {
	type volume = sandbox.DataVolume
	with := func(changes ...func(*class, *volume)) func(*class) {
		return func(c *class) {
			c.ToolServer = &sandbox.ToolServer{}
			c.Filesystem = &sandbox.Filesystem{Scratch: []sandbox.ScratchVolume{
				{Name: "data-work", MountPath: "/srv/work", SizeLimit: resource.MustParse("1Gi"), Medium: "Disk"},
			}}
			for i, change := range changes {
				name := fmt.Sprint("v", i)
				v := volume{Name: name, PersistentVolumeClaim: name, MountPath: "/mnt/" + name, Access: "ReadOnly"}
				change(c, &v)
				c.Volumes = append(c.Volumes, v)
			}
		}
	}
	asIs := func(*class, *volume) {}
	at := func(path string) func(*class, *volume) { return func(_ *class, v *volume) { v.MountPath = path } }
	optional := func(_ *class, v *volume) { v.MountPath, v.Optional = "/data", true }
	writable := func(_ *class, v *volume) { v.Access = "ReadWrite" }
	workspace := func(c *class, _ *volume) { c.Filesystem.Workspace = &sandbox.WorkspaceMount{MountPath: "/project"} }
	image := func(_ *class, v *volume) { v.PersistentVolumeClaim, v.Image = "", "example.com/data:1" }
	both := func(a, b func(*class, *volume)) func(*class, *volume) {
		return func(c *class, v *volume) { a(c, v); b(c, v) }
	}
	const first, path = "spec.volumes[0]", "spec.volumes[0].mountPath"
	tests := map[string]onClass{
		"claims and an image":          {with(asIs, writable, image), nil},
		"read-only beside a workspace": {with(workspace), nil},
		"optional ones at one path":    {with(optional, optional), nil},
		"a home without full root":     {with(at("/home/user")), nil},
		"a name like a system folder":  {with(at("/etcetera")), nil},
		"writable beside a workspace":  {with(both(workspace, writable)), []string{first + ".access"}},
		"a writable image":             {with(both(image, writable)), []string{first + ".access"}},
		"no source":                    {with(func(_ *class, v *volume) { v.PersistentVolumeClaim = "" }), []string{first}},
		"two sources":                  {with(func(_ *class, v *volume) { v.Image = "data" }), []string{first}},
		"one claim twice": {
			with(asIs, func(_ *class, v *volume) { v.PersistentVolumeClaim = "v0" }),
			[]string{"spec.volumes[1].persistentVolumeClaim"},
		},
		"a scratch volume's name": {with(func(_ *class, v *volume) { v.Name = "work" }), []string{first + ".name"}},
		"no tool server":          {with(func(c *class, _ *volume) { c.ToolServer = nil }), []string{"spec.volumes"}},
		"inside the workspace":    {with(both(workspace, at("/project/data"))), []string{path}},
		"inside another":          {with(at("/data/more"), optional), []string{"spec.volumes[1].mountPath"}},
		"a home with full root":   {with(both(at("/home/user"), func(c *class, _ *volume) { c.FullRoot = true })), []string{path}},
	}
	for _, reserved := range []string{"/", "data", "/.omnia/trust", "/etc/ssl", "//tmp/", "/usr", "/srv", "/srv/work/data"} {
		tests[reserved] = onClass{with(at(reserved)), []string{path}}
	}
	runClass(t, tests)
}

func TestSettings_VolumesAndGPUs(t *testing.T) {
	check := func(gpus int32, mounts ...sandbox.VolumeMount) field.ErrorList {
		return validateSettings(&sandbox.SandboxSettings{Volumes: mounts, GPUs: gpus}, field.NewPath("settings"))
	}
	data := sandbox.VolumeMount{Name: "data"}
	requireRefused(t, check(1, data, sandbox.VolumeMount{Name: "cache", MountPath: "/cache", Access: "ReadOnly"}))
	requireRefused(t, check(-1, data, data), "settings.volumes[1].name", "settings.gpus")
	requireRefused(t, check(0, sandbox.VolumeMount{MountPath: "/a/../etc", Access: "rw"}),
		"settings.volumes[0].name", "settings.volumes[0].access", "settings.volumes[0].mountPath")
	requireRefused(t, check(0, make([]sandbox.VolumeMount, 17)...), "settings.volumes")
}

func TestClass_GPUs(t *testing.T) {
	with := func(change func(*class)) func(*class) {
		return func(c *class) {
			c.ToolServer = &sandbox.ToolServer{}
			c.GPUs = &sandbox.ClassGPUs{Resource: "nvidia.com/gpu", Max: 64}
			change(c)
		}
	}
	runClass(t, map[string]onClass{
		"the most":        {with(func(*class) {}), nil},
		"none":            {with(func(c *class) { c.GPUs.Max = 0 }), []string{"spec.gpus.max"}},
		"a core resource": {with(func(c *class) { c.GPUs.Resource = "gpu" }), []string{"spec.gpus.resource"}},
		"no tool server":  {with(func(c *class) { c.ToolServer = nil }), []string{"spec.gpus"}},
		"the variable":    {with(env(variable("NVIDIA_VISIBLE_DEVICES"))), []string{"spec.env[0]"}},
		"also as a limit": {
			with(func(c *class) { c.Resources.Limits[corev1.ResourceName("nvidia.com/gpu")] = resource.MustParse("1") }),
			[]string{"spec.resources"},
		},
	})
}
