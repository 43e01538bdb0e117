// Package version holds the version that all programs of a release report.
//
// A release sets it at link time, so builds are reproducible. A program that was built by go install from a tag reports
// that tag. Any other build reports the version in the file VERSION, which `make generate` copies into the Python and
// TypeScript packages.
package version

import (
	_ "embed"
	"runtime/debug"
	"strings"
)

const (
	module      = "github.com/altairalabs/omnia-sandboxes"
	development = "dev"
	// untagged begins the pseudo-version of a commit that has no tag before it.
	untagged = "v0.0.0-"
)

//go:embed VERSION
var ofSource string

// Version is the version of this program. The linker can set it only while its initial value is a constant.
var Version = development

// ImageTag is the tag of the default images. In a build from a checkout it is "dev", as in the manifests.
var ImageTag = development

func init() {
	var main debug.Module
	if info, ok := debug.ReadBuildInfo(); ok {
		main = info.Main
	}
	Version, ImageTag = resolve(Version, main)
}

// resolve chooses between the version that was set at link time, that of the main module, and that of the source.
func resolve(linked string, main debug.Module) (version, imageTag string) {
	// Go also stamps a build in a checkout with a version. Only a downloaded module has a checksum.
	downloaded := main.Path == module && main.Sum != ""
	source := "v" + strings.TrimSpace(ofSource)
	switch {
	case linked != development:
		return linked, linked
	case !downloaded:
		return source, development
	case strings.HasPrefix(main.Version, untagged):
		return source, main.Version
	}
	return main.Version, main.Version
}
