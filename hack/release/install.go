package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/altairalabs/omnia-sandboxes/hack/release/internal/install"
)

// installation is one run of `make install`. It builds only those parts of a release that its cluster needs.
type installation struct {
	*release
	cluster  *install.Cluster
	progress io.Writer
}

func runInstall(ctx context.Context, o options, settings install.Options, progress io.Writer) error {
	r, err := o.complete()
	if err != nil {
		return err
	}
	if r.registry != "" {
		tag, err := name.NewTag(r.taggedImage(server))
		if err != nil {
			return err
		}
		settings.RegistryHost = tag.RegistryStr()
	}
	settings.Root = r.root
	cluster, err := install.Inspect(ctx, settings, progress)
	if err != nil {
		return err
	}
	// A cluster that adds nodes on demand may have none yet, and gets images for all architectures.
	if ofNodes := strings.Join(cluster.Platforms(), ","); o.platforms == "" && ofNodes != "" {
		if r.platforms, err = parsePlatforms(ofNodes); err != nil {
			return fmt.Errorf("the nodes are %s, so set PLATFORMS to those that are to run sandboxes: %w", ofNodes, err)
		}
	}
	if r.work, err = os.MkdirTemp("", "omnia-install-"); err != nil {
		return err
	}
	i := installation{release: r, cluster: cluster, progress: progress}
	return errors.Join(i.run(ctx), os.RemoveAll(r.work))
}

func (i installation) run(ctx context.Context) error {
	if i.registry != "" {
		if err := i.checkPush(); err != nil {
			return err
		}
	}
	steps := []struct {
		title string
		run   func(context.Context) error
	}{
		{"Building the plugin. The first build takes several minutes", i.buildPlugin},
		{"Checking the cluster", i.cluster.Check},
		{"Building the images and the chart", i.build},
		{"Bringing the images to the cluster", i.deliver},
		{"Installing", i.apply},
		{"Testing the installation", i.cluster.Verify},
		{"Running a command in a sandbox", i.cluster.RunFirstCommand},
	}
	for n, step := range steps {
		fmt.Fprintf(i.progress, "\n[%d/%d] %s\n", n+1, len(steps), step.title)
		if err := step.run(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (i installation) buildPlugin(ctx context.Context) error {
	return i.compileProgram(ctx, plugin, platform{runtime.GOOS, runtime.GOARCH}, i.cluster.Plugin(), i.progress)
}

// build puts a hash of the programs into the images' tag, because a checkout changes while its version does not. Pods
// are therefore replaced exactly if a program has changed, and running sandboxes keep their images.
func (i installation) build(ctx context.Context) error {
	var sums []byte
	for _, p := range i.platforms {
		for _, program := range p.imagePrograms() {
			if err := i.compileProgram(ctx, program, p, i.binary(program, p), i.progress); err != nil {
				return err
			}
			content, err := os.ReadFile(i.binary(program, p))
			if err != nil {
				return err
			}
			sums = append(sums, checksum(content)...)
		}
	}
	i.tagSuffix = "-" + checksum(sums)[:12]
	return i.packForCluster()
}

func (i installation) deliver(ctx context.Context) error {
	if i.registry != "" {
		return i.push(ctx, i.progress)
	}
	for _, program := range imagePrograms {
		archiveFor := func(arch string) string { return i.dockerArchive(program, arch) }
		if err := i.cluster.LoadIntoKind(ctx, i.taggedImage(program), archiveFor); err != nil {
			return err
		}
	}
	return nil
}

func (i installation) apply(ctx context.Context) error {
	if err := i.cluster.ApplyCRDs(ctx, filepath.Join(i.root, "manifests", "omnia-crds")); err != nil {
		return err
	}
	return i.cluster.ApplyChart(ctx, i.chartFile())
}
