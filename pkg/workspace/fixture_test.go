package workspace

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
)

const (
	testContent = "team/agents"
	testProject = "projects/p"
	testWork    = "sessions/s"
)

var testLimits = task.Limits{Files: 1000, Bytes: 1 << 30, Changes: 500}

// fixture is a volume with a project and a work directory, and a folder outside it that nothing may reach.
type fixture struct {
	*testing.T
	volume, content, project, work, outside string
	promotions                              int64
	peer                                    Peer
}

// newFixture puts the volume in memory if it can: the flush of a disk would wait for all that other programs have written.
func newFixture(t *testing.T) *fixture {
	root, err := os.MkdirTemp("/dev/shm", "files-test-") //nolint:usetesting // t.TempDir cannot choose the file system
	if err != nil {
		root = t.TempDir()
	}
	t.Cleanup(func() {
		if os.RemoveAll(root) != nil {
			assert.NoError(t, cmp.Or(exec.Command("chmod", "-R", "u+rwx", root).Run(), os.RemoveAll(root)))
		}
	})
	return fixtureIn(t, root)
}

func fixtureIn(t *testing.T, root string) *fixture {
	content := root + "/volume/" + testContent
	f := &fixture{T: t, volume: root + "/volume", content: content, project: content + "/" + testProject, work: content + "/" + testWork,
		outside: root + "/outside"}
	require.NoError(t, cmp.Or(os.Chmod(root, 0o755), os.MkdirAll(f.project, 0o755), os.Mkdir(f.outside, 0o755)))
	return f
}

// copied fills the project by a script, and prepares the work directory as its copy.
func (f *fixture) copied(script string) *fixture {
	f.Helper()
	f.sh(f.project, script)
	require.Zero(f, f.run(copyTask()).Answer)
	return f
}

// sh runs a script, in which `put d/a=text` writes a file and creates its directory.
func (f *fixture) sh(folder, script string) string {
	f.Helper()
	if script == "" {
		return ""
	}
	const put = `put() { for a; do p=${a%%=*}; case $p in */*) mkdir -p "${p%/*}"; esac; printf %s "${a#*=}" > "$p"; done; }; `
	cmd := exec.Command("sh", "-ec", put+script)
	cmd.Dir, cmd.Env = folder, append(os.Environ(), "OUT="+f.outside)
	out, err := cmd.CombinedOutput()
	require.NoError(f, err, "%s: %s", script, out)
	return string(out)
}

func copyTask() task.Prepare {
	return task.Prepare{Content: testContent, Path: testWork, CopyFrom: testProject, Limits: testLimits}
}

// next completes a task to be the project's next promotion. Its ID is its number.
func (f *fixture) next(t task.Promote) task.Promote {
	f.promotions++
	t.Content, t.Number, t.Limits = testContent, f.promotions, cmp.Or(t.Limits, testLimits)
	t.Project, t.ID = cmp.Or(t.Project, testProject), cmp.Or(t.ID, strconv.FormatInt(f.promotions, 10))
	if t.Undo == "" && t.Proposal == "" && !t.Push && !t.Pull {
		t.Directory = cmp.Or(t.Directory, testWork)
	}
	return t
}

func (f *fixture) encode(t any) (command string, data []byte) {
	data, err := json.Marshal(t)
	require.NoError(f, err)
	return strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", t), "task.")), data
}

func (f *fixture) run(t any) result { return f.runWith(f.Context(), t) }

func (f *fixture) runWith(ctx context.Context, t any) (r result) {
	command, data := f.encode(t)
	r.Answer, r.Details = Run(ctx, command, f.volume, data, f.peer)
	require.LessOrEqual(f, encodedSize(r.Answer), task.MaxAnswer)
	require.Less(f, encodedSize(r.Details), task.MaxDetails)
	return r
}

// promote runs the next promotion, which must succeed, and returns its list of changes.
func (f *fixture) promote(t task.Promote) string {
	f.Helper()
	r := f.run(f.next(t))
	require.Empty(f, r.Answer.Reason, r.Answer.Message)
	return listed(r)
}

func (f *fixture) home(id string) string { return filepath.Join(f.content, task.Promotions, id) }

func (f *fixture) committed(id string) bool { return exists(f.home(id) + "/" + planFile) }

func exists(p string) bool {
	_, err := os.Lstat(p)
	return err == nil
}

func listed(r result) string {
	var changes []string
	for _, c := range r.Details.Changes {
		changes = append(changes, c.Action+" "+c.Path)
	}
	return strings.Join(changes, ", ")
}

func assertRefused(t *testing.T, r result, reason, message string) {
	t.Helper()
	assert.Equal(t, reason, r.Answer.Reason)
	assert.Regexp(t, message, r.Answer.Message)
	assert.False(t, r.Answer.Again)
}

// item is what a path holds: "=text" for a file, "->target" for a link, "/" for a directory. Its mode is zero if it is the usual one.
type item struct {
	content string
	mode    uint32
}

type snapshot map[string]item

// walk reads a tree with none of the package's own code.
func (f *fixture) walk(root string, visit func(string, item)) {
	require.NoError(f, filepath.Walk(root, func(p string, info fs.FileInfo, err error) error {
		if info == nil || p == root {
			return faults.Ignore(err, fs.ErrNotExist, fs.ErrPermission)
		}
		it, usual := item{"?", info.Sys().(*syscall.Stat_t).Mode & 0o7777}, uint32(0o644)
		switch {
		case info.IsDir():
			it.content, usual = "/", 0o755
		case info.Mode().IsRegular():
			var data []byte
			data, err = os.ReadFile(p)
			it.content = "=" + string(data)
		case info.Mode()&fs.ModeSymlink != 0:
			it.content, err = os.Readlink(p)
			it.content, usual = "->"+it.content, it.mode
		}
		if it.mode == usual {
			it.mode = 0
		}
		visit(p[len(root)+1:], it)
		return faults.Ignore(err, fs.ErrPermission)
	}))
}

func (f *fixture) snapshot(root string) snapshot {
	s := snapshot{}
	f.walk(root, func(p string, it item) { s[p] = it })
	return s
}

// tree describes a folder in one line, such as "a=text d/ d/run=text(755) link->a".
func (f *fixture) tree(root string) string {
	var items []string
	f.walk(root, func(p string, it item) {
		items = append(items, strings.TrimSuffix(fmt.Sprintf("%s%s(%o)", p, it.content, it.mode), "(0)"))
	})
	return strings.Join(items, " ")
}
