package install

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	snapshotLimitsOverlay = "test/install/snapshotlimits"

	awaitStore = "kubectl rollout status -n sandbox-system " + framework.SnapshotStoreWorkload + " --timeout=3m"
	// checksum prints one line for the names and the contents of all files in /data.
	checksum = "cd /data && { ls; cat *; } | md5sum"
	// dataFileBytes is the size of each of those files. Small files take longer to archive and to unpack than a large one.
	dataFileBytes = 16 << 10
)

// TestSnapshotFaults breaks what snapshots depend on. Most subtests disturb the whole installation, so they run in turn.
func TestSnapshotFaults(t *testing.T) {
	e := installWithSnapshotLimits(t)
	t.Run("killed", func(t *testing.T) { e.in(t).survivesKills() })
	t.Run("the store is down", func(t *testing.T) { e.in(t).worksWithoutTheStore() })
	t.Run("refused", func(t *testing.T) {
		e.in(t).runsInParallel(map[string]func(evaluator){
			"at the limits":     evaluator.exceedsSnapshotLimits,
			"a damaged archive": evaluator.meetsADamagedArchive,
		})
	})
	t.Run("a cache of templates gives way", func(t *testing.T) { e.in(t).overfillsACache() })
	t.Run("deleted namespaces leave nothing", func(t *testing.T) { e.in(t).seesAnEmptyStore() })
	t.Run("a full disk", func(t *testing.T) { e.in(t).fillsTheDisk() })
}

func installWithSnapshotLimits(t *testing.T) evaluator {
	p := installWithPlugin(t, snapshotLimitsOverlay)
	require.NoError(t, p.LoadBusyboxImage(t.Context()))
	return evaluator{person: p, registry: p.runsRegistry("")}
}

func (p person) seesAnEmptyStore() {
	p.t.Helper()
	p.sees("No resources found", "kubectl get sbsnap --all-namespaces")
	left, err := os.ReadDir(p.storeFolder())
	require.NoError(p.t, err)
	assert.Empty(p.t, left)
}

func (p person) stopsTheStore() (start func()) {
	p.t.Helper()
	const scale = "kubectl scale -n sandbox-system " + framework.SnapshotStoreWorkload + " --replicas="
	store := p.podOfProgram(snapshotapi.StoreName)
	p.does(scale+"0; kubectl wait -n sandbox-system --for=delete pod/$1 --timeout=2m", store.Name)
	return func() { p.does(scale + "1; " + awaitStore) }
}

// damagesTheArchive flips one bit of the namespace's only archive, and returns its path and its earlier content.
func (p person) damagesTheArchive() (archive string, intact []byte) {
	p.t.Helper()
	_, archives := storedFiles(p.storeFolder(), p.namespace)
	require.Len(p.t, archives, 1)
	intact, err := os.ReadFile(archives[0])
	require.NoError(p.t, err)
	changed := slices.Clone(intact)
	changed[len(changed)/2] ^= 1
	require.NoError(p.t, os.WriteFile(archives[0], changed, 0o600))
	return archives[0], intact
}

// startsWithData returns the claim of a new busybox sandbox with full root. Its /data has so many MiB of random bytes.
func (e evaluator) startsWithData(mebibytes int) string {
	e.t.Helper()
	e.inits("--snapshots --image " + framework.BusyboxImage)
	claim := e.keeps()
	e.writesData(claim, mebibytes)
	return claim
}

// writesData replaces /data.
func (p person) writesData(claim string, mebibytes int) {
	p.t.Helper()
	const write = "rm -rf /data; mkdir /data; for n in $(seq %d); do head -c %d /dev/urandom >/data/$n; done"
	p.runsIn(claim, fmt.Sprintf(write, mebibytes<<20/dataFileBytes, dataFileBytes))
}

func (p person) runsIn(claim, script string) string {
	p.t.Helper()
	return p.does(`kubectl sandbox shell -n $NS $1 -- sh -ec "$2"`, claim, script)
}

