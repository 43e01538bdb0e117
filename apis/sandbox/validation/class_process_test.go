package validation

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestValidateSandboxClassUser(t *testing.T) {
	user := func(name string, uid *int64, more ...func(*class)) func(*class) {
		return func(c *class) {
			c.User, c.ToolServer = &sandbox.ClassUser{Name: name, UID: uid}, &sandbox.ToolServer{}
			for _, change := range more {
				change(c)
			}
		}
	}
	workspace := func(c *class) { c.Filesystem.Workspace = &sandbox.WorkspaceMount{MountPath: "/workspace"} }
	ownProgram := func(c *class) { c.ToolServer = nil }
	name, uid := []string{"spec.user.name"}, []string{"spec.user.uid"}
	runClass(t, map[string]onClass{
		"root":                        {user("root", nil), nil},
		"root by its ID":              {user("", new(int64(0))), nil},
		"a name and the highest ID":   {user("agent", new(int64(65535))), nil},
		"an ID that is not mapped":    {user("", new(int64(65536))), uid},
		"a negative ID":               {user("", new(int64(-1))), uid},
		"root with another ID":        {user("root", new(int64(1))), uid},
		"another name with ID 0":      {user("agent", new(int64(0))), uid},
		"a name with a colon":         {user("a:b", nil), name},
		"a long name":                 {user(characters(33), nil), name},
		"a workspace under any name":  {user("agent", new(int64(65532)), workspace), nil},
		"a workspace with another ID": {user("", new(int64(1000)), workspace), uid},
		"a workspace as root":         {user("root", nil, workspace), uid},
		"root without toolServer":     {user("root", nil, ownProgram), nil},
		"a name without toolServer":   {user("agent", nil, ownProgram), name},
	})
}

func TestValidateSandboxClassToolSettings(t *testing.T) {
	tools := func(settings sandbox.ToolServer) func(*class) { return func(c *class) { c.ToolServer = &settings } }
	dir := func(path string) func(*class) { return func(c *class) { c.WorkingDir = path } }
	limits := []string{"spec.toolServer.maxOutputBytes", "spec.toolServer.defaultTimeoutSeconds"}
	runClass(t, map[string]onClass{
		"the least":              {tools(sandbox.ToolServer{Shell: "bash", MaxOutputBytes: 1024, DefaultTimeoutSeconds: 1}), nil},
		"the most":               {tools(sandbox.ToolServer{Shell: "/usr/bin/zsh", MaxOutputBytes: 1 << 20, DefaultTimeoutSeconds: 3600}), nil},
		"too little":             {tools(sandbox.ToolServer{MaxOutputBytes: 1023, DefaultTimeoutSeconds: -1}), limits},
		"too much":               {tools(sandbox.ToolServer{MaxOutputBytes: 1<<20 + 1, DefaultTimeoutSeconds: 3601}), limits},
		"a shell with arguments": {tools(sandbox.ToolServer{Shell: "bash -l"}), []string{"spec.toolServer.shell"}},
		"a preview address":      {tools(sandbox.ToolServer{PreviewAddress: "Localhost"}), nil},
		"an unknown address":     {tools(sandbox.ToolServer{PreviewAddress: "localhost"}), []string{"spec.toolServer.previewAddress"}},
		"the root folder":        {dir("/"), nil},
		"a relative folder":      {dir("testbed"), []string{"spec.workingDir"}},
		"the tools' folder":      {dir("/.omnia"), []string{"spec.workingDir"}},
	})
}
