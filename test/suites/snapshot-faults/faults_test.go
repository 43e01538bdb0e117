package snapshotfaults

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/faults"
)

// TestSnapshotFaults breaks what snapshots depend on. Most subtests disturb the whole installation, so they run in turn.
func TestSnapshotFaults(t *testing.T) {
	e := faults.InstallWithSnapshotLimits(t)
	t.Run("killed", func(t *testing.T) { survivesKills(e.In(t)) })
	t.Run("the store is down", func(t *testing.T) { worksWithoutTheStore(e.In(t)) })
	t.Run("refused", func(t *testing.T) {
		e.In(t).RunsInParallel(map[string]func(actor.Evaluator){
			"at the limits":     exceedsSnapshotLimits,
			"a damaged archive": meetsADamagedArchive,
		})
	})
	t.Run("a cache of templates gives way", func(t *testing.T) { overfillsACache(e.In(t)) })
	t.Run("deleted namespaces leave nothing", func(t *testing.T) { faults.SeesAnEmptyStore(e.In(t).Person) })
	t.Run("a full disk", func(t *testing.T) { fillsTheDisk(e.In(t)) })
}

// startsWithData returns the claim of a new busybox sandbox with full root. Its /data has so many MiB of random bytes.
func startsWithData(e actor.Evaluator, mebibytes int) string {
	e.T.Helper()
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	claim := e.Keeps()
	faults.WritesData(e.Person, claim, mebibytes)
	return claim
}

// takesAndRestores checks that a new snapshot has the sandbox's data. The restored sandbox ends at once.
func takesAndRestores(e actor.Evaluator, claim, snapshot string) {
	e.T.Helper()
	e.Does("kubectl sandbox snapshot -n $NS $1 $2", claim, snapshot)
	restoresDataOf(e, claim, snapshot)
}

func restoresDataOf(e actor.Evaluator, claim, snapshot string) {
	e.T.Helper()
	restored := e.RunsPython(fmt.Sprintf(`sandbox = Sandbox.create("my-agent", snapshot=%q, cpu=1)
print(sandbox.commands.run(%q).stdout)
sandbox.kill(now=True)`, snapshot, faults.Checksum))
	assert.Equal(e.T, e.RunsIn(claim, faults.Checksum), restored)
}

func worksWithoutTheStore(e actor.Evaluator) {
	source := startsWithData(e, 1)
	e.Does("kubectl sandbox snapshot -n $NS $1 before", source)
	plain := e.Person.In(e.T).Inits()
	startStore := faults.StopsTheStore(e.Person)

	take := faults.Starts(e.Person, "kubectl sandbox snapshot -n $NS $1 meanwhile --timeout 5m", source)
	restore := faults.Starts(e.Person, `kubectl sandbox run -n $NS --snapshot before --timeout 5m -- sh -c "$1"`,
		faults.Checksum)
	e.Sees("WaitingForStore", "kubectl get sbsnap -n $NS -o jsonpath={..status.reason}")
	e.T.Log(e.Sees("waiting to be restored", "kubectl get sbclaim -n $NS -o jsonpath={..message}"))
	assert.Equal(e.T, "kept", plain.RunsIn(plain.Keeps(), "cat file"), "a class without snapshots")
	assert.Equal(e.T, "kept", e.RunsIn(e.Keeps(), "cat file"), "a class with snapshots")
	want := e.RunsIn(source, faults.Checksum)

	startStore()
	take.Succeeds()
	assert.Contains(e.T, restore.Succeeds(), want)
	restoresDataOf(e, source, "meanwhile")
}

func exceedsSnapshotLimits(e actor.Evaluator) {
	const take = "kubectl sandbox snapshot -n $NS $1 $2"
	folder := e.StoreFolder()
	source := startsWithData(e, 65)
	faults.StartsTicking(e.Person, source)
	assert.Regexp(e.T, `\(TooLarge\): .*--snapshot-max-size`, e.Fails(take, source, "large"))
	faults.SeesTicking(e.Person, source)
	faults.SeesArchives(e.Person, folder, 0)

	faults.WritesData(e.Person, source, 50)
	e.Does(take, source, "first")
	e.Does(take, source, "second")
	assert.Regexp(e.T, `\(StoreFull\): .*--snapshot-namespace-size`, e.Fails(take, source, "second"))
	faults.SeesTicking(e.Person, source)
	faults.SeesArchives(e.Person, folder, 2)
	restoresDataOf(e, source, "second") // a take that fails does not get the name

	e.Does("kubectl sandbox snapshots delete -n $NS first")
	faults.SeesArchives(e.Person, folder, 1)
	takesAndRestores(e, source, "third")
}