// startsTicking starts a process, and seesTicking waits until that has run again.
func (p person) startsTicking(claim string) {
	p.t.Helper()
	p.runsIn(claim, "setsid sh -c 'while true; do touch /dev/shm/tick; sleep 0.5; done' </dev/null >/dev/null 2>&1 &")
}

func (p person) seesTicking(claim string) {
	p.t.Helper()
	p.runsIn(claim, "rm -f /dev/shm/tick; timeout 90 sh -c 'until [ -e /dev/shm/tick ]; do sleep 0.1; done'")
}

// takesAndRestores checks that a new snapshot has the sandbox's data. The restored sandbox ends at once.
func (e evaluator) takesAndRestores(claim, snapshot string) {
	e.t.Helper()
	e.does("kubectl sandbox snapshot -n $NS $1 $2", claim, snapshot)
	e.restoresDataOf(claim, snapshot)
}

func (e evaluator) restoresDataOf(claim, snapshot string) {
	e.t.Helper()
	restored := e.runsPython(fmt.Sprintf(`sandbox = Sandbox.create("my-agent", snapshot=%q, cpu=1)
print(sandbox.commands.run(%q).stdout)
sandbox.kill(now=True)`, snapshot, checksum))
	assert.Equal(e.t, e.runsIn(claim, checksum), restored)
}

// storedFiles returns the paths of a store's unfinished archives, and of the finished ones of a namespace.
func storedFiles(folder, namespace string) (unfinished, finished []string) {
	// Only a malformed pattern is an error.
	unfinished, _ = filepath.Glob(filepath.Join(folder, ".partial-*"))
	finished, _ = filepath.Glob(filepath.Join(folder, namespace, "*"))
	return unfinished, finished
}

// seesArchives waits until the store has this many archives of the namespace, and no unfinished one.
func (p person) seesArchives(folder string, count int) {
	p.t.Helper()
	read := func(context.Context) ([2][]string, error) {
		unfinished, finished := storedFiles(folder, p.namespace)
		return [2][]string{unfinished, finished}, nil
	}
	framework.Eventually(p.t, framework.GoneTimeout, fmt.Sprintf("the store has %d archives", count), read,
		func(files [2][]string) bool { return len(files[0]) == 0 && len(files[1]) == count })
}

func (e evaluator) worksWithoutTheStore() {
	source := e.startsWithData(1)
	e.does("kubectl sandbox snapshot -n $NS $1 before", source)
	plain := e.person.in(e.t).inits()
	startStore := e.stopsTheStore()

	take := e.starts("kubectl sandbox snapshot -n $NS $1 meanwhile --timeout 5m", source)
	restore := e.starts(`kubectl sandbox run -n $NS --snapshot before --timeout 5m -- sh -c "$1"`, checksum)
	e.sees("WaitingForStore", "kubectl get sbsnap -n $NS -o jsonpath={..status.reason}")
	e.t.Log(e.sees("waiting to be restored", "kubectl get sbclaim -n $NS -o jsonpath={..message}"))
	assert.Equal(e.t, "kept", plain.runsIn(plain.keeps(), "cat file"), "a class without snapshots")
	assert.Equal(e.t, "kept", e.runsIn(e.keeps(), "cat file"), "a class with snapshots")
	want := e.runsIn(source, checksum)

	startStore()
	take.succeeds()
	assert.Contains(e.t, restore.succeeds(), want)
	e.restoresDataOf(source, "meanwhile")
}

func (e evaluator) exceedsSnapshotLimits() {
	const take = "kubectl sandbox snapshot -n $NS $1 $2"
	folder := e.storeFolder()
	source := e.startsWithData(65)
	e.startsTicking(source)
	assert.Regexp(e.t, `\(TooLarge\): .*--snapshot-max-size`, e.fails(take, source, "large"))
	e.seesTicking(source)
	e.seesArchives(folder, 0)

	e.writesData(source, 50)
	e.does(take, source, "first")
	e.does(take, source, "second")
	assert.Regexp(e.t, `\(StoreFull\): .*--snapshot-namespace-size`, e.fails(take, source, "second"))
	e.seesTicking(source)
	e.seesArchives(folder, 2)
	e.restoresDataOf(source, "second") // a take that fails does not get the name

	e.does("kubectl sandbox snapshots delete -n $NS first")
	e.seesArchives(folder, 1)
	e.takesAndRestores(source, "third")
}

