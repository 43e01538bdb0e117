// Package tarcopy copies files to and from a container by running its tar, which may be GNU's or busybox's.
//
// kubectl cp does the same, but passes names to tar as options, takes local names such as [id].js for patterns, and
// keeps a file that tar has padded with zeros.
package tarcopy

import (
	"io"
	"path"
	"slices"
	"strings"
)

// Exec runs a command in the container. in is nil if the command has no input.
type Exec func(command []string, in io.Reader, out, errOut io.Writer) error

// Copier copies files and folders. Every path is taken literally.
type Copier struct {
	Exec Exec
	// Warnings gets what tar prints, and what was left out.
	Warnings io.Writer
	// NoPreserve gives uploaded files the owner and the umask of the container's user.
	NoPreserve bool
	// Retries is how often a download that breaks off is resumed. If it is negative, there is no limit.
	Retries int
}

// operand returns a form of a path that no program takes for an option.
func operand(name string) string {
	if path.IsAbs(name) {
		return name
	}
	return "./" + name
}

// tarCommand has tar print its messages in English, and keeps GNU tar from reading a backslash as an escape. The tar of
// busybox never does, and lacks the option.
func tarCommand(args ...string) []string {
	command := []string{"env", "LC_ALL=C"}
	if strings.Contains(strings.Join(args, ""), `\`) {
		command = append(command, "TAR_OPTIONS=--no-unquote")
	}
	return slices.Concat(command, []string{"tar"}, args)
}
