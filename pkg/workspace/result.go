package workspace

import (
	"encoding/json"
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// result is how a task ended.
type result struct {
	Answer  task.Answer  `json:"answer"`
	Details task.Details `json:"details"`
	// Applied are the slots of the steps that changed the project as planned. An undo takes back only these.
	Applied []int `json:"applied,omitempty"`
}

func failure(err error) (r result) {
	r.fail(err)
	return r
}

// fail gives the answer the reason and the message of err, unless that is nil.
func (r *result) fail(err error) {
	a := &r.Answer
	switch refused, ok := errors.AsType[*faults.Refusal](err); {
	case ok:
		a.Reason, a.Message = refused.Reason, refused.Message
	case faults.Is(err, unix.ENOSPC, unix.EDQUOT):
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
	a.Message = relpath.Printable(a.Message)
	for encodedSize(a) > task.MaxAnswer {
		a.Message = relpath.Abbreviate(a.Message, len(a.Message)*3/4)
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
