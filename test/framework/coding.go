package framework

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
)

// DebianImage stands for the image of a coding agent. As in most benchmark images, its repository /testbed belongs to root.
const DebianImage = "sandbox.omnia/debian:dev"

var debianSystem = image.System{
	Reference: DebianImage,
	Packages:  []string{"ca-certificates", "curl", "git", "nodejs", "npm", "procps", "python3", "python3-pip", "python3-venv"},
	Setup: `useradd --uid 1000 --create-home app
		git init --quiet /testbed
		echo original >/testbed/file
		` + useMockMirror,
}

const useMockMirror = `rm -rf /etc/apt/sources.list.d/*
		echo 'deb [trusted=yes] ` + doubles.MirrorURL + ` ./' >/etc/apt/sources.list`

// LoadDebianImage loads DebianImage on the real node. The first time it builds the image, which takes about two minutes.
func (c *Cluster) LoadDebianImage(ctx context.Context) error { return c.loadSystem(ctx, debianSystem) }

// ScriptingImage has Debian's Ruby and pip.
const ScriptingImage = "sandbox.omnia/scripting:dev"

// LoadScriptingImage is LoadDebianImage for ScriptingImage.
func (c *Cluster) LoadScriptingImage(ctx context.Context) error {
	return c.loadSystem(ctx, image.System{Reference: ScriptingImage, Packages: []string{"python3-pip", "ruby"}})
}

// DesktopImage has Debian's Chromium and Xvfb.
const DesktopImage = "sandbox.omnia/desktop:dev"

// LoadDesktopImage is LoadDebianImage for DesktopImage.
func (c *Cluster) LoadDesktopImage(ctx context.Context) error {
	packages := []string{"busybox", "chromium", "curl", "x11-utils", "xvfb"}
	return c.loadSystem(ctx, image.System{Reference: DesktopImage, Packages: packages})
}

func (c *Cluster) loadSystem(ctx context.Context, system image.System) error {
	file, err := c.buildSystem(ctx, system)
	if err != nil {
		return err
	}
	return c.launcher(ctx, "load", file)
}

// BuildDebianImage returns the tarball that LoadDebianImage loads.
func (c *Cluster) BuildDebianImage(ctx context.Context) (string, error) {
	return c.buildSystem(ctx, debianSystem)
}

// buildSystem returns the tarball of a system's image, which it builds unless it exists.
func (c *Cluster) buildSystem(ctx context.Context, system image.System) (string, error) {
	file := c.systemFile(system)
	if _, err := os.Stat(file); err == nil {
		return file, nil
	}
	return file, image.WriteSystem(ctx, file, system)
}

func (c *Cluster) systemFile(system image.System) string {
	return c.Info.Bin(fmt.Sprintf("debian-%.4x.tar", sha256.Sum256(fmt.Append(nil, system))))
}

// CodingHosts are the git host and the package host that a coding agent uses.
type CodingHosts struct {
	*doubles.Forge
	// CAFile has their certificate authority.
	CAFile string
}

// ServeCodingHosts has the Tracker also answer for doubles.ForgeHost and doubles.PackagesHost. Their files go to an empty folder.
func (t *Tracker) ServeCodingHosts(ctx context.Context, dir string) (*CodingHosts, error) {
	forge, ofForge := doubles.NewForge(ctx, dir)
	packages, ofPackages := doubles.NewPackages(ctx, dir)
	hosts := &CodingHosts{Forge: forge, CAFile: filepath.Join(dir, "ca.crt")}
	if err := errors.Join(ofForge, ofPackages, os.WriteFile(hosts.CAFile, []byte(t.CABundle), 0o600)); err != nil {
		return nil, err
	}
	t.Handle(doubles.ForgeHost, forge)
	t.Handle(doubles.PackagesHost, packages)
	return hosts, nil
}

// CodingStep is a tool call, and a text that its result must have.
type CodingStep struct {
	Tool      string
	Arguments map[string]any
	Want      string
}

func runStep(command, want string) CodingStep {
	return CodingStep{"run_command", map[string]any{"command": command}, want}
}

// CodingTask is how an agent fixes the failing test of the Forge's repository.
var CodingTask = []CodingStep{
	runStep("git clone https://"+doubles.ForgeHost+"/shop.git . && git status", "working tree clean"),
	runStep("python3 -m venv .venv && source .venv/bin/activate && pip install -i https://"+doubles.PackagesHost+"/simple coins",
		"Successfully installed coins-1.0"),
	runStep(".venv/bin/python -B -m unittest", "200 != 350"),
	{"edit_file", map[string]any{"path": "price.py", "old_text": "max(", "new_text": "sum("}, `"line":5`},
	runStep(".venv/bin/python -B -m unittest", `OK\n`),
	runStep("git -c user.name=Agent -c user.email=agent@example.com commit -am 'Add the prices up' && git push", `"exit_code":0`),
}