// overfillsACache builds templates of 40 MiB as a provider does, in a namespace that holds three.
func (e evaluator) overfillsACache() {
	e.inits("--snapshots --image " + framework.BusyboxImage)
	e.writesDockerfile("FROM " + framework.BusyboxImage + "\nARG N\nRUN head -c 41943040 /dev/urandom >/data")
	assert.Equal(e.t, "3 2 1", e.runsPython(`import asyncio, os, pathlib
from omnia_sandboxes._harness import Container, Recipe, Run
folder = pathlib.Path(`+strconv.Quote(filepath.Join(e.dir, e.namespace))+`)
count = lambda: len(Sandbox.list_snapshots("my-agent"))
async def evaluate(run):
    for n in "123451":
        await run.end(await run.create(n, Container(build=Recipe(folder, args=(("N", n),), evictable=True)), {}))
asyncio.run(evaluate(Run("test")))
after_run = count()

sandbox = Sandbox.create("my-agent")
sandbox.commands.run("head -c 41943040 /dev/urandom >/data")
sandbox.suspend()
after_suspension = count()

(folder / "large").write_bytes(os.urandom(40 << 20))
(folder / "Dockerfile").write_text("FROM `+framework.BusyboxImage+`\nCOPY large /\nRUN rm /large")
Sandbox.delete_snapshot("my-agent", Sandbox.build("my-agent", folder).id)
print(after_run, after_suspension, count())`))
}

func (e evaluator) meetsADamagedArchive() {
	source := e.startsWithData(1)
	e.takesAndRestores(source, "base")
	isRefused := func(why string) {
		said := e.fails("kubectl sandbox run -n $NS --snapshot base -- sh -c 'echo $((6 * 7))!'")
		assert.Regexp(e.t, "(?m)^error: .*cannot be restored: .*"+why, said)
		assert.NotContains(e.t, said, "42!")
	}

	archive, intact := e.damagesTheArchive()
	isRefused("has changed since the snapshot was taken")
	require.NoError(e.t, os.Truncate(archive, int64(len(intact)/2)))
	isRefused("bytes instead of")
	require.NoError(e.t, os.Remove(archive))
	isRefused("does not have the archive")

	e.takesAndRestores(source, "base")
}

// fillsTheDisk gives the store a volume in memory, because the cluster's volumes have no limit.
func (e evaluator) fillsTheDisk() {
	earlier := e.podOfProgram(snapshotapi.StoreName)
	e.does(`kubectl patch -n sandbox-system $1 --type=merge -p "$2"; `+awaitStore, framework.SnapshotStoreWorkload,
		"spec: {template: {spec: {volumes: [{name: archives, emptyDir: {medium: Memory, sizeLimit: 16Mi}}]}}}")
	e.Gone(e.t, earlier)
	store := e.processOf(e.podOfProgram(snapshotapi.StoreName), serverProgram)
	folder := fmt.Sprintf("/proc/%d/root/var/lib/sandbox-snapshots", store.Pid)

	source := e.startsWithData(10)
	e.startsTicking(source)
	e.does("kubectl sandbox snapshot -n $NS $1 first", source)
	assert.Regexp(e.t, `\(StoreFull\): .*no space left`, e.fails("kubectl sandbox snapshot -n $NS $1 second", source))
	e.seesTicking(source)
	e.seesArchives(folder, 1)
	e.restoresDataOf(source, "first")

	e.does("kubectl sandbox snapshots delete -n $NS first")
	e.seesArchives(folder, 0)
	e.takesAndRestores(source, "second")
}
