// Package sandboxmetrics is the format in which a tool server reports its sandbox's use of CPU, memory and disk, and
// reads that from a sandbox that may be hostile.
package sandboxmetrics

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
)

const (
	// MaxSamples is the most that an answer has.
	MaxSamples = 1000
	maxBytes   = 512 << 10
	// maxCores keeps a number of cores convertible to an integer.
	maxCores = 1 << 20
	timeout  = 10 * time.Second
)

var (
	// ErrBusy means that a tool server has reached its limit of open requests.
	ErrBusy = errors.New("the sandbox has too many open streams and requests: close some")
	// ErrInvalid means that a sandbox has answered with something else.
	ErrInvalid = errors.New("the sandbox did not answer with valid metrics")
)

// Sample is a sandbox's use of resources at one time. CPU is in cores, and the rest in bytes. A figure that is not
// known is nil, and a limit zero.
type Sample struct {
	Time time.Time `json:"time"`
	// CPUUsed is the average of the last few seconds. CPULimit is at most the node's count.
	CPUUsed  *float64 `json:"cpuUsed,omitempty"`
	CPULimit float64  `json:"cpuLimit,omitempty"`
	// MemoryUsed does not include MemoryCached, the content of files.
	MemoryUsed   *int64 `json:"memoryUsed,omitempty"`
	MemoryCached *int64 `json:"memoryCached,omitempty"`
	MemoryLimit  int64  `json:"memoryLimit,omitempty"`
	// The disk is the volume that holds the working folder.
	DiskUsed  *int64 `json:"diskUsed,omitempty"`
	DiskLimit int64  `json:"diskLimit,omitempty"`
}

// Read returns a sandbox's samples, oldest first. The last one is current, and without history it is the only one.
func Read(ctx context.Context, toolServer http.RoundTripper, history bool) ([]Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	url := fmt.Sprintf("http://sandbox/metrics?history=%t", history)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	answer, err := toolServer.RoundTrip(request) // A Client would follow the sandbox's redirects.
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }()
	switch answer.StatusCode {
	case http.StatusOK:
		return decode(io.LimitReader(answer.Body, maxBytes))
	case http.StatusTooManyRequests:
		return nil, ErrBusy
	}
	return nil, fmt.Errorf("%w (status %d)", ErrInvalid, answer.StatusCode)
}

// decode reads one sample at a time, so that an array of empty objects cannot take much memory. Its error repeats
// nothing that the sandbox has sent.
func decode(body io.Reader) ([]Sample, error) {
	decoder := json.NewDecoder(body)
	if start, _ := decoder.Token(); start != json.Delim('[') {
		return nil, ErrInvalid
	}
	var samples []Sample
	for decoder.More() {
		var s Sample
		if len(samples) == MaxSamples || decoder.Decode(&s) != nil || !s.valid() {
			return nil, ErrInvalid
		}
		s.Time = s.Time.UTC().Truncate(time.Second)
		samples = append(samples, s)
	}
	if end, _ := decoder.Token(); end != json.Delim(']') || len(samples) == 0 {
		return nil, ErrInvalid
	}
	return samples, nil
}

func (s Sample) valid() bool {
	badSize := func(size *int64) bool { return size != nil && *size < 0 }
	badCores := func(cores *float64) bool { return cores != nil && (*cores < 0 || *cores > maxCores) }
	sizes := []*int64{s.MemoryUsed, s.MemoryCached, &s.MemoryLimit, s.DiskUsed, &s.DiskLimit}
	if slices.ContainsFunc(sizes, badSize) || badCores(s.CPUUsed) || badCores(&s.CPULimit) {
		return false
	}
	return s.Time.Unix() > 0 && s.Time.Year() < 9999
}
