package workspace

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// result is how a task ended.
type result struct {
	Answer  task.Answer  `json:"answer"`
	Details task.Details `json:"details"`
	// Applied are the slots of the steps that changed the project as planned. An undo takes back only these.
	Applied []int `json:"applied,omitempty"`
}

// refusal is an error that is already in a user's words.
type refusal struct{ reason, message string }

func (r *refusal) Error() string { return r.message }

func refuse(reason, format string, args ...any) error {
	return &refusal{reason, fmt.Sprintf(format, args...)}
}

func invalidTask(format string, args ...any) error {
	return refuse(task.ReasonFileError, "the task is not valid (%s): check that --tools-image has the server's version",
		fmt.Sprintf(format, args...))
}

// volumeNotWritable explains an error of creating something, if a permission was missing.
func volumeNotWritable(err error) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || !isDenied(err) && !is(err, unix.EROFS) {
		return err
	}
	return refuse(task.ReasonVolumeNotWritable, "user 65532 may not write to the workspace volume (%v): mount it writable, "+
		"and run `chown 65532:65532 %s` in its root", err, path.Dir(failed.Path))
}

func is(err error, targets ...error) bool {
	return err != nil && slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

func ignore(err error, targets ...error) error {
	if is(err, targets...) {
		return nil
	}
	return err
}

func isMissing(err error) bool { return is(err, unix.ENOENT) }
func isDenied(err error) bool  { return is(err, unix.EACCES, unix.EPERM) }

// isBlocked reports whether a link or a file stood where a directory was to be entered.
func isBlocked(err error) bool { return is(err, unix.ENOTDIR, unix.ELOOP) }

// isAbsent reports whether there is certainly no such directory.
func isAbsent(err error) bool { return isMissing(err) || isBlocked(err) }

// isOfVolume reports whether err is a refusal or an error of the file system, as opposed to one of a connection.
func isOfVolume(err error) bool {
	_, refused := errors.AsType[*refusal](err)
	_, failed := errors.AsType[*fs.PathError](err)
	return refused || failed
}

func failure(err error) (r result) {
	r.fail(err)
	return r
}

// fail gives the answer the reason and the message of err, unless that is nil.
func (r *result) fail(err error) {
	a := &r.Answer
	switch refused, ok := errors.AsType[*refusal](err); {
	case ok:
		a.Reason, a.Message = refused.reason, refused.message
	case is(err, unix.ENOSPC, unix.EDQUOT):
		a.Reason, a.Message = task.ReasonVolumeFull, "no space left on the workspace volume: delete files, or enlarge its PersistentVolumeClaim"
	case err != nil:
		a.Reason, a.Message = task.ReasonFileError, fmt.Sprintf("%v: check the workspace volume and its permissions, and try again", err)
	}
}

// fit shortens the result to what the kubelet keeps and the server reads.
func (r *result) fit() {
	a, d := &r.Answer, &r.Details
	if faulty := fitting(a.Faulty, task.MaxAnswer*3/4); a.Reason == "" {
		a.Faulty = faulty
	} else if len(faulty) < len(a.Faulty) {
		a.Faulty = nil // A part of the list would say that all other paths were removed.
	}
	a.Message = printable(a.Message)
	for encodedSize(a) > task.MaxAnswer {
		a.Message = abbreviate(a.Message, len(a.Message)*3/4)
	}
	const room = task.MaxDetails - 128 // No task has both lists.
	d.Changes = fitting(d.Changes[:min(len(d.Changes), task.MaxChanges)], room)
	d.Directories = fitting(d.Directories, room)
}

// fitting returns as many of the first items as have room in a JSON list of that many bytes.
func fitting[T any](items []T, room int) []T {
	for i, item := range items {
		if room -= encodedSize(item) + len(","); room < 0 {
			return items[:i]
		}
	}
	return items
}

func encodedSize(v any) int {
	data, _ := json.Marshal(v) // Strings and numbers always encode.
	return len(data)
}

// abbreviate cuts out the middle of a long text. The end of a message says what to do, and the end of a path is the file's name.
func abbreviate(s string, size int) string {
	if len(s) <= size {
		return s
	}
	return strings.ToValidUTF8(s[:size/2]+"..."+s[len(s)-size/2:], "")
}
