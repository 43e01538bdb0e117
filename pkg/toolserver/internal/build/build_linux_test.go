package build

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/template"
)

// sandbox has one user, and a temporary working folder. The tests of test/clients cover several users.
type sandbox struct {
	*Builder
	t      *testing.T
	folder string
}

func newSandbox(t *testing.T) sandbox {
	folder := t.TempDir()
	runner := &process.Runner{
		Files: &filesystem.Files{Workdir: folder, Home: folder}, Shell: process.DefaultShell,
		Env:         process.Environment{"PATH=" + os.Getenv("PATH"), "USER=me", "OF_IMAGE=image"},
		Variables:   func() (process.Environment, error) { return nil, nil },
		KernelKills: func() int { return 0 },
	}
	s := sandbox{New(t.Context(), &template.Current{Base: runner}), t, folder}
	var archive bytes.Buffer
	entries := tar.NewWriter(&archive)
	for _, header := range []*tar.Header{
		{Name: "a.txt"}, {Name: "b.txt"}, {Name: "dir/", Typeflag: tar.TypeDir, Mode: 0o755}, {Name: "dir/run", Mode: 0o755},
		{Name: "./implied/deep/c"}, {Name: "../up"}, {Name: "dir/link", Typeflag: tar.TypeSymlink, Linkname: "run"},
	} {
		header.Mode = cmp.Or(header.Mode, 0o644)
		require.NoError(t, entries.WriteHeader(header))
	}
	require.NoError(t, entries.Close())
	s.ReceiveFiles(httptest.NewRecorder(), httptest.NewRequest(http.MethodPut, "/?files=hash", &archive))
	return s
}

func (s sandbox) report(query string) (state snapshotapi.BuildState) {
	response := httptest.NewRecorder()
	s.Report(response, httptest.NewRequest(http.MethodGet, "/"+query, nil))
	require.NoError(s.t, json.Unmarshal(response.Body.Bytes(), &state))
	return state
}

func (s sandbox) start(steps ...snapshotapi.Step) {
	body, _ := json.Marshal(snapshotapi.Recipe{Steps: steps})
	s.Start(httptest.NewRecorder(), httptest.NewRequest(http.MethodPut, "/", bytes.NewReader(body)))
}

func (s sandbox) build(steps ...snapshotapi.Step) snapshotapi.BuildState {
	s.start(steps...)
	<-s.ended
	return s.report("")
}

// files lists all but the folders, with their modes.
func (s sandbox) files() (found []string) {
	require.NoError(s.t, fs.WalkDir(os.DirFS(s.folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			info, _ := entry.Info()
			found = append(found, fmt.Sprintf("%s %o", name, info.Mode().Perm()))
		}
		return err
	}))
	return found
}

func step(instruction string, args ...string) snapshotapi.Step {
	return snapshotapi.Step{Instruction: instruction, Args: args, Files: "hash"}
}

func shellStep(line string) snapshotapi.Step { return step("RUN", "sh", "-c", line) }

func TestCopy_FollowsDockersRules(t *testing.T) {
	for args, want := range map[string]string{
		"a.txt renamed":    "renamed 644",
		"a.txt new/":       "new/a.txt 644",
		"/a.txt existing":  "existing/a.txt 644",
		"a.txt b.txt both": "both/a.txt 644, both/b.txt 644",
		"*.txt .":          "a.txt 644, b.txt 644",
		"*.none .":         "",
		"dir to":           "to/link 777, to/run 755",
		"d*/ existing/":    "existing/link 777, existing/run 755",
		"implied to":       "to/deep/c 644",
		"../../up .":       "up 644",
	} {
		s := newSandbox(t)
		require.NoError(t, os.Mkdir(filepath.Join(s.folder, "existing"), 0o755))
		assert.Empty(t, s.build(step("COPY", strings.Fields(args)...)).Failure, args)
		assert.Equal(t, want, strings.Join(s.files(), ", "), args)
	}
}

