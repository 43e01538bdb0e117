package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/mod/modfile"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	pauseImage   = "omnia.local/pause:1"
	pauseTar     = "pause.tar"
	pauseProgram = "pause"
)

// build downloads or compiles every program of the cluster that is not there yet and installs what Debian has to give.
func build(ctx context.Context, l layout, p *progress, with extras) error {
	if err := os.MkdirAll(l.dir("bin"), 0o755); err != nil {
		return err
	}
	start := time.Now()
	p.say("putting the cluster's programs into %s", l.dir("bin"))
	from, err := newMirror(os.Getenv(mirrorVariable))
	if err != nil {
		return err
	}
	if err := downloadKubernetes(ctx, l, p, from); err != nil {
		return err
	}
	if err := installPackages(ctx, p); err != nil {
		return err
	}
	if err := image.UnpackDebianProgram(ctx, registryProgram, l.bin(registryProgram)); err != nil {
		return err
	}
	for _, m := range with.toolModules() {
		if err := buildTools(ctx, l, p, m); err != nil {
			return err
		}
	}
	if err := p.step("our own programs", func() error { return buildOwn(ctx, l) }); err != nil {
		return err
	}
	p.say("built in %s", time.Since(start).Round(100*time.Millisecond))
	return nil
}

// downloadKubernetes asks the mirror for those programs that are part of a Kubernetes release and are not up to date.
func downloadKubernetes(ctx context.Context, l layout, p *progress, from mirror) error {
	tools, err := l.outdatedTools(kubernetesModule)
	if err != nil {
		return err
	}
	var programs []string
	for _, tool := range tools {
		if program, ok := strings.CutPrefix(tool, "k8s.io/kubernetes/cmd/"); ok {
			programs = append(programs, program)
		}
	}
	return from.provide(ctx, l, p, programs)
}

// buildTools builds those programs of a module that are not up to date.
func buildTools(ctx context.Context, l layout, p *progress, m toolModule) error {
	tools, err := l.outdatedTools(m.name)
	if err != nil || len(tools) == 0 {
		return err
	}
	return p.step(fmt.Sprintf("%s (%d programs)", m.name, len(tools)), func() error {
		if err := compile(ctx, l, m, tools); err != nil {
			return err
		}
		now := time.Now() // The compiler leaves a binary that has not changed alone, its time as well.
		for _, tool := range tools {
			if err := os.Chtimes(l.bin(path.Base(tool)), now, now); err != nil {
				return err
			}
		}
		return nil
	})
}

// compile builds tools of a module together, so that some are linked while others are compiled. It runs at a lower priority, since
// the first time takes all cores for minutes.
func compile(ctx context.Context, l layout, m toolModule, tools []string) error {
	args := append([]string{"-n", "10", "go", "build", "-trimpath", "-buildvcs=false", "-o", l.bin("") + "/"}, m.args...)
	cmd := exec.CommandContext(ctx, "nice", append(args, tools...)...)
	cmd.Dir = l.toolModule(m.name)
	// Compilers and linkers seldom get to this much memory, so they hardly ever collect garbage, and a small machine has room for two.
	cmd.Env = append(os.Environ(), "CGO_ENABLED="+m.cgo, "GOWORK=off", "GOGC=off", "GOMEMLIMIT=1GiB")
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building the tools of %s: %w\n%s", cmd.Dir, err, output)
	}
	return nil
}

func (l layout) toolModule(name string) string { return filepath.Join(l.root, "hack", "tools", name) }

// outdatedTools are the packages of a module's tools whose binaries are missing or not up to date.
func (l layout) outdatedTools(module string) ([]string, error) {
	file := filepath.Join(l.toolModule(module), "go.mod")
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	mod, err := modfile.Parse(file, data, nil)
	if err != nil {
		return nil, err
	}
	var tools []string
	for _, tool := range mod.Tool {
		if !l.upToDate(module, path.Base(tool.Path)) {
			tools = append(tools, tool.Path)
		}
	}
	return tools, nil
}

// upToDate tells whether a binary is newer than all that decides its version. The compiler would take seconds to tell,
// and would compile everything again if its cache had been cleared.
func (l layout) upToDate(module, program string) bool {
	binary, err := os.Stat(l.bin(program))
	if err != nil {
		return false
	}
	for _, source := range []string{"go.mod", "go.sum"} {
		info, err := os.Stat(filepath.Join(l.toolModule(module), source))
		if err != nil || info.ModTime().After(binary.ModTime()) {
			return false
		}
	}
	return true
}

// buildOwn builds the volume provisioner and the pause image, which are part of this repository and change with it.
func buildOwn(ctx context.Context, l layout) error {
	if err := image.Compile(ctx, l.root, "./hack/cluster/hostpath", l.bin(hostpathProvisioner)); err != nil {
		return err
	}
	if err := image.Compile(ctx, l.root, "./hack/pause", l.bin(pauseProgram)); err != nil {
		return err
	}
	_, err := image.Write(l.bin(pauseTar), image.Spec{Reference: pauseImage, Binary: l.bin(pauseProgram)})
	return err
}

// toolModule is a module in hack/tools whose go.mod names programs of other projects as its tools and fixes their versions.
type toolModule struct {
	// name of the folder.
	name string
	// args are further arguments of `go build`.
	args []string
	// cgo is the value of CGO_ENABLED: "1" if the programs have parts in C.
	cgo string
}

const (
	kubernetesModule = "kubernetes"
	stripped         = "-ldflags=-s -w"
	// kubernetesVersion must be what hack/tools/kubernetes/go.mod requires; a test compares them. The linker writes it
	// into the programs, which otherwise call themselves v0.0.0.
	kubernetesVersion = "v1.37.3"
	kubernetesStamp   = stripped +
		" -X k8s.io/component-base/version.gitVersion=" + kubernetesVersion +
		" -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=37"
	// containerdTags leave out snapshotters that need C libraries or kernel modules.
	containerdTags = "-tags=no_btrfs no_zfs no_devmapper"
)

var toolModules = []toolModule{
	{kubernetesModule, []string{kubernetesStamp}, "0"},
	{"containerd", []string{stripped, containerdTags}, "0"},
	{"runc", []string{stripped, "-tags=seccomp"}, "1"},
}

// hostpathProvisioner is the one program of the cluster that is our own.
const hostpathProvisioner = "hostpath-provisioner"
