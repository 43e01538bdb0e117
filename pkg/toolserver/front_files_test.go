package toolserver

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
)

// fileCall calls a procedure of the filesystem service, or a plain route such as "GET /files?path=a".
func (s *sandbox) fileCall(route, body string) (status int, answer string) {
	s.t.Helper()
	method, path, plain := strings.Cut(route, " ")
	if !plain {
		method = http.MethodPost
		path = "/filesystem.Filesystem/" + route
	}
	response := s.request(method, path, http.Header{"Content-Type": {"application/json"}}, strings.NewReader(body))
	data, err := io.ReadAll(response.Body)
	require.NoError(s.t, err)
	assert.Empty(s.t, response.Header.Get("Errno"))
	return response.StatusCode, string(data)
}

func (s *sandbox) mustFileCall(route, body string) string {
	s.t.Helper()
	status, answer := s.fileCall(route, body)
	require.Less(s.t, status, 300, answer)
	return answer
}

func TestList_IsListFiles_WithoutTheClassesLimit(t *testing.T) {
	s := newSandbox(t, limited)
	s.sh(`mkdir -p a/b many; touch a/b/c "$(printf '\377')"; ln -s a link; cd many; seq 1000 | xargs touch`)
	for _, in := range []mcptools.ListInput{{}, {Path: "a", Depth: 8}, {Path: "link"}, {Path: "a/b/c"}, {Path: "many"}} {
		got := s.mustFileCall("List", fmt.Sprintf(`{"path":%q,"depth":%d}`, in.Path, in.Depth))
		in.MaxOutputBytes = mcptools.MaxContent
		assert.JSONEq(t, textOf(s.call("list_files", in)), got)
		assert.Contains(t, got, `"truncated":false`)
	}
}

func TestListDir_GoesToItsDepth_AndRefusesTooMany(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir -p a/b/c; touch z; ln -s a link; ln -s none dangling")
	var list struct {
		Entries []struct{ Path, Type, SymlinkTarget string }
	}
	require.NoError(t, json.Unmarshal([]byte(s.mustFileCall("ListDir", `{"depth":2}`)), &list))
	assert.Equal(t, "[{/a FILE_TYPE_DIRECTORY } {/a/b FILE_TYPE_DIRECTORY } {/dangling FILE_TYPE_SYMLINK /dangling} "+
		"{/link FILE_TYPE_DIRECTORY /a} {/z FILE_TYPE_FILE }]",
		strings.ReplaceAll(fmt.Sprint(list.Entries), s.files.Workdir, ""))

	owners := strings.Fields(s.sh("ls -l z"))[2:4]
	stat := s.mustFileCall("Stat", `{"path":"z"}`)
	assert.Contains(t, stat, fmt.Sprintf(`"owner":%q,"group":%q`, owners[0], owners[1]))

	for i := range filesystem.MaxListed {
		require.NoError(t, os.Link(s.files.Resolve("z"), s.files.Resolve(fmt.Sprint("a/b/c/", i))))
	}
	s.mustFileCall("ListDir", `{"path":"a/b/c"}`)
	_, answer := s.fileCall("ListDir", `{"path":"a/b","depth":2}`)
	assert.Contains(t, answer, "has more than 10000 entries")
}

func TestStat_OfALink_HasTheModeOfItsTarget_OnlyForE2B(t *testing.T) {
	s := newSandbox(t)
	s.sh("touch file; chmod 600 file; ln -s file link")
	assert.Contains(t, s.mustFileCall("Stat", `{"path":"link"}`), fmt.Sprintf(`"mode":%d,`, 0o777))
	header := http.Header{"Content-Type": {"application/json"}, "E2b-Sandbox-Id": {"id"}}
	response := s.request(http.MethodPost, "/filesystem.Filesystem/Stat", header, strings.NewReader(`{"path":"link"}`))
	answer, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	assert.Contains(t, string(answer), fmt.Sprintf(`"mode":%d,`, 0o600))
}

