package snapshotstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const (
	maxOrderBytes  = 16 << 10
	reportInterval = 500 * time.Millisecond
	// reportTimeout is how long the server may leave a report unread.
	reportTimeout = 10 * time.Second
	// stallTimeout ends an order that moves no byte. It leaves a sandbox time to list a large file system.
	stallTimeout = 2 * time.Minute
)

// store serves the server's orders.
type store struct {
	storage storage
	tokens  authenticator.Token
	// server is the only user who may give orders.
	server    string
	clock     clock.WithTicker
	transfers *fairshare.Limit[string] // by namespace
	writers   *writers
	metrics   *metrics
	// monitor is nil for a directory, which is checked when it is opened.
	monitor *bucketMonitor
}

// job is an order that has been read and found valid.
type job struct {
	// order is take, upload, restore or delete.
	order   string
	key     snapshotapi.Key
	timeout time.Duration
	// isTransfer is false for a delete, which is always admitted because it makes space.
	isTransfer bool
	// run adds the bytes that it moves to progress. Only a take and an upload return an archive.
	run func(ctx context.Context, progress *atomic.Int64) (snapshotapi.Archive, error)
}

func (s *store) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+snapshotapi.TakePath, route(s, s.takeJob))
	mux.Handle("POST "+snapshotapi.RestorePath, route(s, s.restoreJob))
	mux.Handle("POST "+snapshotapi.DeletePath, route(s, s.deleteJob))
	mux.HandleFunc("POST "+snapshotapi.UploadPath, s.serveUpload)
	return s.onlyForServer(mux)
}

func (s *store) onlyForServer(next http.Handler) http.Handler {
	const invalid = "the token is missing, has expired, or is not for the audience " + snapshotapi.Audience
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
		if token == "" {
			http.Error(w, invalid, http.StatusUnauthorized)
			return
		}
		caller, ok, err := s.tokens.AuthenticateToken(r.Context(), token)
		switch {
		case err != nil:
			klog.FromContext(r.Context()).Error(err, "A token could not be reviewed")
			http.Error(w, "the Kubernetes API did not review the token", http.StatusServiceUnavailable)
		case !ok:
			http.Error(w, invalid, http.StatusUnauthorized)
		case caller.User.GetName() != s.server:
			http.Error(w, "only the --server-service-account may give orders", http.StatusForbidden)
		default:
			fairshare.Authenticated(r, s.server)
			next.ServeHTTP(w, r)
		}
	})
}

// route serves one kind of order. plan validates it.
func route[Order any](s *store, plan func(Order) (job, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		// net/http notices a closed connection only once the body has been read to its end.
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxOrderBytes))
		var order Order
		if err != nil || json.Unmarshal(body, &order) != nil {
			http.Error(w, fmt.Sprintf("an order must be JSON of at most %d bytes", maxOrderBytes), http.StatusBadRequest)
			return
		}
		planned, err := plan(order)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		s.serve(w, r, planned, func(progress snapshotapi.Report) { report(w, progress) })
	}
}

// serve runs a job if it is admitted, and answers with its last report.
func (s *store) serve(w http.ResponseWriter, r *http.Request, j job, onProgress func(snapshotapi.Report)) {
	if !s.admit(j) {
		s.metrics.orders.WithLabelValues(j.order, string(snapshotapi.Busy)).Inc()
		http.Error(w, "too many snapshots are being taken or restored at once", http.StatusTooManyRequests)
		return
	}
	last := s.supervise(r.Context(), j, onProgress)
	s.release(j) // before the server learns of the end, and sends its next order
	report(w, last)
}

func (s *store) admit(j job) bool {
	if !j.isTransfer {
		return true
	}
	if !s.transfers.Take(j.key.Namespace) {
		return false
	}
	s.metrics.transfers.Inc()
	return true
}

func (s *store) release(j job) {
	if j.isTransfer {
		s.metrics.transfers.Dec()
		s.transfers.Return(j.key.Namespace)
	}
}

// supervise runs a job, reports its progress, and cancels it if it takes too long or stalls. It returns the last report
// once the job has ended.
func (s *store) supervise(ctx context.Context, j job, onProgress func(snapshotapi.Report)) snapshotapi.Report {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ticker := s.clock.NewTicker(reportInterval)
	defer ticker.Stop()
	started := s.clock.Now()
	lastMoved := started
	var reported int64
	var progress atomic.Int64
	ended := make(chan snapshotapi.Report)
	go func() { ended <- s.execute(ctx, j, &progress) }()
	for {
		select {
		case last := <-ended:
			return last
		case <-ticker.C():
		}
		if moved := progress.Load(); moved != reported {
			reported = moved
			lastMoved = s.clock.Now()
		}
		switch {
		case s.clock.Since(started) >= j.timeout:
			cancel(snapshotapi.Errorf(snapshotapi.TimedOut, "the %s has not finished within %s", j.order, j.timeout))
		case s.clock.Since(lastMoved) >= stallTimeout:
			cancel(snapshotapi.Errorf(snapshotapi.Interrupted, "the %s made no progress for %s", j.order, stallTimeout))
		}
		onProgress(snapshotapi.Report{Bytes: reported})
	}
}

// execute runs a job, and records its result in the log and the metrics.
func (s *store) execute(ctx context.Context, j job, progress *atomic.Int64) snapshotapi.Report {
	log := klog.FromContext(ctx).WithValues("order", j.order, "namespace", j.key.Namespace, "uid", j.key.UID)
	archive, err := j.run(klog.NewContext(ctx, log), progress)
	moved := progress.Load()
	if j.isTransfer {
		s.metrics.bytes.WithLabelValues(j.order).Add(float64(moved))
	}
	if err != nil {
		failure := s.explain(ctx, err)
		log.Error(err, "An order has failed", "cause", failure.Cause, "bytes", moved)
		s.metrics.orders.WithLabelValues(j.order, string(failure.Cause)).Inc()
		// An error that is not a snapshotapi.Error comes from the storage.
		if _, explained := errors.AsType[*snapshotapi.Error](err); !explained && s.monitor != nil {
			s.monitor.checkSoon()
		}
		return snapshotapi.Report{Bytes: moved, Error: failure}
	}
	log.Info("An order is done", "bytes", moved)
	s.metrics.orders.WithLabelValues(j.order, "Done").Inc()
	return snapshotapi.Report{Bytes: moved, Done: true, SHA256: archive.SHA256, Omitted: archive.Omitted}
}

// report ignores errors, because net/http cancels a request whose connection has failed.
func report(w http.ResponseWriter, line snapshotapi.Report) {
	connection := http.NewResponseController(w)
	_ = connection.SetWriteDeadline(time.Now().Add(reportTimeout))
	_ = json.NewEncoder(w).Encode(line)
	_ = connection.Flush()
}
