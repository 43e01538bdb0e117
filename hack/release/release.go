package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	module = "github.com/altairalabs/omnia-sandboxes"

	// The programs, as their folders in cmd are named. The manifests use the same names for the images.
	server  = "sandbox-apiserver"
	tools   = "sandbox-tools"
	egress  = "sandbox-egress"
	gateway = "sandbox-gateway"
	plugin  = "kubectl-sandbox"
)

var imagePrograms = []string{server, tools, egress, gateway}

type release struct {
	root, dist        string
	version, registry string
	platforms         []platform
	license           file
	// tagSuffix follows the version in the images' tag.
	tagSuffix string
	// work is a temporary folder. The release is written there and moved to dist when it is complete, so a failure leaves dist as it was.
	work string
}

func run(ctx context.Context, o options, progress io.Writer) error {
	r, err := o.complete()
	if err != nil {
		return err
	}
	if err := checkReplaceable(r.dist); err != nil { // before minutes of compiling
		return err
	}
	if o.push {
		if err := r.checkPush(); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Dir(r.dist), 0o755); err != nil {
		return err
	}
	// It is beside dist, because a folder cannot be renamed across file systems.
	if r.work, err = os.MkdirTemp(filepath.Dir(r.dist), ".release-"); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(r.work) }()
	if err := r.compile(ctx, progress); err != nil {
		return err
	}
	if err := r.pack(ctx); err != nil {
		return err
	}
	if o.push {
		if err := r.push(ctx, progress); err != nil {
			return err
		}
	}
	if err := replace(r.dist, r.output(".")); err != nil {
		return err
	}
	fmt.Fprintf(progress, "Release %s is in %s\n", r.version, r.dist)
	return nil
}

// output is where a file of the release is written.
func (r *release) output(name string) string { return filepath.Join(r.work, "dist", name) }

// binary is where a program is compiled to.
func (r *release) binary(program string, p platform) string {
	return filepath.Join(r.work, p.os, p.arch, p.executable(program))
}

func (r *release) compile(ctx context.Context, progress io.Writer) error {
	for _, p := range r.platforms {
		for _, program := range append([]string{plugin}, p.imagePrograms()...) {
			if err := r.compileProgram(ctx, program, p, r.binary(program, p), progress); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *release) compileProgram(ctx context.Context, program string, p platform, out string, progress io.Writer) error {
	fmt.Fprintf(progress, "Compiling %s for %s/%s\n", program, p.os, p.arch)
	target := image.Target{OS: p.os, Arch: p.arch, LinkerFlags: "-X " + module + "/internal/lib/version.Version=" + r.version}
	return image.CompileFor(ctx, target, r.root, "./cmd/"+program, out)
}

// packForCluster writes the images, the manifests and the chart.
func (r *release) packForCluster() error {
	images, err := r.writeImages()
	if err != nil {
		return fmt.Errorf("writing the images: %w", err)
	}
	manifests, err := r.writeManifests(images)
	if err != nil {
		return fmt.Errorf("writing the manifests: %w", err)
	}
	if err := r.writeChart(images, append(manifests, r.license)); err != nil {
		return fmt.Errorf("writing the chart: %w", err)
	}
	return nil
}

// pack writes the release's files from the compiled programs and the manifests.
func (r *release) pack(ctx context.Context) error {
	if err := r.packForCluster(); err != nil {
		return err
	}
	if err := r.writePlugin(); err != nil {
		return fmt.Errorf("writing the plugin: %w", err)
	}
	if err := r.writePackages(ctx); err != nil {
		return fmt.Errorf("writing the client packages: %w", err)
	}
	return writeChecksums(r.output("."))
}