func TestPolledWatcher_HasEntries_OnlyIfItAsksForThem(t *testing.T) {
	s := newSandbox(t)
	for _, include := range []bool{false, true} {
		watcher := s.mustFileCall("CreateWatcher", fmt.Sprintf(`{"includeEntry":%t}`, include))
		name := fmt.Sprint(include)
		s.sh("mkdir " + name)
		var events string
		require.Eventually(t, func() bool {
			events = s.mustFileCall("GetWatcherEvents", watcher)
			return events != "{}"
		}, patience, tick)
		assert.Contains(t, events, `"name":"`+name+`","type":"EVENT_TYPE_CREATE"`)
		assert.Equal(t, include, strings.Contains(events, `"entry":{"name":"`+name+`","type":"FILE_TYPE_DIRECTORY"`))
		s.mustFileCall("RemoveWatcher", watcher)
	}
}

func TestDelete_IsRemoveFile_AndRemoveTakesAnything(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir -p empty full/a other/a kept/a; touch file; ln -s kept link")
	for _, body := range []string{
		`{"path":"empty"}`, `{"path":"file"}`, `{"path":"full","recursive":true}`, `{"path":"link/","recursive":true}`,
	} {
		assert.Equal(t, "{}", s.mustFileCall("Delete", body))
	}
	for _, path := range []string{"none", "kept", "."} {
		var got rpcError
		_, answer := s.fileCall("Delete", fmt.Sprintf(`{"path":%q}`, path))
		require.NoError(t, json.Unmarshal([]byte(answer), &got))
		assert.Equal(t, s.refusal("remove_file", mcptools.RemoveInput{Path: path}), got.Message)
	}
	s.mustFileCall("Remove", `{"path":"other"}`)
	s.mustFileCall("Remove", `{"path":"none"}`)
	assert.Equal(t, ".\n./kept\n./kept/a\n", s.sh("find ."))
}

func TestFileErrors_HaveTheErrno_BesideTheirCode(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir -p full/a; touch file; ln -s loop loop; mkfifo pipe")
	for _, tt := range []struct{ route, body, want string }{
		{"GET /files?path=none", "", "404 404 ENOENT"},
		{"GET /files?path=file/a", "", "404 404 ENOTDIR"},
		{"GET /files?path=full", "", "400 400 EISDIR"},
		{"GET /files?path=loop", "", "400 400 ELOOP"},
		{"GET /files?path=" + strings.Repeat("a", 300), "", "400 400 ENAMETOOLONG"},
		{"GET /files?path=/proc/sys/vm/drop_caches", "", "403 403 EACCES"}, // not even root may read it
		{"GET /files?path=pipe", "", "400 400 <nil>"},
		{"POST /files?path=full", "", "400 400 EISDIR"},
		{"POST /files?path=file/a", "", "404 404 ENOTDIR"},
		{"POST /files?path=a&mtime=1.5", "", "400 400 <nil>"},
		{"GET /archive?path=file", "", "400 400 ENOTDIR"},
		{"GET /archive?path=none", "", "404 404 ENOENT"},
		{"POST /archive?path=file", "", "404 404 ENOTDIR"},
		{"Stat", `{"path":"none"}`, "404 not_found ENOENT"},
		{"Stat", `{"path":"file/a"}`, "404 not_found ENOTDIR"},
		{"MakeDir", `{"path":"full"}`, "409 already_exists EEXIST"},
		{"MakeDir", `{"path":"file"}`, "400 invalid_argument ENOTDIR"},
		{"Move", `{"source":"none","destination":"a"}`, "404 not_found ENOENT"},
		{"ListDir", `{"path":"file"}`, "400 invalid_argument ENOTDIR"},
		{"CreateWatcher", `{"path":"file"}`, "400 invalid_argument ENOTDIR"},
		{"List", `{"path":"none"}`, "404 not_found ENOENT"},
		{"List", `{"depth":9}`, "400 invalid_argument <nil>"},
		{"Delete", `{"path":"none","recursive":true}`, "404 not_found ENOENT"},
		{"Delete", `{"path":"full"}`, "409 already_exists ENOTEMPTY"},
		{"Delete", `{"path":"/"}`, "400 invalid_argument <nil>"},
	} {
		if strings.Contains(tt.route, "/proc/") && !exists("/proc/sys/vm/drop_caches") {
			continue
		}
		status, answer := s.fileCall(tt.route, tt.body)
		var got object
		require.NoError(t, json.Unmarshal([]byte(answer), &got), answer)
		assert.Equal(t, tt.want, fmt.Sprintf("%d %v %v", status, got["code"], got["errno"]), tt)
		assert.NotEmpty(t, got["message"], tt)
	}
}

