package toolserver

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/listing"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
)

func TestReadFile(t *testing.T) {
	large, quotes := strings.Repeat("x", mcptools.MaxContent), strings.Repeat(`"`, mcptools.MaxContent)
	for name, tt := range map[string]struct {
		file string
		in   mcptools.ReadInput
		want mcptools.ReadResult
	}{
		"text: as it is":                {"a€", mcptools.ReadInput{}, mcptools.ReadResult{Content: "a€", Encoding: "utf8", Size: 4, EOF: true}},
		"the middle: more follows":      {"abcd", mcptools.ReadInput{Offset: 1, Length: 2}, mcptools.ReadResult{Content: "bc", Encoding: "utf8", Size: 4, NextOffset: 3}},
		"exactly to the end: eof":       {"abcd", mcptools.ReadInput{Offset: 2, Length: 2}, mcptools.ReadResult{Content: "cd", Encoding: "utf8", Size: 4, EOF: true}},
		"past the end: empty":           {"abcd", mcptools.ReadInput{Offset: 9}, mcptools.ReadResult{Encoding: "utf8", Size: 4, EOF: true}},
		"large: the first MiB":          {large + "y", mcptools.ReadInput{}, mcptools.ReadResult{Content: large, Encoding: "utf8", Size: mcptools.MaxContent + 1, NextOffset: mcptools.MaxContent}},
		"a zero byte: base64":           {"\x00", mcptools.ReadInput{}, mcptools.ReadResult{Content: "AA==", Encoding: "base64", Size: 1, EOF: true}},
		"cut in a character: before it": {"a€b", mcptools.ReadInput{Length: 2}, mcptools.ReadResult{Content: "a", Encoding: "utf8", Size: 5, NextOffset: 1}},
		"less than a character: base64": {"€", mcptools.ReadInput{Length: 1}, mcptools.ReadResult{Content: "4g==", Encoding: "base64", Size: 3, NextOffset: 1}},
		"ends in a character: base64":   {"a\xe2", mcptools.ReadInput{}, mcptools.ReadResult{Content: "YeI=", Encoding: "base64", Size: 2, EOF: true}},
		"too large in JSON: base64":     {quotes, mcptools.ReadInput{}, mcptools.ReadResult{Content: base64.StdEncoding.EncodeToString([]byte(quotes)), Encoding: "base64", Size: mcptools.MaxContent, EOF: true}},
		"a limit: also on a length":     {large, mcptools.ReadInput{Length: 5000, MaxOutputBytes: 2000}, mcptools.ReadResult{Content: large[:2000], Encoding: "utf8", Size: mcptools.MaxContent, NextOffset: 2000}},
		"a limit: counts escapes":       {quotes[:1500], mcptools.ReadInput{MaxOutputBytes: 2000}, mcptools.ReadResult{Content: quotes[:1000], Encoding: "utf8", Size: 1500, NextOffset: 1000}},
		"a limit: counts base64":        {strings.Repeat("\x00", 2000), mcptools.ReadInput{MaxOutputBytes: 2000}, mcptools.ReadResult{Content: strings.Repeat("A", 2000), Encoding: "base64", Size: 2000, NextOffset: 1500}},
	} {
		t.Run(name, func(t *testing.T) {
			tt.in.Path = filepath.Join(t.TempDir(), "outside")
			require.NoError(t, os.WriteFile(tt.in.Path, []byte(tt.file), 0o600))
			assert.Equal(t, tt.want, succeed[mcptools.ReadResult](newSandbox(t), "read_file", tt.in))
		})
	}
}

func TestWriteFile(t *testing.T) {
	for name, tt := range map[string]struct {
		in            mcptools.WriteInput
		file, content string
		mode          os.FileMode
	}{
		"new: with its folders":       {mcptools.WriteInput{Path: "a/b/c", Content: "€"}, "a/b/c", "€", 0o644},
		"base64: decoded":             {mcptools.WriteInput{Path: "a", Content: "/wA=", Encoding: "base64", Mode: "777"}, "a", "\xff\x00", 0o777},
		"replaced: keeps its mode":    {mcptools.WriteInput{Path: "old"}, "old", "", 0o700},
		"a hard link: stays one":      {mcptools.WriteInput{Path: "old", Content: "longer"}, "hardlink", "longer", 0o700},
		"in place with a mode: set":   {mcptools.WriteInput{Path: "old", Content: "n", Mode: "600"}, "hardlink", "n", 0o600},
		"a dangling link: its target": {mcptools.WriteInput{Path: "dangling", Content: "n"}, "d/new", "n", 0o644},
		"a link in a linked folder":   {mcptools.WriteInput{Path: "deep/up", Content: "n"}, "d/beside", "n", 0o644},
		"a link: its target":          {mcptools.WriteInput{Path: "link", Content: "n"}, "old", "n", 0o700},
		"appended: in place":          {mcptools.WriteInput{Path: "old", Content: "er", Append: true}, "hardlink", "older", 0o700},
		"appended with a mode: set":   {mcptools.WriteInput{Path: "old", Append: true, Mode: "0666"}, "old", "old", 0o666},
		"appended to nothing: a file": {mcptools.WriteInput{Path: "a/b", Content: "n", Append: true, Mode: "0600"}, "a/b", "n", 0o600},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSandbox(t)
			s.sh("printf old > old; chmod 700 old; ln old hardlink; ln -s old link; ln -s d/new dangling; mkdir -p d/e; ln -s d/e deep; ln -s ../beside d/e/up")
			assert.EqualValues(t, len(tt.content), succeed[mcptools.WriteResult](s, "write_file", tt.in).Size)
			content, err := os.ReadFile(filepath.Join(s.files.Workdir, tt.file))
			require.NoError(t, err)
			assert.Equal(t, tt.content, string(content))
			assert.Contains(t, s.sh("ls -l "+tt.file), tt.mode.String())
		})
	}
}

