package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	tarTurns, scalingTurns = 3, 2
	maxSnapshotGrowthMiB   = 64

	// packScript archives the folder $1 as $2 with the compressor $3, makes that durable, and prints its size.
	packScript = `tar --create --use-compress-program="$3" --file="$2" --directory="$1" .; sync "$2"; stat --format=%s "$2"`
	// unpackScript unpacks the archive $2 into the new folder $1.
	unpackScript = `mkdir "$1"; tar --extract --use-compress-program=zstd --file="$2" --directory="$1"`
)

var largeChanges = changes{files: 6000, bytes: 350e6}

// withoutRefills adds a runtime with snapshots and a pool, whose limit leaves no capacity to replace the free sandbox.
// So no pod starts during a restore.
func (n installed) withoutRefills(ctx context.Context, others int) (runtimeCaller, error) {
	r, err := n.withMachines(ctx, snapshotRuntime, "--snapshots", "--pool=1")
	if err != nil {
		return r, err
	}
	return r, r.limit(ctx, others+1)
}

// besideTar measures large snapshots beside GNU tar with zstd.
func (n installed) besideTar(ctx context.Context) (report.Section, error) {
	const others = 2 // the source, and the sandbox of tar
	section := report.Section{ID: "snapshots-tar", Title: "Take and restore 350 MB in 6,000 files",
		About: "The files are cut from the image's programs and sources. A take lasts from the request to the gateway until " +
			"Ready: it includes the search for changes in the whole image, the transfer to the store, and its hash and fsync. " +
			"A restore is an acquire from a full pool and the command true, and no pod starts meanwhile. The floor is one " +
			"command in a running sandbox of the same class, with its limit of 1 CPU: GNU tar and zstd write only those " +
			"files to a local archive and fsync it, or unpack it. The store works outside that limit. Neither side syncs " +
			"what it unpacks. zstd has its default level, 3, unless the row says -1, which is about a snapshot's level."}
	r, err := n.withoutRefills(ctx, others)
	if err != nil {
		return section, err
	}
	source, err := r.changed(ctx, sourceSession, largeChanges)
	if err != nil {
		return section, err
	}
	other, err := r.changed(ctx, "tar", largeChanges)
	if err != nil {
		return section, err
	}
	if err := errors.Join(n.addZstd(ctx, other), r.settle(ctx, others)); err != nil {
		return section, err
	}
	usual := &tarball{in: other, file: "/opt/usual.tar.zst", compressor: "zstd"}
	fast := &tarball{in: other, file: "/opt/fast.tar.zst", compressor: "zstd -1"}
	var taken snapshot
	take := measure.Timed("take", func(ctx context.Context, _ int) (err error) {
		taken, err = r.take(ctx, source)
		return err
	})
	times, err := measure.InTurns(ctx, 0, n.turns(tarTurns), take,
		measure.Path{Name: usual.name(), Take: usual.pack}, measure.Path{Name: fast.name(), Take: fast.pack})
	if err != nil {
		return section, err
	}
	section.Rows = []report.Row{
		beside("take", times[0], usual.name(), times[1], targets{p50: report.AtMost(1.5)})[0],
		beside("take, beside level 1", times[0], fast.name(), times[2], targets{})[0],
		usual.sizeRow("the archive", taken), fast.sizeRow("the archive, beside level 1", taken),
	}

	restore := measure.Path{Name: "restore", Take: func(ctx context.Context, _ int) (time.Duration, error) {
		return r.restore(ctx, taken, growthMiB{})
	}}
	paths := r.whenSettled(others, restore, measure.Path{Name: usual.name(), Take: usual.unpack})
	if times, err = measure.InTurns(ctx, 0, n.turns(tarTurns), paths...); err != nil {
		return section, err
	}
	section.Rows = append(section.Rows,
		beside("restore", times[0], usual.name(), times[1], targets{p50: report.AtMost(1.5)})[0])
	return section, nil
}

// addZstd copies Debian's zstd into a sandbox. The image has its libraries, because apt needs them too.
func (n installed) addZstd(ctx context.Context, to machine) error {
	path, pathErr := n.DebianProgram(ctx, "zstd", "zstd")
	pod, podErr := n.podOfSession(ctx, to.session)
	if err := errors.Join(pathErr, podErr); err != nil {
		return err
	}
	program, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = program.Close() }()
	cmd := n.KubectlCommand(ctx, "exec", "--stdin", "--namespace", n.namespace, pod.Name,
		"--container", v1alpha1.SandboxContainer, "--", "sh", "-ec", "cat >/usr/bin/zstd; chmod +x /usr/bin/zstd; zstd -V")
	cmd.Stdin = program
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("copying zstd into pod %s: %w\n%s", pod.Name, err, output)
	}
	return nil
}

