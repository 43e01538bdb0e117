package snapshot

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
)

func (s *Service) take(w http.ResponseWriter, r *http.Request) {
	err := s.gate.await(r.Context(), func(now *state) (bool, error) {
		if !now.isOpen() {
			return false, now.refusal()
		}
		now.busy = true
		return true, nil
	})
	if err != nil {
		http.Error(w, printable(err), http.StatusUnprocessableEntity)
		return
	}
	defer s.gate.update(func(now *state) { now.busy = false })
	w.Header().Set("Content-Type", "application/zstd")
	w.Header().Set("Trailer", snapshotapi.ResultTrailer)
	out := &pacedWriter{writer: w, timeout: s.config.StallTimeout}
	w.WriteHeader(http.StatusOK)
	_ = http.NewResponseController(w).Flush() // a later write fails too
	result := snapshotapi.ResultComplete
	if err := s.writeFrozen(r.Context(), out); err != nil {
		result = printable(err)
	}
	out.extendDeadline()
	w.Header().Set(snapshotapi.ResultTrailer, result)
}

// writeFrozen writes the archive while neither a process nor an earlier request changes the files.
func (s *Service) writeFrozen(ctx context.Context, out io.Writer) error {
	if s.listErr != nil {
		return fmt.Errorf("listing the image's files: %w", s.listErr)
	}
	frozen, err := process.Freeze()
	if err != nil {
		return fmt.Errorf("stopping the sandbox's processes: %w", err)
	}
	defer frozen.Thaw()
	defer filesystem.Pause()()
	return s.baseline.Write(ctx, out)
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
