package toolserver

import (
	"net/http"
	"os/exec"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const forSuspension = "&suspension=5"

// reportOverdue does what the server does when a due suspension has failed.
func (c caller) reportOverdue() {
	c.t.Helper()
	c.mustRequest("PUT "+snapshotapi.SuspensionPath+"?sandbox=uid"+forSuspension, "it is overdue")
}

// resumeIn suspends the sandbox, and returns a new one with its files, and what was omitted.
func (c caller) resumeIn(next caller) (resumed caller, omitted string) {
	c.t.Helper()
	taken := c.trySnapshot(forSuspension)
	require.Equal(c.t, snapshotapi.ResultComplete, taken.result)
	next.mustRequest("PUT "+archiveURL+"&snapshot=a", taken.archive)
	return next, taken.omitted
}

func TestSuspension_WithoutFullRoot_KeepsFilesWhateverTheirMode(t *testing.T) {
	source := newPod(t, 1001).start()
	source.sh("echo text | tee f /data/f; chmod 0 f /data/f same tree")
	resumed, _ := source.resumeIn(newPod(t, 1001).start())
	assert.Equal(t, "0\n0\n0\n0", resumed.sh("stat -c %a f /data/f same tree"))
	assert.Equal(t, "text\ntext\nold", resumed.sh("chmod -R u+rX . /data/f; cat f /data/f same tree/sub/file"))
}

func TestSuspension_ThatIsOverdue_LetsFilesBeRemoved_AndItsRetryLacksThem(t *testing.T) {
	source := newPod(t, 1001).start()
	source.sh("cd /data; mkdir c; touch a b c/file wanted; chmod 0 c")
	source.trySnapshot(forSuspension)
	source.reportOverdue()

	source.call("remove_file", object{"path": "/data/a"})
	source.mustRequest("POST /filesystem.Filesystem/Remove", `{"path": "/data/b"}`)
	source.mustRequest("POST /filesystem.Filesystem/Delete", `{"path": "/data/c", "recursive": true}`)
	_, err := source.try("run_command", object{"command": "true"})
	assert.ErrorContains(t, err, "it is overdue")

	resumed, _ := source.resumeIn(newPod(t, 1001).start())
	assert.Equal(t, "wanted", resumed.sh("ls /data"))
}

func TestSuspension_RootsFilesCanBeNeitherReadNorRemoved_SavesTheRest_AndNamesThem(t *testing.T) {
	start := func() caller {
		p := newPod(t, 1001)
		p.build = "mkdir -m 1733 /aa; mkdir /app/roots; cd /app/roots; touch public; umask 77; touch $(seq 1000)"
		return p.start()
	}
	source := start()
	source.sh("touch /aa/dropped; mv roots moved; echo new >edited")
	assert.Contains(t, source.trySnapshot("").result, `"/app/moved/1": the sandbox's user may not read it`)

	resumed, omitted := source.resumeIn(start())
	assert.Equal(t, "new\npublic", resumed.sh("cat edited; ls moved"))
	assert.Regexp(t, `^"/aa", "/app/moved/1", .* and 9\d\d more$`, omitted)
}

func TestSuspension_ThatIsOverdue_AProcessDoesNotStayStopped_IsKilled(t *testing.T) {
	p := newPod(t, 1001)
	source := p.start()
	pid := source.sh("setsid sleep 600 >/dev/null 2>&1 & echo $!")
	isGone := func() bool {
		status, _ := source.request("POST /filesystem.Filesystem/Stat", `{"path": "/proc/`+pid+`"}`)
		return status == http.StatusNotFound
	}
	source.reportOverdue()
	require.False(t, isGone())

	inContainer := "--target=" + strconv.Itoa(p.server.Pid)
	require.NoError(t, exec.Command("nsenter", inContainer, "--pid", "sh", "-c", "kill -CONT "+pid).Run())
	source.reportOverdue()
	source.eventuallyTrue(isGone)
	assert.Equal(t, snapshotapi.ResultComplete, source.trySnapshot(forSuspension).result)
}
