package doubles

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/usage"
)

// Record is a line of a ledger.
type Record struct {
	// Key is the report's Idempotency-Key.
	Key string `json:"key"`
	usage.Report
}

// Ledger receives usage reports, and appends each to a file once.
type Ledger struct {
	path string

	mu       sync.Mutex
	records  []Record
	size     int64 // of the file's whole lines
	failures int
}

// NewLedger reads the file, if there is one. It ignores half a line at the end: that report was not confirmed, and is sent again.
func NewLedger(path string) (*Ledger, error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	l := &Ledger{path: path, size: int64(bytes.LastIndexByte(data, '\n') + 1)}
	for line := range bytes.Lines(data[:l.size]) {
		var record Record
		if err := json.Unmarshal(line, &record); err != nil {
			return nil, fmt.Errorf("repair or remove line %d of %s: %w", len(l.records)+1, path, err)
		}
		l.records = append(l.records, record)
	}
	return l, nil
}

// FailFirst makes it answer the next n reports with 503, without recording them.
func (l *Ledger) FailFirst(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failures = n
}

// Records are the file's lines.
func (l *Ledger) Records() []Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.records)
}

func (l *Ledger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := r.Header.Get("Idempotency-Key")
	if key == "" {
		http.Error(w, "send an Idempotency-Key", http.StatusBadRequest)
	} else if report, ok := read[usage.Report](w, r); ok {
		if err := l.add(Record{Key: key, Report: report}); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

func (l *Ledger) add(record Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failures > 0 {
		l.failures--
		return errors.New("the ledger is down")
	}
	if slices.ContainsFunc(l.records, func(r Record) bool { return r.Key == record.Key }) {
		return nil
	}
	line, err := json.Marshal(record)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(l.path, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	n, err := file.WriteAt(append(line, '\n'), l.size)
	end := l.size + int64(n)
	if err := errors.Join(err, file.Truncate(end), file.Sync(), file.Close()); err != nil {
		return err
	}
	l.records, l.size = append(l.records, record), end
	return nil
}
