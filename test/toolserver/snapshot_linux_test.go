package toolserver

import (
	"io"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const (
	archiveURL = snapshotapi.ArchivePath + "?sandbox=uid"
	// snapshotImage has a tree of alice's, and one that only root can see.
	snapshotImage = `install -d -m 1777 /tmp; mkdir -p /app/tree/sub /app/gone /memory; mkdir -m 700 /private
		cd /app; touch /private/file gone/file tree/sub/file; echo old | tee edited same; chown -R alice:alice .
		find /app -exec touch -d @1000000000 {} +`
	// listFiles describes what the tests change.
	listFiles = `find /app /data/* -printf '%p %y %m %U:%G %T@ %l\n' -type f -printf '%n\n' -exec cat {} \; | sort`
)

// pod has what survives the restart of a container.
type pod struct {
	t           *testing.T
	uid         int
	shm, volume string
	// build continues snapshotImage.
	build string
	// server is the tool server of the latest container.
	server *os.Process
}

func newPod(t *testing.T, uid int) *pod {
	p := &pod{t: t, uid: uid, shm: t.TempDir(), volume: t.TempDir()}
	require.NoError(t, os.Chmod(p.shm, 0o777))
	require.NoError(t, os.Chmod(p.volume, 0o777))
	return p
}

// start starts a container on overlayfs. Most of this machine's files are mounts in it, so that they need no listing.
func (p *pod) start(flags ...string) caller {
	mounts := `for dir in *; do
			case $dir in dev | etc | proc | sys) continue ;; esac
			if [ -d $dir -a ! -L $dir ]; then mount --bind -o ro /$dir $dir; fi
		done
		mkdir data memory; mount -t tmpfs tmpfs memory; touch ../hosts etc/hosts; mount --bind ../hosts etc/hosts
		mount --bind ` + p.volume + ` data; mount --bind ` + p.shm + ` dev/shm`
	flags = append(flags, "--snapshots=uid", "--snapshot-volume=/data", "--workdir=/app")
	container := image{build: snapshotImage + "\n" + p.build, mounts: mounts, uid: p.uid, memoryMiB: memoryLimit}
	started := startFullRoot(p.t, container, flags...)
	p.server = started.server
	return started.as("")
}

// attempt is an archive with its trailers.
type attempt struct{ archive, result, omitted string }

func (c caller) trySnapshot(query string) attempt {
	c.t.Helper()
	response := c.open("GET "+archiveURL+query, "", nil)
	archive, err := io.ReadAll(response.Body)
	require.NoError(c.t, err)
	return attempt{
		archive: string(archive),
		result:  response.Trailer.Get(snapshotapi.ResultTrailer),
		omitted: response.Trailer.Get(snapshotapi.OmittedTrailer),
	}
}

func (c caller) takeSnapshot() string {
	c.t.Helper()
	taken := c.trySnapshot("")
	require.Equal(c.t, snapshotapi.ResultComplete, taken.result)
	return taken.archive
}

func TestSnapshot_AForkHasTheFiles_AlsoAfterARestart(t *testing.T) {
	const changes = `echo new >edited; rm -r gone; mv tree moved; ln same link; ln -s edited symlink; mkfifo fifo
		mkdir -p cache/module; echo text >cache/module/file; chmod -R a-w cache; echo first >/data/file
		echo temporary >/tmp/file; touch /memory/file /dev/shm/file`
	for name, c := range map[string]struct {
		uid     int
		changes string
	}{
		"with full root": {0, "install -m 4750 -o alice -g staff /dev/null setuid; chown 7:8 edited"},
		"without root":   {1001, "true"},
	} {
		t.Run(name, func(t *testing.T) {
			source := newPod(t, c.uid).start()
			source.mustRequest("PUT /variables", `{"SECRET": "sealed"}`)
			source.sh("set -e;" + changes + ";" + c.changes)
			daemon := source.sh("setsid sleep 600 >/dev/null 2>&1 & echo $!")
			want := source.sh(listFiles)
			archive := source.takeSnapshot()
			assert.NotContains(t, source.sh("grep State /proc/"+daemon+"/status"), "stopped")

			forkPod := newPod(t, c.uid)
			fork := forkPod.start()
			fork.mustRequest("PUT "+archiveURL+"&snapshot=a", archive)
			assert.Equal(t, want, fork.sh(listFiles))
			assert.Equal(t, "temporary", fork.sh("cat /tmp/file; echo -n $SECRET"))
			fork.sh("! test -e /memory/file -o -e /dev/shm/file")

			second := newPod(t, c.uid).start("--await-snapshot")
			second.mustRequest("PUT "+archiveURL+"&snapshot=b", fork.takeSnapshot())
			assert.Equal(t, want, second.sh(listFiles))

			fork.sh("echo later | tee edited /data/file")
			restarted := forkPod.start()
			restarted.mustRequest("GET /healthz", "")
			restarted.mustRequest("PUT /variables", "{}")
			held := make(chan result, 1)
			go func() {
				got, _ := restarted.try("run_command", object{"command": "cat edited /data/file"})
				held <- got
			}()
			status, _ := restarted.request("PUT "+archiveURL+"&snapshot=a&keepVolumes=true", archive[:len(archive)/2])
			assert.Equal(t, http.StatusInternalServerError, status)
			restarted.mustRequest("PUT "+archiveURL+"&snapshot=a&keepVolumes=true", archive)
			assert.Equal(t, "new\nlater\n", waittest.Receive(t, held).Stdout)
		})
	}
}

func TestSnapshot_ADaemonKeepsWriting_TheArchiveHasOneMoment(t *testing.T) {
	source := newPod(t, 0).start()
	// The archive has the large file between the two counters, of which the first is never behind.
	source.sh(`head -c 20000000 /dev/urandom >b; touch a c
		setsid sh -c 'while :; do echo >>a; echo >>c; done' >/dev/null 2>&1 &`)
	source.eventually("test -s c")
	fork := newPod(t, 0).start()
	fork.mustRequest("PUT "+archiveURL+"&snapshot=a", source.takeSnapshot())
	assert.Contains(t, []string{"0", "1"}, fork.sh("echo $(($(wc -c <a) - $(wc -c <c)))"))
	source.eventually("test $(wc -c <a) -gt " + fork.sh("wc -c <a"))
}

func TestSnapshot_KeepsSavedOutput_WhichStillCountsAgainstItsLimit(t *testing.T) {
	flags := []string{"--max-output-bytes=1000", "--max-saved-bytes=200000"}
	for _, uid := range []int{0, 1001} {
		source := newPod(t, uid).start(flags...)
		source.run("seq 10000")
		fork := newPod(t, uid).start(flags...)
		fork.mustRequest("PUT "+archiveURL+"&snapshot=a", source.takeSnapshot())
		assert.Equal(t, "10000", fork.sh("tail -n1 /tmp/sandbox-output/*"))
		for range 4 {
			fork.run("seq 9999")
		}
		assert.Equal(t, "9999", fork.sh("tail -qn1 /tmp/sandbox-output/* | sort -u"))
	}
}

func TestSnapshot_NamesThePathsWhoseChangesItLacks(t *testing.T) {
	source := newPod(t, 0).start()
	source.mustRequest("PUT /variables", `{"SECRET": "sealed"}`)
	source.sh("touch /tmp/file /data/file")
	assert.Empty(t, source.trySnapshot("").omitted)

	source.sh("touch /memory/file /dev/shm/file; echo '127.0.0.1 db' >>/etc/hosts")
	assert.Equal(t, `"/dev/shm", "/etc/hosts", "/memory"`, source.trySnapshot("").omitted)
}
