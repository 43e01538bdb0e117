package toolserver

import (
	"encoding/base64"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReadFile(t *testing.T) {
	large, quotes := strings.Repeat("x", maxContent), strings.Repeat(`"`, maxContent)
	for name, tt := range map[string]struct {
		file string
		in   readInput
		want readResult
	}{
		"text: as it is":             {"a€", readInput{}, readResult{"a€", "utf8", 4, true}},
		"the middle: more follows":   {"abcd", readInput{Offset: 1, Length: 2}, readResult{"bc", "utf8", 4, false}},
		"exactly to the end: eof":    {"abcd", readInput{Offset: 2, Length: 2}, readResult{"cd", "utf8", 4, true}},
		"past the end: empty":        {"abcd", readInput{Offset: 9}, readResult{"", "utf8", 4, true}},
		"large: the first MiB":       {large + "y", readInput{}, readResult{large, "utf8", maxContent + 1, false}},
		"a zero byte: base64":        {"\x00", readInput{}, readResult{"AA==", "base64", 1, true}},
		"cut in a character: base64": {"€", readInput{Length: 1}, readResult{"4g==", "base64", 3, false}},
		"too large in JSON: base64":  {quotes, readInput{}, readResult{base64.StdEncoding.EncodeToString([]byte(quotes)), "base64", maxContent, true}},
	} {
		t.Run(name, func(t *testing.T) {
			tt.in.Path = filepath.Join(t.TempDir(), "outside")
			require.NoError(t, os.WriteFile(tt.in.Path, []byte(tt.file), 0o600))
			assert.Equal(t, tt.want, succeed[readResult](newSandbox(t), "read_file", tt.in))
		})
	}
}

func TestWriteFile(t *testing.T) {
	for name, tt := range map[string]struct {
		in            writeInput
		file, content string
		mode          os.FileMode
	}{
		"new: with its folders":       {writeInput{Path: "a/b/c", Content: "€"}, "a/b/c", "€", 0o644},
		"base64: decoded":             {writeInput{Path: "a", Content: "/wA=", Encoding: "base64", Mode: "777"}, "a", "\xff\x00", 0o777},
		"replaced: keeps its mode":    {writeInput{Path: "old"}, "old", "", 0o700},
		"replaced: by rename":         {writeInput{Path: "old", Content: "new"}, "hardlink", "old", 0o700},
		"a link: its target":          {writeInput{Path: "link", Content: "n"}, "old", "n", 0o700},
		"appended: in place":          {writeInput{Path: "old", Content: "er", Append: true}, "hardlink", "older", 0o700},
		"appended with a mode: set":   {writeInput{Path: "old", Append: true, Mode: "0666"}, "old", "old", 0o666},
		"appended to nothing: a file": {writeInput{Path: "a/b", Content: "n", Append: true, Mode: "0600"}, "a/b", "n", 0o600},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSandbox(t)
			s.sh("printf old > old; chmod 700 old; ln old hardlink; ln -s old link")
			assert.EqualValues(t, len(tt.content), succeed[writeResult](s, "write_file", tt.in).Size)
			content, err := os.ReadFile(filepath.Join(s.workdir, tt.file))
			require.NoError(t, err)
			assert.Equal(t, tt.content, string(content))
			assert.Contains(t, s.sh("ls -l "+tt.file), tt.mode.String())
		})
	}
}

func TestReplace_Fails_OnlyTheOldFileIsLeft(t *testing.T) {
	s := newSandbox(t)
	s.sh("echo old > a")
	require.ErrorIs(t, replace(filepath.Join(s.workdir, "a"), iotest.ErrReader(io.ErrNoProgress), 0o644), io.ErrNoProgress)
	assert.Equal(t, "a\nold\n", s.sh("ls -A; cat a"))
}