func TestBuild_AFailureNamesItsStep_AndNothingFollowsIt(t *testing.T) {
	badMode := step("COPY", "a.txt", ".")
	badMode.Mode = "u+x"
	for want, failing := range map[string]snapshotapi.Step{
		"it exited with 3":           shellStep("exit 3"),
		`there is no "missing"`:      step("COPY", "missing", "."),
		"is a symbolic link":         step("COPY", "dir/link", "."),
		"name its target instead":    step("COPY", "dir/link/*", "."),
		"give an octal number":       badMode,
		"use a class with full root": step("USER", "root"),
		"is required":                step("WORKDIR", "${UNSET:?is required}"),
		"does not know such a step":  step("ENV", "A"),
	} {
		s := newSandbox(t)
		state := s.build(shellStep("true"), failing, shellStep("touch later"))
		assert.Regexp(t, `^step 2 \(`+failing.Instruction+` .*`+want, state.Failure)
		assert.EqualValues(t, 2, state.FailedStep)
		assert.Empty(t, s.files())
		assert.Empty(t, s.template.Encoded())
	}
}

func TestBuild_KilledByAShutdown_HasNoResult(t *testing.T) {
	s := newSandbox(t)
	serving, shutDown := context.WithCancel(t.Context())
	s.Builder = New(serving, s.template)
	s.start(shellStep("sleep 600"))

	shutDown()

	<-s.ended
	state := s.report("")
	assert.True(t, state.Started)
	assert.False(t, state.Ended)
	assert.Empty(t, state.Failure)
}

func TestBuild_EnvLasts_AndArgDoesNot(t *testing.T) {
	s := newSandbox(t)

	state := s.build(
		step("ARG", "ARG", "'a $b'"), step("ENV", "ENV", `"$ARG $OF_IMAGE"`, "SAME_STEP", "${ENV:-unset}"),
		step("WORKDIR", "$OF_IMAGE"), step("WORKDIR", "deeper"), shellStep(`echo "$ARG/$ENV/$PWD"`))

	workdir := filepath.Join(s.folder, "image/deeper")
	assert.Equal(t, "a $b/a $b image/"+workdir, state.Log.Lines[5])
	assert.Equal(t, template.Settings{
		Workdir: workdir, Env: process.Environment{"ENV=a $b image", "SAME_STEP=unset"}, Built: true,
	}, s.template.Get())
}

func TestBuild_RunsOnce_AndKillsWhatAStepLeaves(t *testing.T) {
	s := newSandbox(t)
	stillRuns := `case $(cut -d' ' -f3 /proc/$(cat pid)/stat 2>/dev/null) in ""|Z) ;; *) exit 1;; esac`
	require.Empty(t, s.build(shellStep("sleep 600 & echo $! >pid"), shellStep(stillRuns)).Failure)
	s.build(shellStep("touch second"))
	assert.NoFileExists(t, filepath.Join(s.folder, "second"))
}

func TestLog_IsBounded_AndKeepsItsOffsets(t *testing.T) {
	s := newSandbox(t)

	state := s.build(
		shellStep(`printf '1%%\r2%%\rdone\r\n'; head -c 5000 /dev/zero | tr '\0' x`), shellStep("seq 50000; exit 1"))

	var lines []string
	for page := s.report("?offset=0").Log; len(page.Lines) > 0; page = s.report(fmt.Sprint("?offset=", len(lines))).Log {
		lines = append(lines, page.Lines...)
	}
	assert.Equal(t, []string{"done", strings.Repeat("x", maxLine)}, lines[1:3])
	assert.Len(t, lines, maxLines+1+omittedKept)
	assert.Equal(t, "50000", lines[len(lines)-1])
	assert.Equal(t, lines[state.Log.Offset:], state.Log.Lines)
	assert.Less(t, len(strings.Join(state.Log.Lines, "")), 16<<10)
}
