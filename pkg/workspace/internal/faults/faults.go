// Package faults classifies the errors of a workspace volume, and has the refusals that are already in a user's words.
package faults

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// Refusal is an error that is already in a user's words.
type Refusal struct{ Reason, Message string }

func (r *Refusal) Error() string { return r.Message }

func Refuse(reason, format string, args ...any) error {
	return &Refusal{reason, fmt.Sprintf(format, args...)}
}

func InvalidTask(format string, args ...any) error {
	return Refuse(task.ReasonFileError, "the task is not valid (%s): check that --tools-image has the server's version",
		fmt.Sprintf(format, args...))
}

// VolumeNotWritable explains an error of creating something, if a permission was missing.
func VolumeNotWritable(err error) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || !IsDenied(err) && !Is(err, unix.EROFS) {
		return err
	}
	return Refuse(task.ReasonVolumeNotWritable, "user 65532 may not write to the workspace volume (%v): mount it writable, "+
		"and run `chown 65532:65532 %s` in its root", err, path.Dir(failed.Path))
}

func Is(err error, targets ...error) bool {
	return err != nil && slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

func Ignore(err error, targets ...error) error {
	if Is(err, targets...) {
		return nil
	}
	return err
}

func IsMissing(err error) bool { return Is(err, unix.ENOENT) }

func IsDenied(err error) bool { return Is(err, unix.EACCES, unix.EPERM) }

// IsBlocked reports whether a link or a file stood where a directory was to be entered.
func IsBlocked(err error) bool { return Is(err, unix.ENOTDIR, unix.ELOOP) }

// IsAbsent reports whether there is certainly no such directory.
func IsAbsent(err error) bool { return IsMissing(err) || IsBlocked(err) }

// IsOfVolume reports whether err is a refusal or an error of the file system, as opposed to one of a connection.
func IsOfVolume(err error) bool {
	_, refused := errors.AsType[*Refusal](err)
	_, failed := errors.AsType[*fs.PathError](err)
	return refused || failed
}
