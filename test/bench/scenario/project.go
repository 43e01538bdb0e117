package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	// LargestProject is how many files a project may have by default. They have 10 GiB together.
	LargestProject = 200_000
	largeFileSize  = (10 << 30) / LargestProject

	workspacePodMiB = 512
	memoryInterval  = 20 * time.Millisecond
)

// largeProject measures the time and the memory that the server's own workspace pods take for a large project.
func (v onVolume) largeProject(ctx context.Context) (report.Section, error) {
	files, size := v.projectFiles, float64(v.projectFiles*largeFileSize)/(1<<30)
	section := report.Section{ID: "project", Title: fmt.Sprintf("A project of %d files and %.1f GiB", files, size),
		About: "Times are those of the agent's calls. Memory is the peak of the resident set of the workspace pod's process. " +
			"A file that was touched has its old content and a new time, so that all of it is read."}
	var disk syscall.Statfs_t
	if err := syscall.Statfs(v.volume.Root, &disk); err != nil {
		return section, fmt.Errorf("reading the free space of %s: %w", v.volume.Root, err)
	}
	// The project, its copy, the staged files, and room to spare.
	if free := float64(disk.Bavail) * float64(disk.Bsize) / (1 << 30); free < 3*size {
		section.NotMeasured = fmt.Sprintf("it needs %.0f GiB, and %s has %.0f: make room, or lower -project-files", 3*size, v.volume.Root, free)
		return section, nil
	}
	if err := v.writeFiles(ctx, project, files, largeFileSize); err != nil {
		return section, err
	}
	began := time.Now()
	w, err := v.acquireCopy(ctx)
	if err != nil {
		return section, err
	}
	section.Rows = []report.Row{{What: "acquire of a copy", Measure: "time", Unit: report.Seconds, Value: time.Since(began).Seconds()}}
	// A tenth of the largest project is the most that one promotion may change.
	for _, edit := range []struct{ changed, touched int }{{1, 0}, {files / 10, files - files/10}} {
		rows, err := w.syncEdit(ctx, edit.changed, edit.touched)
		if err != nil {
			return section, err
		}
		section.Rows = append(section.Rows, rows...)
	}
	return section, nil
}

func (w workingCopy) syncEdit(ctx context.Context, changed, touched int) ([]report.Row, error) {
	for i := range touched {
		if err := os.Chtimes(w.volume.Path(w.directory, projectFile(changed+i)), time.Time{}, time.Now()); err != nil {
			return nil, err
		}
	}
	if err := w.writeFiles(ctx, w.directory, changed, largeFileSize); err != nil {
		return nil, err
	}
	var peaks []float64
	var watching sync.WaitGroup
	syncing, stop := context.WithCancel(ctx)
	watching.Go(func() { peaks = w.promotionPeaks(syncing) })
	took, err := w.sync(ctx, changed)
	stop()
	watching.Wait()
	if len(peaks) > 1 {
		return nil, errors.Join(fmt.Errorf("one promotion took several pods, with peaks of %.0f MiB: look for OOM kills in dmesg", peaks), err)
	}
	what := fmt.Sprintf("sync, %d changed, %d touched", changed, touched)
	rows := []report.Row{{What: what, Measure: "time", Unit: report.Seconds, Value: took.Seconds()}}
	if len(peaks) == 0 {
		rows[0].Note = "the process ended before its memory was read: raise -project-files"
		return rows, err
	}
	return append(rows, report.Row{What: what, Measure: "peak memory", Unit: report.MiB, Value: peaks[0], Target: report.AtMost(workspacePodMiB)}), err
}

// promotionPeaks returns the peak memory of each promotion's process that it saw before the context ended.
func (v onVolume) promotionPeaks(ctx context.Context) (peaks []float64) {
	for pause(ctx, memoryInterval) == nil {
		pod, err := v.Kube.CoreV1().Pods(v.namespace).Get(ctx, workspacepod.Name(task.CommandPromote), metav1.GetOptions{})
		if err != nil {
			continue
		}
		if process, err := framework.ProcessOf(pod.UID, "sandbox-tools"); err == nil {
			if peak := peakMiB(ctx, process.Pid); peak > 0 {
				peaks = append(peaks, peak)
			}
		}
	}
	return peaks
}

// peakMiB follows a process to its end. The peak of its cgroup would say nothing, because the page cache fills that up to the limit.
func peakMiB(ctx context.Context, pid int) (peak float64) {
	for {
		now, runs := memoryMiB(pid, "VmHWM")
		if peak = max(peak, now); !runs || pause(ctx, memoryInterval) != nil {
			return peak
		}
	}
}

// memoryMiB reads a field of a process's status; false if the process has ended.
func memoryMiB(pid int, field string) (float64, bool) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), field+":")
	var kib float64
	_, err := fmt.Sscan(rest, &kib)
	return kib / 1024, err == nil
}