func TestListFiles(t *testing.T) {
	s := newSandbox(t)
	assert.JSONEq(t, `{"entries":[],"truncated":false}`, textOf(s.call("list_files", nil)))
	s.sh("mkdir -p a/b; printf 123 > a/b/c; chmod 640 a/b/c; TZ=UTC touch -t 202001020304 a/b/c; ln -s a link; mkfifo pipe")
	for in, want := range map[listInput][]string{
		{}:                       {"a directory", "link symlink", "pipe other"},
		{Depth: 2}:               {"a directory", "a/b directory", "link symlink", "pipe other"},
		{Path: "link", Depth: 8}: {"link/b directory", "link/b/c file"},
		{Path: s.workdir + "/a"}: {s.workdir + "/a/b directory"},
		{Path: "pipe"}:           {"pipe other"},
	} {
		var got []string
		for _, e := range succeed[listResult](s, "list_files", in).Entries {
			got = append(got, e.Path+" "+e.Type)
		}
		assert.Equal(t, want, got)
	}
	assert.JSONEq(t, `{"entries":[{"path":"a/b/c","type":"file","size":3,"mode":"0640","modified":"2020-01-02T03:04:00Z"}],"truncated":false}`,
		textOf(s.call("list_files", listInput{Path: "a/b/c"})))
}

func TestListFiles_TooMuch_TruncatedAtTheDeepestLevel(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir a; touch z")
	for i := range maxEntries {
		require.NoError(t, os.Link(filepath.Join(s.workdir, "z"), filepath.Join(s.workdir, "a", strconv.Itoa(i))))
	}
	assert.False(t, succeed[listResult](s, "list_files", listInput{Path: "a"}).Truncated)
	list := succeed[listResult](s, "list_files", listInput{Depth: 2})
	assert.True(t, list.Truncated)
	require.Len(t, list.Entries, maxEntries)
	assert.Equal(t, "z", list.Entries[maxEntries-1].Path)

	long := strings.Repeat("a", 250)
	s.sh("mv a " + long)
	assert.True(t, succeed[listResult](s, "list_files", listInput{Path: long}).Truncated, "long paths fill a result sooner")
}

func TestRemoveFile(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir -p empty full/a kept/a; touch file; ln -s kept link; mkfifo pipe full/pipe")
	for _, in := range []removeInput{{"empty", false}, {"file", false}, {"pipe", true}, {"full", true}, {"link/", true}} {
		succeed[struct{}](s, "remove_file", in)
	}
	assert.Equal(t, ".\n./kept\n./kept/a\n", s.sh("find ."))
}

func TestFileTools_Refused_SayWhatToDo(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir -p full/a; mkfifo pipe")
	for _, tt := range []struct {
		tool string
		in   any
		want string
	}{
		{"read_file", nil, `missing properties: ["path"]`},
		{"read_file", readInput{Path: "none"}, "no such file or directory: list_files"},
		{"read_file", readInput{Path: "full"}, "is a folder"},
		{"read_file", readInput{Path: "pipe"}, "use run_command"},
		{"read_file", readInput{Path: "/dev/zero"}, "use run_command"},
		{"read_file", readInput{Offset: -1}, "must not be negative"},
		{"read_file", readInput{Length: -1}, "between 0 and 1048576"},
		{"read_file", readInput{Length: maxContent + 1}, "in pieces"},
		{"write_file", writeInput{Path: "full"}, "is a folder"},
		{"write_file", writeInput{Path: "pipe"}, "use run_command"},
		{"write_file", writeInput{Path: "pipe", Append: true}, "use run_command"},
		{"write_file", writeInput{Path: "pipe/a"}, "not a directory: list_files"},
		{"write_file", writeInput{Path: "a", Encoding: "hex"}, "give utf8 or base64"},
		{"write_file", writeInput{Path: "a", Encoding: "base64", Content: "!"}, "give standard base64"},
		{"write_file", writeInput{Path: "a", Mode: "4755"}, "from 0000 to 0777"},
		{"list_files", listInput{Path: "none"}, "no such file"},
		{"list_files", listInput{Depth: 9}, "between 1 and 8"},
		{"remove_file", removeInput{Path: "none", Recursive: true}, "no such file"},
		{"remove_file", removeInput{Path: "full"}, "set recursive"},
		{"remove_file", removeInput{Recursive: true}, "would remove the working folder"},
		{"remove_file", removeInput{Path: ".."}, "would remove the working folder"},
		{"remove_file", removeInput{Path: "/"}, "would remove the working folder"},
	} {
		assert.Contains(t, s.refusal(tt.tool, tt.in), tt.want, "%s %+v", tt.tool, tt.in)
	}
	assert.Equal(t, "full\npipe\n", s.sh("ls -A"))
}
