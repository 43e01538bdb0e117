package snapshot

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"strconv"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// A suspension has no timeout. If the processes continued by themselves, the server could delete the pod with files that
// are newer than its snapshot.

// maxRefusal is the limit of the text with which calls are refused.
const maxRefusal = 4 << 10

// suspension is the state of snapshotapi.SuspensionPath. The zero value means that the sandbox runs.
type suspension struct {
	id int64
	// saving is true from the start of a take until the server reports its failure.
	saving bool
	// refusal is the answer to all calls but downloads and removals; empty while they wait.
	refusal string
}

// Suspending reports whether the sandbox's processes are being kept stopped.
func (s *Service) Suspending() bool { return s.gate.current().suspension.id != 0 }

// Refusal returns an error if the sandbox only serves downloads and removals. Requests to /mcp pass the gate then, so
// that a model can still read and remove files, and gets this as the error of any other tool.
func (s *Service) Refusal() error { return s.gate.current().refusal() }

// suspensionOf returns a request's snapshotapi.SuspensionParameter; zero if it has no valid one.
func suspensionOf(r *http.Request) int64 {
	id, _ := strconv.ParseInt(r.URL.Query().Get(snapshotapi.SuspensionParameter), 10, 64)
	return max(id, 0)
}

// reportFailure serves snapshotapi.SuspensionPath.
func (s *Service) reportFailure(w http.ResponseWriter, r *http.Request) {
	id, continues := suspensionOf(r), r.Method == http.MethodDelete
	refusal, err := io.ReadAll(io.LimitReader(r.Body, maxRefusal))
	if err != nil || id == 0 || len(refusal) == 0 && !continues {
		http.Error(w, "give the number of a suspension, and for a PUT the text of its refusal", http.StatusBadRequest)
		return
	}
	err = s.gate.await(r.Context(), func(now *state) (bool, error) {
		if !now.isIdle() {
			return false, nil
		}
		now.busy = true
		return true, nil
	})
	if err != nil {
		return // the caller has gone
	}
	defer s.finish()
	s.gate.update(func(now *state) {
		switch {
		case now.isPast(id):
		case continues:
			now.suspension = suspension{}
			now.aborted = id
		default:
			now.suspension = suspension{id: id, refusal: string(refusal)}
		}
	})
	if s.gate.current().suspension.refusal != "" {
		s.stopped.stopForGood()
	}
	w.WriteHeader(http.StatusNoContent)
}

// finish ends the work for which the gate was busy, and lets continue what no suspension keeps stopped.
func (s *Service) finish() {
	current := s.gate.current().suspension
	if !current.saving {
		s.stopped.resumeFiles()
	}
	if current.id == 0 {
		s.stopped.thaw()
	}
	s.gate.update(func(now *state) { now.busy = false })
}

// stopped is what has been kept from changing files. Only the request for which the gate is busy uses it.
type stopped struct {
	processes *process.Frozen // nil while they run
	resume    func()          // nil while earlier requests may work on files
}

func (s *stopped) freeze() (err error) {
	if s.processes == nil {
		s.processes, err = process.Freeze()
	} else {
		err = s.processes.Renew()
	}
	if err != nil {
		return fmt.Errorf("stopping the sandbox's processes: %w", err)
	}
	return nil
}

// stopForGood is for processes that will never continue. It kills them all if one does not stay stopped, because that
// would fail every retry, and no caller can end it any more.
func (s *stopped) stopForGood() {
	if s.processes == nil { // The store has never called, the last freeze has failed, or this is a new container.
		if err := s.freeze(); err != nil {
			log.Print(err)
		}
	}
	if s.processes == nil || s.processes.Continued() {
		log.Print("killing the sandbox's processes, because they do not stay stopped for its suspension")
		process.KillAll()
	}
}

func (s *stopped) thaw() {
	if s.processes != nil {
		s.processes.Thaw()
		s.processes = nil
	}
}

func (s *stopped) pauseFiles() {
	if s.resume == nil {
		s.resume = filesystem.Pause()
	}
}

func (s *stopped) resumeFiles() {
	if s.resume != nil {
		s.resume()
		s.resume = nil
	}
}
