package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"strconv"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/archive"
)

var errOtherSnapshot = errors.New("this sandbox already has the files of another snapshot: use a new sandbox")

// order has the parameters of a restore.
type order struct {
	snapshot           string
	keepVolumes, start bool
}

func (s *Service) restore(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	snapshot := query.Get(snapshotapi.SnapshotParameter)
	keepVolumes, err := strconv.ParseBool(cmp.Or(query.Get(snapshotapi.KeepVolumesParameter), "false"))
	body := &pacedReader{request: r, writer: w, timeout: s.config.StallTimeout}
	switch {
	case snapshot == "":
		err = fmt.Errorf("the parameter %s is missing: give the snapshot's UID", snapshotapi.SnapshotParameter)
	case err != nil:
		err = fmt.Errorf("the parameter %s is invalid: give true or false", snapshotapi.KeepVolumesParameter)
	default:
		start := !query.Has(snapshotapi.NoStartParameter)
		err = s.restoreOnce(r.Context(), order{snapshot: snapshot, keepVolumes: keepVolumes, start: start}, body)
	}
	switch {
	case err == nil:
		w.WriteHeader(http.StatusNoContent)
	case isTransient(err):
		http.Error(w, printable(err), http.StatusInternalServerError)
	default:
		// The store knows only at the end whether the archive is damaged, and would miss an answer while it sends.
		_, _ = io.Copy(io.Discard, body)
		http.Error(w, printable(err), http.StatusUnprocessableEntity)
	}
}

func isTransient(err error) bool {
	return errors.Is(err, archive.ErrIncomplete) || errors.Is(err, errNoMarker) || errors.Is(err, context.Canceled)
}

// restoreOnce applies an archive, unless this run of the tool server has done so.
func (s *Service) restoreOnce(ctx context.Context, asked order, body io.Reader) error {
	var restored bool
	err := s.gate.await(ctx, func(now *state) (bool, error) {
		restored = now.isRestored()
		switch {
		case now.snapshot != "" && now.snapshot != asked.snapshot:
			return true, errOtherSnapshot
		case now.failure != nil, restored:
			return true, now.failure
		case !now.isIdle():
			return false, nil
		}
		now.snapshot = asked.snapshot
		now.awaited = true
		now.busy = true
		return true, nil
	})
	if err != nil || restored {
		return err
	}
	err = s.apply(asked, body)
	if err != nil {
		log.Printf("restoring the snapshot: %s", printable(err))
	}
	s.gate.update(func(now *state) {
		now.busy = false
		now.awaited = err != nil
		if !isTransient(err) {
			now.failure = err
		}
	})
	return err
}

func (s *Service) apply(asked order, body io.Reader) error {
	// The pod knows better than the server how far it got. Commands may have used volumes that were restored, and
	// none has used those that were not.
	known, found := readMarker(s.config.StateDir)
	if !found || known.Snapshot != asked.snapshot {
		known = marker{Snapshot: asked.snapshot, VolumesRestored: asked.keepVolumes}
		if err := known.write(s.config.StateDir); err != nil {
			return err
		}
	}
	var template string
	options := archive.ApplyOptions{KeepVolumes: known.VolumesRestored, OnTemplate: func(text string) { template = text }}
	if err := s.config.Tree.Apply(body, options); err != nil {
		return err
	}
	if !known.VolumesRestored {
		known.VolumesRestored = true
		if err := known.write(s.config.StateDir); err != nil {
			return err
		}
	}
	s.installCertificates()
	if s.config.RemoveStaleLocks && asked.start {
		removeStaleLocks("/")
	}
	if template == "" || s.config.Template == nil {
		return nil
	}
	return s.config.Template.Adopt(template, asked.start)
}

// pacedReader fails when its sender stalls, so that another attempt can begin.
type pacedReader struct {
	request *http.Request
	writer  http.ResponseWriter
	timeout time.Duration
	err     error
}

func (p *pacedReader) Read(data []byte) (n int, _ error) {
	if p.err == nil {
		_ = http.NewResponseController(p.writer).SetReadDeadline(time.Now().Add(p.timeout)) // the read fails too
		n, p.err = p.request.Body.Read(data)
	}
	return n, p.err
}
