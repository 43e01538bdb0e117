package metrics

import (
	"math"
	"sync"
	"syscall"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/diskuse"
)

const (
	// patience is how long a sample waits for a measurement. After that it has the result of the one before, if any.
	patience = 2 * time.Second
	// pauseFactor times the duration of a measurement passes before the next, so that requests cannot keep a CPU busy.
	pauseFactor = 10
	// maxAge is how long the history reuses a measurement, because each may be a request to a file server.
	maxAge = time.Minute
)

// Disk is the volume that holds the working folder. One measurement runs at a time, so a volume that hangs blocks
// only one thread.
type Disk struct {
	// Path is where it is mounted; empty if there is none. It is "/" for what the container has written to its image.
	Path string
	// Limit is set for a volume that is only a folder on the node's disk. The file system would report the figures of
	// that whole disk, so the files are added up instead, as the kubelet does.
	Limit int64

	mu         sync.Mutex
	running    chan struct{} // closed when the running measurement ends; nil if none runs
	last       diskUse
	measuredAt time.Time
	took       time.Duration
}

// diskUse is in bytes, as in a sample.
type diskUse struct {
	used  *int64
	limit int64
}

// forHistory never adds up files, which would be too much work for an idle sandbox.
func (d *Disk) forHistory() diskUse {
	if d.Limit > 0 {
		return diskUse{limit: d.Limit}
	}
	return d.use(maxAge)
}

// use returns the figures. It measures them again if they are at least this old.
func (d *Disk) use(age time.Duration) diskUse {
	if ended := d.measureIfDue(age); ended != nil {
		select {
		case <-ended:
		case <-time.After(patience):
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return diskUse{used: d.last.used, limit: max(d.last.limit, d.Limit)}
}

// measureIfDue returns a channel that is closed when the running measurement ends; nil if none runs.
func (d *Disk) measureIfDue(age time.Duration) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.Path != "" && d.running == nil && time.Since(d.measuredAt) >= max(age, pauseFactor*d.took) {
		d.running = make(chan struct{})
		go d.measure()
	}
	return d.running
}

func (d *Disk) measure() {
	began := time.Now()
	var use diskUse
	switch {
	case d.Limit > 0 && d.Path == "/":
		use = useOfFiles(diskuse.OfLayer(d.Path, math.MaxInt64))
	case d.Limit > 0:
		use = useOfFiles(diskuse.OfFolder(d.Path))
	default:
		use = useOfFileSystem(d.Path)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last = use
	d.measuredAt = time.Now()
	d.took = min(d.measuredAt.Sub(began), maxAge) // a volume may have hung for hours
	close(d.running)
	d.running = nil
}

func useOfFiles(survey diskuse.Survey, found bool) diskUse {
	if !found {
		return diskUse{}
	}
	return diskUse{used: &survey.Used}
}

func useOfFileSystem(path string) diskUse {
	var stat syscall.Statfs_t
	if syscall.Statfs(path, &stat) != nil || stat.Blocks == 0 {
		return diskUse{}
	}
	size := uint64(stat.Bsize)
	used := int64((stat.Blocks - stat.Bfree) * size)
	limit := used + int64(stat.Bavail*size) // without the blocks that are reserved for root
	if used < 0 {
		return diskUse{}
	}
	return diskUse{used: &used, limit: max(limit, 0)} // An elastic file system reports a size that may overflow.
}
