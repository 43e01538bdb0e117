// Package volumecheck lets the tool server check a pod's data volumes before it serves, and report a failure to the
// server. The report is an exit code, because a sandbox can write to its termination message.
package volumecheck

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// Flag is the flag of sandbox-tools serve that names a data volume. A pod has one for each, in the order of its class.
const Flag = "data-volume"

const writableSuffix = ":rw"

// Mount is a data volume in a container.
type Mount struct {
	Path     string
	Writable bool
}

// Parse reads a value of Flag.
func Parse(value string) Mount {
	path, writable := strings.CutSuffix(value, writableSuffix)
	return Mount{Path: path, Writable: writable}
}

// Argument returns Flag with the mount as its value.
func (m Mount) Argument() string {
	if m.Writable {
		return "--" + Flag + "=" + m.Path + writableSuffix
	}
	return "--" + Flag + "=" + m.Path
}

// Contains reports whether a clean path is in the volume.
func (m Mount) Contains(path string) bool { return strings.HasPrefix(path+"/", m.Path+"/") }

// Cause is why a volume cannot be used.
type Cause int

const (
	// NotMounted happens if the API server drops an image volume because it lacks the feature.
	NotMounted Cause = iota
	// Linked means that a link of the image has moved the volume, or has moved one of the pod's own folders to it.
	Linked
	NotWritable
	causes
)

// The exit codes are above those of signals, and leave space for all volumes of a class.
const (
	firstExitCode = 200
	codesPerCause = 16
)

// Failure is the cause for the volume with an index.
type Failure struct {
	Cause Cause
	Index int
}

func (f *Failure) Error() string {
	what := [causes]string{"is not mounted", "is behind a link, or another folder is linked to it", "is not writable"}
	return fmt.Sprintf("the volume of --%s number %d %s", Flag, f.Index+1, what[f.Cause])
}

// ExitCode returns the code with which the tool server reports the failure.
func (f *Failure) ExitCode() int { return firstExitCode + int(f.Cause)*codesPerCause + f.Index }

// FailureOf reverses ExitCode. It returns nil for any other code.
func FailureOf(exitCode int) *Failure {
	offset := exitCode - firstExitCode
	if offset < 0 || offset >= int(causes)*codesPerCause {
		return nil
	}
	return &Failure{Cause: Cause(offset / codesPerCause), Index: offset % codesPerCause}
}

// Container is what the check needs to know of a container.
type Container struct {
	MountPoints []string
	// OwnFolders are those that the tool server writes to, empties or archives.
	OwnFolders []string
	// Home is a folder whose owner the tool server may set, or empty. Unlike the others, it may contain a volume.
	Home string
	// MayWrite reports whether the sandbox's user may create files in a folder.
	MayWrite func(folder string) bool
}

// Check returns a *Failure for the first volume that cannot be used. It changes no file.
func (c Container) Check(mounts []Mount) error {
	for i, mount := range mounts {
		isMoved := resolve(mount.Path) != mount.Path
		switch {
		case isMoved, mount.Contains(resolve(c.Home)), slices.ContainsFunc(c.OwnFolders, mount.overlaps):
			return &Failure{Linked, i}
		case !slices.Contains(c.MountPoints, mount.Path):
			return &Failure{NotMounted, i}
		case mount.Writable && !c.MayWrite(mount.Path):
			return &Failure{NotWritable, i}
		}
	}
	return nil
}

func (m Mount) overlaps(folder string) bool {
	folder = resolve(folder)
	return m.Contains(folder) || Mount{Path: folder}.Contains(m.Path)
}

// resolve follows the links in the part of a path that this user can reach.
func resolve(path string) string {
	resolved, err := filepath.EvalSymlinks(path)
	if err == nil || path == "/" {
		return resolved
	}
	return filepath.Join(resolve(filepath.Dir(path)), filepath.Base(path))
}