// tarball is an archive of a sandbox's changedFolder, in that sandbox.
type tarball struct {
	in               machine
	file, compressor string
	bytes            int64
}

func (t *tarball) name() string { return "tar with " + t.compressor }

func (t *tarball) pack(ctx context.Context, _ int) (time.Duration, error) {
	if _, err := t.in.shell(ctx, `rm -f "$1"`, t.file); err != nil {
		return 0, err
	}
	began := time.Now()
	size, err := t.in.shell(ctx, packScript, changedFolder, t.file, t.compressor)
	took := time.Since(began)
	if err != nil {
		return 0, err
	}
	t.bytes, err = strconv.ParseInt(strings.TrimSpace(size), 10, 64)
	return took, err
}

func (t *tarball) unpack(ctx context.Context, _ int) (time.Duration, error) {
	const folder = "/opt/unpacked"
	began := time.Now()
	if _, err := t.in.shell(ctx, unpackScript, folder, t.file); err != nil {
		return 0, err
	}
	took := time.Since(began)
	if err := t.in.verify(ctx, folder, t.in); err != nil {
		return 0, err
	}
	_, err := t.in.shell(ctx, `rm -r "$1"`, folder)
	return took, err
}

func (t *tarball) sizeRow(what string, ours snapshot) report.Row {
	return report.Row{What: what, Measure: "size", Unit: report.MiB, Value: mebibytes(ours.Bytes),
		FloorName: t.name(), Floor: new(mebibytes(t.bytes))}
}

// snapshotScaling measures snapshots of many small files and of a few large ones, each beside a tenth of that.
func (n installed) snapshotScaling(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "snapshots-scaling", Title: "Ten times the files, and ten times the bytes",
		About: "A take until Ready, and an acquire from a full pool with the command true. The small files have 1 kB on " +
			"average. Each size has a new source, and the sizes do not alternate. Growth is the peak of a process's " +
			"resident memory during any one take or restore, less what it had before."}
	r, err := n.withoutRefills(ctx, 1)
	if err != nil {
		return section, err
	}
	for _, pair := range []struct {
		what, floor  string
		tenth, whole changes
	}{
		{"60,000 small files", "6,000 small files", changes{6000, 6e6}, changes{60000, 60e6}},
		{"350 MB in 4 files", "35 MB in 4 files", changes{4, 35e6}, changes{4, 350e6}},
	} {
		tenth, err := r.measureChanges(ctx, pair.tenth)
		if err != nil {
			return section, fmt.Errorf("%s: %w", pair.floor, err)
		}
		whole, err := r.measureChanges(ctx, pair.whole)
		if err != nil {
			return section, fmt.Errorf("%s: %w", pair.what, err)
		}
		linear := targets{p50: report.AtMost(10)}
		section.Rows = append(section.Rows,
			beside("take "+pair.what, whole.takes, pair.floor, tenth.takes, linear)[0],
			beside("restore "+pair.what, whole.restores, pair.floor, tenth.restores, linear)[0])
		for _, program := range []string{theToolServer, theStore, theServer, theGateway} {
			section.Rows = append(section.Rows, report.Row{
				What: pair.what, Measure: program + " grows by", Unit: report.MiB, Value: whole.grown[program],
				Target: report.AtMost(maxSnapshotGrowthMiB), Note: fmt.Sprintf("%s: %.1f MiB", pair.floor, tenth.grown[program]),
			})
		}
	}
	return section, nil
}

// snapshotCosts is what the snapshots of some changes cost.
type snapshotCosts struct {
	takes, restores measure.Times
	grown           growthMiB
}

// measureChanges takes and restores snapshots of a new sandbox with these changes, and removes it.
func (r runtimeCaller) measureChanges(ctx context.Context, c changes) (snapshotCosts, error) {
	costs := snapshotCosts{grown: growthMiB{}}
	source, err := r.changed(ctx, fmt.Sprintf("%s-%d-%d", sourceSession, c.files, c.bytes), c)
	if err != nil {
		return costs, err
	}
	for range r.in.turns(scalingTurns) {
		if err := r.settle(ctx, 1); err != nil {
			return costs, err
		}
		programs, err := r.in.snapshotPrograms(ctx)
		if err != nil {
			return costs, err
		}
		var taken snapshot
		err = costs.grown.during(programs, func() (err error) {
			began := time.Now()
			taken, err = r.take(ctx, source)
			costs.takes = append(costs.takes, time.Since(began))
			return err
		})
		if err != nil {
			return costs, err
		}
		took, err := r.restore(ctx, taken, costs.grown)
		if err != nil {
			return costs, err
		}
		costs.restores = append(costs.restores, took)
	}
	return costs, r.in.forget(ctx, source.session)
}
