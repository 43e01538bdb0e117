package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"golang.org/x/mod/semver"
)

const allPlatforms = "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64,windows/arm64"

// versionFile has the version of the source, without a v.
const versionFile = "internal/lib/version/VERSION"

// options are the flags as they were given. Errors name them as the Makefile does.
type options struct {
	root, version, registry, platforms, dist string
	push                                     bool
}

type platform struct{ os, arch string }

func (p platform) hasImages() bool { return p.os == "linux" }

func (p platform) imagePrograms() []string {
	if p.hasImages() {
		return imagePrograms
	}
	return nil
}

// executable is the name of a program's file.
func (p platform) executable(program string) string {
	if p.os == "windows" {
		return program + ".exe"
	}
	return program
}

// complete validates the options and fills in the defaults.
func (o options) complete() (*release, error) {
	if o.version == "" {
		text, err := os.ReadFile(filepath.Join(o.root, versionFile))
		if err != nil {
			return nil, err
		}
		o.version = "v" + strings.TrimSpace(string(text))
	}
	if !semver.IsValid(o.version) || semver.Canonical(o.version) != o.version {
		return nil, fmt.Errorf("VERSION %q is not a version of a release: give one like VERSION=v0.2.0 or VERSION=v0.2.0-rc.1", o.version)
	}
	if o.push && o.registry == "" {
		return nil, errors.New("PUSH is set without REGISTRY: give host and path, like REGISTRY=registry.example/omnia")
	}
	r := &release{version: o.version, registry: strings.TrimSuffix(o.registry, "/"), dist: filepath.Clean(cmp.Or(o.dist, "dist"))}
	_, err := reference.ParseNamed(r.taggedImage(server))
	if err != nil {
		return nil, fmt.Errorf("REGISTRY %q gives no valid image name (%w): give host and path, like REGISTRY=registry.example/omnia", o.registry, err)
	}
	if r.platforms, err = parsePlatforms(cmp.Or(o.platforms, allPlatforms)); err != nil {
		return nil, err
	}
	if r.root, err = filepath.Abs(o.root); err != nil {
		return nil, err
	}
	if !filepath.IsAbs(r.dist) {
		r.dist = filepath.Join(r.root, r.dist)
	}
	license, err := os.ReadFile(filepath.Join(r.root, "LICENSE"))
	if err != nil {
		return nil, err
	}
	r.license = file{"LICENSE", 0o644, license}
	return r, nil
}

// parsePlatforms sorts the platforms, so that the order in which they are given changes no digest.
func parsePlatforms(list string) ([]platform, error) {
	var platforms []platform
	for _, name := range slices.Compact(slices.Sorted(strings.SplitSeq(list, ","))) {
		if !slices.Contains(strings.Split(allPlatforms, ","), name) {
			return nil, fmt.Errorf("PLATFORMS has the unknown platform %q: choose from %s", name, allPlatforms)
		}
		system, arch, _ := strings.Cut(name, "/")
		platforms = append(platforms, platform{system, arch})
	}
	if !slices.ContainsFunc(platforms, platform.hasImages) {
		return nil, errors.New("PLATFORMS has no platform for the images: add linux/amd64 or linux/arm64")
	}
	return platforms, nil
}