// overfillsACache builds templates of 40 MiB as a provider does, in a namespace that holds three.
func overfillsACache(e actor.Evaluator) {
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	e.WritesDockerfile("FROM " + framework.BusyboxImage + "\nARG N\nRUN head -c 41943040 /dev/urandom >/data")
	assert.Regexp(e.T, "(?m)^3 2 1$", e.RunsPython(`import asyncio, os, pathlib
from omnia_sandboxes._evaluations.harness import Container, Recipe, Run
folder = pathlib.Path(`+strconv.Quote(filepath.Join(e.Dir, e.NS))+`)
count = lambda: len(Sandbox.list_snapshots("my-agent"))
async def evaluate(run):
    for n in "123451":
        service = Container(build=Recipe(folder, args=(("N", n),), evictable=True))
        [sandbox] = await run.create(n, [service], {})
        await run.end(sandbox)
asyncio.run(evaluate(Run("test")))
after_run = count()

sandbox = Sandbox.create("my-agent")
sandbox.commands.run("head -c 41943040 /dev/urandom >/data")
sandbox.suspend()
after_suspension = count()

# An upload reserves up to twice its size while it arrives, which must not displace a second template.
(folder / "large").write_bytes(os.urandom(16 << 20))
(folder / "Dockerfile").write_text("FROM `+framework.BusyboxImage+`\nCOPY large /\nRUN rm /large")
Sandbox.delete_snapshot("my-agent", Sandbox.build("my-agent", folder).id)
print(after_run, after_suspension, count())`))
}

func meetsADamagedArchive(e actor.Evaluator) {
	source := startsWithData(e, 1)
	takesAndRestores(e, source, "base")
	isRefused := func(why string) {
		said := e.Fails("kubectl sandbox run -n $NS --snapshot base -- sh -c 'echo $((6 * 7))!'")
		assert.Regexp(e.T, "(?m)^error: .*cannot be restored: .*"+why, said)
		assert.NotContains(e.T, said, "42!")
	}

	archive, intact := faults.DamagesTheArchive(e.Person)
	isRefused("has changed since the snapshot was taken")
	require.NoError(e.T, os.Truncate(archive, int64(len(intact)/2)))
	isRefused("bytes instead of")
	require.NoError(e.T, os.Remove(archive))
	isRefused("does not have the archive")

	takesAndRestores(e, source, "base")
}

// fillsTheDisk gives the store a volume in memory, because the cluster's volumes have no limit.
func fillsTheDisk(e actor.Evaluator) {
	earlier := e.PodOfProgram(snapshotapi.StoreName)
	e.Does(`kubectl patch -n sandbox-system $1 --type=merge -p "$2"; `+actor.AwaitStore,
		framework.SnapshotStoreWorkload,
		"spec: {template: {spec: {volumes: [{name: archives, emptyDir: {medium: Memory, sizeLimit: 16Mi}}]}}}")
	e.Gone(e.T, earlier)
	store := faults.ProcessOf(e.Person, e.PodOfProgram(snapshotapi.StoreName), faults.ServerProgram)
	folder := fmt.Sprintf("/proc/%d/root/var/lib/sandbox-snapshots", store.Pid)

	source := startsWithData(e, 10)
	faults.StartsTicking(e.Person, source)
	e.Does("kubectl sandbox snapshot -n $NS $1 first", source)
	assert.Regexp(e.T, `\(StoreFull\): .*store is full`, e.Fails("kubectl sandbox snapshot -n $NS $1 second", source))
	faults.SeesTicking(e.Person, source)
	faults.SeesArchives(e.Person, folder, 1)
	restoresDataOf(e, source, "first")

	e.Does("kubectl sandbox snapshots delete -n $NS first")
	faults.SeesArchives(e.Person, folder, 0)
	takesAndRestores(e, source, "second")
}
