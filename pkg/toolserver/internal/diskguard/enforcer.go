package diskguard

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/diskuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// evictionMargin is left below the kubelet's limit for what the guard does not count, such as the container's log.
	evictionMargin = 128 << 20
	// clockSlack allows for the coarse clock of files' times, and for the start of the first command.
	clockSlack = 250 * time.Millisecond
)

// enforcer acts on one measurement after the other.
type enforcer struct {
	disk   disk
	report func(sentence string)
	ledger ledger
	// safeAt is when the kubelet last had no reason to evict the pod. safeSizes has the large files of then by inode.
	safeAt    time.Time
	safeSizes map[uint64]int64
	// alarmed is true if the kubelet had a reason at the previous measurement.
	alarmed bool
}

// enforce reports whether the files must be measured again at once.
func (e *enforcer) enforce(use usage, measuredAt time.Time) (again bool) {
	e.stopWriter(use.fullest())
	i := slices.IndexFunc(use, area.risksEviction)
	switch {
	case i < 0:
		e.noteSafe(use, measuredAt)
		return false
	case !e.alarmed: // a folder that is moved during a measurement can count twice
		e.alarmed = true
		return true
	}
	return e.cut(use[i])
}

func (a area) risksEviction() bool { return a.Used > a.Backstop()-evictionMargin }

func (e *enforcer) noteSafe(use usage, at time.Time) {
	e.alarmed = false
	e.safeAt = at.Add(-clockSlack)
	e.safeSizes = map[uint64]int64{}
	for _, a := range use {
		for _, file := range a.Large {
			e.safeSizes[file.Inode] = file.Bytes
		}
	}
}

// stopWriter kills the command that makes a full disk grow.
func (e *enforcer) stopWriter(fullest area) {
	if fullest.excess() <= 0 {
		e.ledger = ledger{}
		return
	}
	onDisk := func(file string) bool { return e.disk.counts(fullest.Limit, file) }
	if culprit := e.ledger.culprit(fullest.excess(), process.Writers(), onDisk); culprit != nil {
		e.kill(*culprit)
	}
}

func (e *enforcer) kill(writer process.Writer) {
	e.report(fmt.Sprintf("The command %q was killed because it wrote to a full disk.", writer.Name))
	writer.Kill()
}

// cut takes back what large files have gained since the disk was safe, as a full file system would have refused it. An
// eviction would erase all files, and a single call such as fallocate can pass the kubelet's limit.
func (e *enforcer) cut(a area) (freed bool) {
	growths := map[diskuse.File]int64{}
	for _, file := range a.Large {
		growths[file] = e.growth(file)
	}
	byGrowth := func(x, y diskuse.File) int { return cmp.Compare(growths[y], growths[x]) }
	for _, file := range slices.SortedFunc(slices.Values(a.Large), byGrowth) {
		growth := growths[file]
		if !a.risksEviction() || growth < diskuse.LargeBytes {
			break
		}
		for _, writer := range process.Writers() {
			if slices.Contains(writer.Open, file.Path) { // it would leave a hole in the file, and succeed
				e.kill(writer)
			}
		}
		if bytes, err := file.ShortenTo(file.Bytes - min(growth, a.excess())); err == nil && bytes > 0 {
			e.report(fmt.Sprintf("The end of the file %q was cut off, because it did not fit on the disk.", file.Path))
			a.Used -= bytes
			freed = true
		}
	}
	return freed
}

// growth returns what a file is known to have gained since the disk was safe. An upload fails by itself.
func (e *enforcer) growth(file diskuse.File) int64 {
	before, known := e.safeSizes[file.Inode]
	if filesystem.IsStaged(filepath.Base(file.Path)) || !known && !file.CreatedSince(e.safeAt) {
		return 0
	}
	return file.Bytes - before
}
