package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/archive"
)

func (s *Service) take(w http.ResponseWriter, r *http.Request) {
	if s.missesRestart(r) {
		http.Error(w, "the container has restarted", http.StatusPreconditionFailed)
		return
	}
	id := suspensionOf(r)
	err := s.gate.await(r.Context(), func(now *state) (bool, error) {
		switch {
		case !now.hasFiles():
			return false, now.restoreFailure()
		case id != 0 && now.isPast(id):
			return true, errors.New("this suspension is over")
		case id != 0:
			now.suspension.id = id
			now.suspension.saving = true
		}
		now.busy = true
		return true, nil
	})
	if err != nil {
		http.Error(w, printable(err), http.StatusUnprocessableEntity)
		return
	}
	defer s.finish()
	w.Header().Set("Content-Type", "application/zstd")
	w.Header().Set("Trailer", snapshotapi.ResultTrailer+", "+snapshotapi.OmittedTrailer)
	out := &pacedWriter{writer: w, timeout: s.config.StallTimeout}
	w.WriteHeader(http.StatusOK)
	_ = http.NewResponseController(w).Flush() // a later write fails too
	result := snapshotapi.ResultComplete
	// A suspension must not cost all files because of some that the user can neither read nor remove.
	omitted, err := s.writeFrozen(r.Context(), out, archive.TakeOptions{OmitUnreadable: id != 0})
	if err != nil {
		result = printable(err)
	} else if id != 0 && s.stopped.processes.Continued() {
		result = snapshotapi.ResultContinued
	}
	out.extendDeadline()
	w.Header().Set(snapshotapi.ResultTrailer, result)
	w.Header().Set(snapshotapi.OmittedTrailer, omitted)
}

// writeFrozen writes the archive while neither a process nor an earlier request changes the files.
func (s *Service) writeFrozen(ctx context.Context, out io.Writer,
	options archive.TakeOptions) (omitted string, _ error) {
	if s.listErr != nil {
		return "", fmt.Errorf("listing the image's files: %w", s.listErr)
	}
	if err := s.stopped.freeze(); err != nil {
		return "", err
	}
	s.stopped.pauseFiles()
	if s.config.Stage != nil {
		if isStage, err := s.config.Stage.Export(out); isStage {
			return "", err
		}
	}
	if s.config.Template != nil {
		s.baseline.Template = s.config.Template.Encoded()
	}
	return s.baseline.Take(ctx, out, options)
}

// pacedWriter fails when its reader stalls, so that the processes do not stay stopped.
type pacedWriter struct {
	writer  http.ResponseWriter
	timeout time.Duration
}

func (p *pacedWriter) Write(data []byte) (int, error) {
	p.extendDeadline()
	return p.writer.Write(data)
}

func (p *pacedWriter) extendDeadline() {
	_ = http.NewResponseController(p.writer).SetWriteDeadline(time.Now().Add(p.timeout)) // the write fails too
}
