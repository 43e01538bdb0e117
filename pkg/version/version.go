// Package version holds the version that all programs of a release report.
//
// A release sets it at link time, so builds are reproducible. A program that was built by go install reports the version of its module. A build in a
// checkout reports "dev", whatever version control says, because the default image tags are derived from the version.
package version

import "runtime/debug"

const (
	module      = "github.com/altairalabs/omnia-sandboxes"
	development = "dev"
)

// Version is the version of this program. The linker can set it only while its initial value is a constant.
var Version = development

func init() {
	if info, ok := debug.ReadBuildInfo(); ok {
		Version = resolve(Version, info.Main)
	}
}

// resolve chooses between the version that was set at link time and that of the program's main module.
func resolve(linked string, main debug.Module) string {
	// Go also stamps a build in a checkout with a version, from its tag or commit. Only a downloaded module has a checksum.
	downloaded := main.Path == module && main.Sum != ""
	if linked == development && downloaded {
		return main.Version
	}
	return linked
}
