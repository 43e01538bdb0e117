// Package version is the one version of all programs of a release. It refuses to ask version control: the same source must give the same bytes.
package version

// Version is set by the linker when a release is built.
var Version = "dev"
