package snapshotstore

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// serveUpload stores a request's body. It reports no progress, because an answer would end the reading of that body.
func (s *store) serveUpload(w http.ResponseWriter, r *http.Request) {
	var order snapshotapi.Take
	if json.Unmarshal([]byte(r.Header.Get(snapshotapi.OrderHeader)), &order) != nil || order.MaxBytes < 1 {
		http.Error(w, snapshotapi.OrderHeader+" must be an order with maxBytes, as JSON", http.StatusBadRequest)
		return
	}
	if err := validateTransfer(order.Key, order.TimeoutSeconds); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // supervise ends it if it stalls or takes too long
	upload := job{
		order:      "upload",
		key:        order.Key,
		timeout:    time.Duration(order.TimeoutSeconds) * time.Second,
		isTransfer: true,
		run: func(ctx context.Context, progress *atomic.Int64) (snapshotapi.Archive, error) {
			return s.take(ctx, order, openBody(w, r), progress)
		},
	}
	s.serve(w, r, upload, func(snapshotapi.Report) {})
}

// openBody returns the opener of a request's body. The end of its context interrupts a read that waits.
func openBody(w http.ResponseWriter, r *http.Request) opener {
	interrupt := func() { _ = http.NewResponseController(w).SetReadDeadline(time.Now()) }
	return func(ctx context.Context) (io.ReadCloser, error) {
		return uploadBody{body: r.Body, stop: context.AfterFunc(ctx, interrupt)}, nil
	}
}

// uploadBody keeps a sender that goes away from counting as a failure of the storage.
type uploadBody struct {
	body io.Reader
	stop func() bool
}

func (b uploadBody) Read(into []byte) (int, error) {
	n, err := b.body.Read(into)
	if err != nil && !errors.Is(err, io.EOF) {
		err = connectionError("the upload broke off", err)
	}
	return n, err
}

func (b uploadBody) Close() error {
	b.stop()
	return nil
}