func TestWriteFile_AnOrdinaryFile_IsReplacedAtomically(t *testing.T) {
	s := newSandbox(t)
	s.sh("printf old > file")
	reader, err := os.Open(filepath.Join(s.files.Workdir, "file"))
	require.NoError(t, err)
	succeed[mcptools.WriteResult](s, "write_file", mcptools.WriteInput{Path: "file", Content: "new"})
	seen, err := io.ReadAll(reader)
	require.NoError(t, errors.Join(err, reader.Close()))
	assert.Equal(t, "old", string(seen), "whoever has it open sees no mixture")
	assert.Equal(t, "new", s.sh("cat file"))
}

func TestEditFile(t *testing.T) {
	s := newSandbox(t)
	s.sh(`printf 'one\n\377 two\naaa\none\n' > file; chmod 755 file; ln -s file link; printf 'a\r\nb' > dos; truncate -s 9M large`)
	for want, in := range map[string]mcptools.EditInput{
		"old_text does not occur in it: read":   {Path: "file", OldText: "three"},
		"first in line 1 and last in line 4":    {Path: "file", OldText: "one"},
		"first in line 3 and last in line 3":    {Path: "file", OldText: "aa"},
		"old_text is empty":                     {Path: "file", NewText: "a"},
		`its lines end with \r\n`:               {Path: "dos", OldText: "a\nb"},
		"larger than 8 MiB":                     {Path: "large", OldText: "a"},
		"no such file or directory: list_files": {Path: "none", OldText: "a"},
	} {
		assert.Contains(t, s.refusal("edit_file", in), want)
	}
	assert.Equal(t, mcptools.EditResult{Line: 2, Size: 12}, succeed[mcptools.EditResult](s, "edit_file", mcptools.EditInput{Path: "link", OldText: " two\naaa", NewText: "$1"}))
	content, err := os.ReadFile(filepath.Join(s.files.Workdir, "file"))
	require.NoError(t, err)
	assert.Equal(t, "one\n\xff$1\none\n", string(content))
	s.sh("test -x file -a -L link")
}

func TestEditFile_ManyAtOnce_NoneIsLost(t *testing.T) {
	s := newSandbox(t)
	s.sh("seq -f '<%g>' 20 > file")
	var edits sync.WaitGroup
	for i := range 20 {
		edits.Go(func() { s.call("edit_file", mcptools.EditInput{Path: "file", OldText: fmt.Sprintf("<%d>\n", i+1)}) })
	}
	waittest.Call(t, edits.Wait)
	assert.Empty(t, s.sh("cat file"))
}

func TestListFiles_EachPath_CanBeUsedOrIsMarked(t *testing.T) {
	s := newSandbox(t)
	names := []string{" a ", "-n", "a\nb", "[1]", "~", "€", "\ufffd", "-'%s\\\xff"}
	for _, name := range names {
		require.NoError(t, os.WriteFile(filepath.Join(s.files.Workdir, name), []byte("found"), 0o600))
	}
	entries := succeed[listing.Result](s, "list_files", mcptools.ListInput{}).Entries
	require.Len(t, entries, len(names))
	for _, e := range entries {
		if _, word, marked := strings.Cut(e.Note, "write it as "); marked {
			assert.Equal(t, "found", s.sh("cat ./"+word))
		} else {
			assert.Equal(t, "found", succeed[mcptools.ReadResult](s, "read_file", mcptools.ReadInput{Path: e.Path}).Content, e.Path)
		}
	}
}

func TestPaths_ATilde_IsTheHome(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	s := newSandbox(t)
	succeed[mcptools.WriteResult](s, "write_file", mcptools.WriteInput{Path: "~/.local/bin/mine", Content: "#!/bin/sh\necho mine", Mode: "755"})
	assert.Equal(t, "mine\n", s.sh("ls; mine"))
}

func TestReplace_Fails_OnlyTheOldFileIsLeft(t *testing.T) {
	s := newSandbox(t)
	s.sh("echo old > a")
	require.ErrorIs(t, filesystem.Replace(filepath.Join(s.files.Workdir, "a"), iotest.ErrReader(io.ErrNoProgress), 0o644), io.ErrNoProgress)
	assert.Equal(t, "a\nold\n", s.sh("ls -A; cat a"))
}