func (s *sandbox) modTime(path string) time.Time {
	info, err := os.Stat(s.files.Resolve(path))
	require.NoError(s.t, err)
	return info.ModTime()
}

func TestUpload_ThatIsRefused_IsAnsweredAtOnce_AndNotReset(t *testing.T) {
	const size = 32 << 20 // more than the kernel buffers
	conn := newSandbox(t).sendPart("/files?path=.", size, nil)
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	assert.Contains(t, string(body), "EISDIR")
	_, err = conn.Write(make([]byte, size))
	assert.NoError(t, err)
}

func TestUpload_SetsTheGivenTime(t *testing.T) {
	s := newSandbox(t)
	s.sh("touch old linked; ln linked other")
	for path, seconds := range map[string]int64{"new": 1_500_000_000, "old": 0, "linked": 1_000_000_000} {
		s.mustFileCall(fmt.Sprintf("POST /files?path=%s&mtime=%d", path, seconds), "content")
		assert.Equal(t, seconds, s.modTime(path).Unix(), path)
		s.mustFileCall("POST /files?path="+path, "content")
		assert.WithinDuration(t, time.Now(), s.modTime(path), time.Hour, path)
	}
}

func TestArchive_KeepsTheTimesOfFilesAndFolders(t *testing.T) {
	s := newSandbox(t)
	times := map[string]int64{"a": 1e9, "a/b": 1e9 + 1, "a/b/file": 1e9 + 2, "a/late": 1e9 + 3, "untimed": 0, "z": 0}
	var archive bytes.Buffer
	writer := tar.NewWriter(&archive)
	for _, name := range []string{"a/", "a/b/", "untimed/", "z", "a/b/file", "a/late"} {
		modTime := time.Unix(times[strings.TrimSuffix(name, "/")], 0)
		require.NoError(t, writer.WriteHeader(&tar.Header{Name: name, Mode: 0o700, ModTime: modTime}))
	}
	require.NoError(t, writer.Close())
	s.mustFileCall("POST /archive?path=first", archive.String())
	s.mustFileCall("POST /archive?path=second", s.mustFileCall("GET /archive?path=first", ""))
	for name, seconds := range times {
		if seconds == 0 {
			assert.WithinDuration(t, time.Now(), s.modTime("second/"+name), time.Hour, name)
		} else {
			assert.Equal(t, seconds, s.modTime("second/"+name).Unix(), name)
		}
	}
}

func TestSlowTransfers_HoldUpNoOtherCall_AndShowNoHalfFile(t *testing.T) {
	const transfers = 40 // ten times as many as there are turns
	s := newSandbox(t)
	s.sh("echo old > file; mkdir folder; truncate -s 1G folder/large")
	for range transfers {
		s.sendPart("/files?path=file", 100, []byte("half"))
		s.sendPart("/archive?path=folder", 10_000, []byte("half"))
		s.request(http.MethodGet, "/files?path=folder/large", nil, nil)
		s.request(http.MethodGet, "/archive?path=folder", nil, nil)
	}
	require.Eventually(t, func() bool {
		staged, _ := filepath.Glob(s.files.Resolve(".sandbox-tools-*"))
		return len(staged) == transfers
	}, patience, tick)
	assert.Equal(t, "old\n", s.mustFileCall("GET /files?path=file", ""))
	s.mustFileCall("POST /files?path=file", "written")
	succeed[mcptools.EditResult](s, "edit_file", mcptools.EditInput{Path: "file", OldText: "written", NewText: "edited"})
	assert.Equal(t, "edited", s.mustFileCall("GET /files?path=file", ""))
}
