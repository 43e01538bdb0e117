package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	snapshotColdTurns, snapshotPoolTurns, snapshotWarmUp = 9, 5, 1
	forkCount                                            = 10
	// snapshotPartTimeout ends a part that is stuck, so that the next ones are still measured.
	snapshotPartTimeout = 5 * time.Minute

	snapshotRuntime, plainRuntime = "snapshots", "plain"
	sourceSession                 = "source"
	// storeFolder is the store's --dir in the default installation.
	storeFolder = "/var/lib/sandbox-snapshots"
)

var smallChanges = changes{files: 200, bytes: 10 << 20}

// snapshotParts has the memory measured before the comparison with tar, whose transfers could have grown the programs.
func snapshotParts() (parts []part) {
	for _, play := range []func(installed, context.Context) (report.Section, error){
		installed.snapshotColdStarts, installed.pooledRestores, installed.forks, installed.snapshotScaling,
		installed.besideTar,
	} {
		parts = append(parts, part{play: func(n installed, ctx context.Context) (report.Section, error) {
			ctx, cancel := context.WithTimeout(ctx, n.long(snapshotPartTimeout))
			defer cancel()
			return play(n, ctx)
		}})
	}
	return parts
}

// snapshotColdStarts measures what snapshots cost a sandbox that never takes one.
func (n installed) snapshotColdStarts(ctx context.Context) (report.Section, error) {
	const what, floor = "a cold start with snapshots", "a class without snapshots"
	section := report.Section{ID: "snapshots-cold", Title: "A cold start of a class with snapshots",
		About: "An acquire and the command true, through the gateway and without a pool. Both classes have full root and " +
			"the Debian image. With snapshots, the tool server lists the image's files before it runs the first command."}
	with, withErr := n.withMachines(ctx, snapshotRuntime, "--snapshots")
	without, withoutErr := n.withMachines(ctx, plainRuntime, "--snapshots=false")
	if err := errors.Join(withErr, withoutErr); err != nil {
		return section, err
	}
	times, err := measure.InTurns(ctx, snapshotWarmUp, n.turns(snapshotColdTurns), desynchronized([]measure.Path{
		with.firstCommand(what, always("")), without.firstCommand(floor, always("")),
	})...)
	if err != nil {
		return section, err
	}
	section.Rows = beside(what, times[0], floor, times[1], targets{p50: report.AtMost(1.2)})
	return section, nil
}

// pooledRestores measures the start from a small snapshot in a free sandbox.
func (n installed) pooledRestores(ctx context.Context) (report.Section, error) {
	const what, floor = "from a snapshot, with a pool", "a cold start"
	section := report.Section{ID: "snapshots-pool", Title: "From a snapshot with 10 MiB of changes to a first command",
		About: "An acquire and the command true, through the gateway. The snapshot has 200 files. The pool is full before " +
			"each turn, and starts its next sandbox during the restore. The floor is a class without snapshots or a pool."}
	pooled, pooledErr := n.withMachines(ctx, snapshotRuntime, "--snapshots", "--pool=1")
	plain, plainErr := n.withMachines(ctx, plainRuntime, "--snapshots=false")
	if err := errors.Join(pooledErr, plainErr); err != nil {
		return section, err
	}
	source, err := pooled.changed(ctx, sourceSession, smallChanges)
	if err != nil {
		return section, err
	}
	taken, err := pooled.take(ctx, source)
	if err != nil {
		return section, err
	}
	restore := measure.Path{Name: what, Take: func(ctx context.Context, _ int) (time.Duration, error) {
		return pooled.restore(ctx, taken, growthMiB{})
	}}
	paths := desynchronized([]measure.Path{restore, plain.firstCommand(floor, always(""))})
	times, err := measure.InTurns(ctx, snapshotWarmUp, n.turns(snapshotPoolTurns), pooled.whenSettled(1, paths...)...)
	if err != nil {
		return section, err
	}
	section.Rows = beside(what, times[0], floor, times[1], targets{p50: report.AtMost(0.25)})
	return section, nil
}

