package validation

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func quantity(text string) *resource.Quantity { return new(resource.MustParse(text)) }

func TestClass_FullRoot(t *testing.T) {
	with := func(change func(*class)) func(*class) {
		return func(c *class) {
			c.FullRoot = true
			c.ToolServer = &sandbox.ToolServer{}
			change(c)
		}
	}
	sudo := &sandbox.ClassUser{Name: "user", Sudo: true}
	workspace := &sandbox.WorkspaceMount{MountPath: "/work"}
	runClass(t, map[string]onClass{
		"alone":               {with(func(*class) {}), nil},
		"a user with sudo":    {with(func(c *class) { c.User = sudo }), nil},
		"no tool server":      {with(func(c *class) { c.ToolServer = nil }), []string{"spec.toolServer"}},
		"a workspace":         {with(func(c *class) { c.Filesystem.Workspace = workspace }), []string{"spec.filesystem.workspace"}},
		"a read-only root":    {with(func(c *class) { c.Filesystem.ReadOnlyRoot = true }), []string{"spec.filesystem.readOnlyRoot"}},
		"no user namespace":   {with(func(c *class) { c.UserNamespace = "Never" }), []string{"spec.userNamespace"}},
		"sudo, but not given": {func(c *class) { c.User = sudo }, []string{"spec.user.sudo"}},
	})
}

func TestClass_TransparentNetwork(t *testing.T) {
	runClass(t, map[string]onClass{
		"with a tool server": {func(c *class) { c.TransparentNetwork, c.ToolServer = new(true), &sandbox.ToolServer{} }, nil},
		"without":            {func(c *class) { c.TransparentNetwork = new(true) }, []string{"spec.toolServer"}},
	})
}

func TestClass_AllowedSettings(t *testing.T) {
	allow := func(allowed sandbox.AllowedSettings) func(*class) {
		return func(c *class) {
			c.ToolServer = &sandbox.ToolServer{}
			c.AllowedSettings = &allowed
		}
	}
	const at = "spec.allowedSettings"
	runClass(t, map[string]onClass{
		"all": {allow(sandbox.AllowedSettings{
			Images: []string{"example.com/*"}, MaxCPU: quantity("4"), MaxMemory: quantity("8Gi"), MaxDisk: quantity("20Gi"),
		}), nil},
		"no tool server": {func(c *class) { c.AllowedSettings = &sandbox.AllowedSettings{} }, []string{at}},
		"no registry":    {allow(sandbox.AllowedSettings{Images: []string{"example.com", "python"}}), []string{at + ".images[1]"}},
		"no unit":        {allow(sandbox.AllowedSettings{MaxMemory: quantity("8")}), []string{at + ".maxMemory"}},
		"no CPU":         {allow(sandbox.AllowedSettings{MaxCPU: quantity("0")}), []string{at + ".maxCPU"}},
	})
}

func TestSettings_ImageAndSize(t *testing.T) {
	for name, tt := range map[string]struct {
		settings sandbox.SandboxSettings
		want     []string
	}{
		"valid":            {sandbox.SandboxSettings{Image: "python", CPU: quantity("500m"), Memory: quantity("1Gi")}, nil},
		"no reference":     {sandbox.SandboxSettings{Image: "Python 3"}, []string{"settings.image"}},
		"too long":         {sandbox.SandboxSettings{Image: strings.Repeat("a", 1025)}, []string{"settings.image"}},
		"0 is no limit":    {sandbox.SandboxSettings{CPU: quantity("0"), Disk: quantity("0")}, []string{"settings.cpu", "settings.disk"}},
		"millions of CPUs": {sandbox.SandboxSettings{CPU: quantity("500M")}, []string{"settings.cpu"}},
		"bytes":            {sandbox.SandboxSettings{Memory: quantity("2048")}, []string{"settings.memory"}},
	} {
		t.Run(name, func(t *testing.T) {
			requireRefused(t, validateSettings(&tt.settings, field.NewPath("settings")), tt.want...)
		})
	}
}