func TestListFiles(t *testing.T) {
	s := newSandbox(t)
	assert.JSONEq(t, `{"entries":[],"truncated":false}`, textOf(s.call("list_files", nil)))
	s.sh("mkdir -p a/b; printf 123 > a/b/c; chmod 640 a/b/c; TZ=UTC touch -t 202001020304 a/b/c; ln -s a link; mkfifo pipe")
	for in, want := range map[mcptools.ListInput][]string{
		{}:                             {"a directory", "link symlink", "pipe other"},
		{Depth: 2}:                     {"a directory", "a/b directory", "link symlink", "pipe other"},
		{Path: "link", Depth: 8}:       {"link/b directory", "link/b/c file"},
		{Path: s.files.Workdir + "/a"}: {s.files.Workdir + "/a/b directory"},
		{Path: "pipe"}:                 {"pipe other"},
	} {
		var got []string
		for _, e := range succeed[listing.Result](s, "list_files", in).Entries {
			got = append(got, e.Path+" "+e.Type)
		}
		assert.Equal(t, want, got)
	}
	assert.JSONEq(t, `{"entries":[{"path":"a/b/c","type":"file","size":3,"mode":"0640","modified":"2020-01-02T03:04:00Z"}],"truncated":false}`,
		textOf(s.call("list_files", mcptools.ListInput{Path: "a/b/c"})))
}

func TestListFiles_TooMuch_TruncatedAtTheDeepestLevel(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir a; touch z")
	for i := range filesystem.MaxListed {
		require.NoError(t, os.Link(filepath.Join(s.files.Workdir, "z"), filepath.Join(s.files.Workdir, "a", strconv.Itoa(i))))
	}
	assert.False(t, succeed[listing.Result](s, "list_files", mcptools.ListInput{Path: "a"}).Truncated)
	list := succeed[listing.Result](s, "list_files", mcptools.ListInput{Depth: 2})
	assert.True(t, list.Truncated)
	require.Len(t, list.Entries, filesystem.MaxListed)
	assert.Equal(t, "z", list.Entries[filesystem.MaxListed-1].Path)

	long := strings.Repeat("a", 250)
	s.sh("mv a " + long)
	assert.True(t, succeed[listing.Result](s, "list_files", mcptools.ListInput{Path: long}).Truncated, "long paths fill a result sooner")
}

func TestRemoveFile(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir -p empty full/a kept/a; touch file; ln -s kept link; mkfifo pipe full/pipe")
	for _, in := range []mcptools.RemoveInput{
		{Path: "empty"}, {Path: "file"}, {Path: "pipe", Recursive: true}, {Path: "full", Recursive: true}, {Path: "link/", Recursive: true},
	} {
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
		{"read_file", mcptools.ReadInput{Path: "none"}, "no such file or directory: list_files"},
		{"read_file", mcptools.ReadInput{Path: "full"}, "is a folder"},
		{"read_file", mcptools.ReadInput{Path: "pipe"}, "use run_command"},
		{"read_file", mcptools.ReadInput{Path: "/dev/zero"}, "use run_command"},
		{"read_file", mcptools.ReadInput{Offset: -1}, "must not be negative"},
		{"read_file", mcptools.ReadInput{Length: -1}, "between 0 and 1048576"},
		{"read_file", mcptools.ReadInput{Length: mcptools.MaxContent + 1}, "in pieces"},
		{"write_file", mcptools.WriteInput{Path: "full"}, "is a folder"},
		{"write_file", mcptools.WriteInput{Path: "pipe"}, "use run_command"},
		{"write_file", mcptools.WriteInput{Path: "pipe", Append: true}, "use run_command"},
		{"write_file", mcptools.WriteInput{Path: "pipe/a"}, "not a directory: list_files"},
		{"write_file", mcptools.WriteInput{Path: "a", Encoding: "hex"}, "give utf8 or base64"},
		{"write_file", mcptools.WriteInput{Path: "a", Encoding: "base64", Content: "!"}, "give standard base64"},
		{"write_file", mcptools.WriteInput{Path: "a", Mode: "4755"}, "from 0000 to 0777"},
		{"list_files", mcptools.ListInput{Path: "none"}, "no such file"},
		{"list_files", mcptools.ListInput{Depth: 9}, "between 1 and 8"},
		{"remove_file", mcptools.RemoveInput{Path: "none", Recursive: true}, "no such file"},
		{"remove_file", mcptools.RemoveInput{Path: "full"}, "set recursive"},
		{"remove_file", mcptools.RemoveInput{Recursive: true}, "would remove the working folder"},
		{"remove_file", mcptools.RemoveInput{Path: ".."}, "would remove the working folder"},
		{"remove_file", mcptools.RemoveInput{Path: "/"}, "would remove the working folder"},
	} {
		assert.Contains(t, s.refusal(tt.tool, tt.in), tt.want, "%s %+v", tt.tool, tt.in)
	}
	assert.Equal(t, "full\npipe\n", s.sh("ls -A"))
}