// whenSettled returns paths that begin each turn with a full pool and an idle node.
func (r runtimeCaller) whenSettled(others int, paths ...measure.Path) (out []measure.Path) {
	for _, path := range paths {
		out = append(out, measure.Path{Name: path.Name, Take: func(ctx context.Context, turn int) (time.Duration, error) {
			if err := r.settle(ctx, others); err != nil {
				return 0, err
			}
			return path.Take(ctx, turn)
		}})
	}
	return out
}

// forks counts what ten forks leave in the API and in the store.
func (n installed) forks(ctx context.Context) (report.Section, error) {
	const what, floor = "ten forks", "one snapshot"
	section := report.Section{ID: "snapshots-forks", Title: "Ten forks",
		About: "kubectl sandbox fork --count 10 of a sandbox with 10 MiB of changes, without a pool. The archives are the " +
			"files on the store's volume while all forks run. The floor is one more snapshot of the same sandbox."}
	r, err := n.withMachines(ctx, snapshotRuntime, "--snapshots")
	if err != nil {
		return section, err
	}
	if err := r.limit(ctx, 1+forkCount); err != nil {
		return section, err
	}
	source, err := r.changed(ctx, sourceSession, smallChanges)
	if err != nil {
		return section, err
	}
	began := time.Now()
	if err := n.runPlugin(ctx, "fork", sourceSession, fmt.Sprint("--count=", forkCount)); err != nil {
		return section, err
	}
	took := time.Since(began)
	if err := r.verifyForks(ctx, source); err != nil {
		return section, err
	}
	snapshots, listErr := n.Sandbox.SandboxV1alpha1().SandboxSnapshots(n.namespace).List(ctx, metav1.ListOptions{})
	archives, stored, storeErr := n.archives(ctx)
	one, takeErr := r.take(ctx, source)
	if err := errors.Join(listErr, storeErr, takeErr); err != nil {
		return section, err
	}
	section.Rows = []report.Row{
		{What: what, Measure: "SandboxSnapshots", Value: float64(len(snapshots.Items)), FloorName: floor, Floor: new(1.0),
			Target: report.AtMost(1)},
		{What: what, Measure: "archives", Value: float64(archives), FloorName: floor, Floor: new(1.0),
			Target: report.AtMost(1)},
		// Two archives of the same files may differ by a few bytes.
		{What: what, Measure: "stored", Unit: report.MiB, Value: mebibytes(stored), FloorName: floor,
			Floor: new(mebibytes(one.Bytes)), Target: report.AtMost(1.01)},
		{What: what, Measure: "until all are Bound", Unit: report.Seconds, Value: took.Seconds()},
	}
	return section, nil
}

// verifyForks returns an error unless the namespace has forkCount sandboxes beside the source, each with its files.
func (r runtimeCaller) verifyForks(ctx context.Context, source machine) error {
	claims, err := r.in.Sandbox.SandboxV1alpha1().SandboxClaims(r.in.namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	if len(claims.Items) != 1+forkCount {
		return fmt.Errorf("there are %d claims: expected the source and %d forks", len(claims.Items), forkCount)
	}
	for i := range claims.Items {
		m, err := r.open(ctx, claims.Items[i].Spec.SessionID)
		if err != nil {
			return err
		}
		if err := m.verify(ctx, changedFolder, source); err != nil {
			return err
		}
	}
	return nil
}

// archives returns how many files the store has for the namespace, and their size. It is an error if there are none.
func (n installed) archives(ctx context.Context) (count int, bytes int64, _ error) {
	pids, err := n.processes(ctx, framework.SystemNamespace, named(snapshotapi.StoreName), framework.ServerName)
	if err != nil {
		return 0, 0, err
	}
	// The store's image has no shell. The store removes a namespace's folder with its last archive.
	files, err := os.ReadDir(filepath.Join(fmt.Sprintf("/proc/%d/root", pids[0]), storeFolder, n.namespace))
	if err != nil {
		return 0, 0, fmt.Errorf("listing the store's archives: %w", err)
	}
	for _, file := range files {
		info, err := file.Info()
		if err != nil {
			return 0, 0, err
		}
		bytes += info.Size()
	}
	return len(files), bytes, nil
}

func mebibytes(bytes int64) float64 { return float64(bytes) / (1 << 20) }
