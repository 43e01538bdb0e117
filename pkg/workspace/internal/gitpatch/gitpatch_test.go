package gitpatch

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	seed  = flag.Uint64("seed", 1, "the seed of the random changes")
	cases = flag.Int("cases", 20, "how many random patches of 50 files to apply with git")
)

type change struct {
	path          string
	before, after Blob
}

func regular(content string) Blob    { return Blob{Content: []byte(content), Mode: Regular} }
func executable(content string) Blob { return Blob{Content: []byte(content), Mode: Executable} }
func link(target string) Blob        { return Blob{Content: []byte(target), Mode: Link} }

func create(t *testing.T, name string, blob Blob) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
	switch blob.Mode {
	case Absent:
	case Regular:
		require.NoError(t, os.WriteFile(name, blob.Content, 0o600))
	case Executable:
		require.NoError(t, os.WriteFile(name, blob.Content, 0o700))
	case Link:
		require.NoError(t, os.Symlink(string(blob.Content), name))
	}
}

func load(t *testing.T, name string) Blob {
	t.Helper()
	info, err := os.Lstat(name)
	if err != nil {
		require.ErrorIs(t, err, fs.ErrNotExist)
		return Blob{}
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		target, err := os.Readlink(name)
		require.NoError(t, err)
		return link(target)
	}
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	if info.Mode()&0o100 != 0 {
		return Blob{Content: content, Mode: Executable}
	}
	return Blob{Content: content, Mode: Regular}
}

// apply writes one patch for all changes, applies it with git, checks the files, and returns the patch.
func apply(t *testing.T, changes ...change) string {
	t.Helper()
	directory := t.TempDir()
	var patch strings.Builder
	for _, c := range changes {
		create(t, filepath.Join(directory, c.path), c.before)
		require.NoError(t, Write(&patch, c.path, c.before, c.after))
	}
	git := exec.CommandContext(t.Context(), "git", "apply", "--verbose", "--whitespace=nowarn")
	git.Dir = directory
	git.Env = []string{"GIT_CONFIG_NOSYSTEM=1", "GIT_CEILING_DIRECTORIES=" + filepath.Dir(directory)}
	git.Stdin = strings.NewReader(patch.String())
	output, err := git.CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.NotContains(t, string(output), "offset", "a hunk has the wrong line number")
	require.NotContains(t, string(output), "warning")
	for _, c := range changes {
		got := load(t, filepath.Join(directory, c.path))
		require.Equal(t, c.after.Mode, got.Mode, "the mode of %q", c.path)
		require.True(t, bytes.Equal(c.after.Content, got.Content), "the content of %q", c.path)
	}
	for line := range strings.Lines(patch.String()) {
		require.True(t, isPrintable([]byte(line)), "%q", line)
	}
	return patch.String()
}

func TestGitAppliesEveryTransition(t *testing.T) {
	blobs := []Blob{
		{}, regular(""), executable(""), regular("a\nb\n"), executable("a\nb\n"), regular("a\nb"),
		regular("a\r\nb\r\n"), regular("\n"), regular("-- a\n++ b\n\\ c\n"), regular("\x00\x01"),
		executable("\x00\x01"), regular("target"), link("target"), link("../other"), link("\x1b\xff"),
	}
	paths := []string{
		"plain", "in/a/directory", "with space", " spaces ", "x b/y", `"quotes"`, `back\slash`, "é 世界",
		"new\nline", "tab\t", "\x1b[2J\xff", "dev/null", "-x",
	}
	for _, path := range paths {
		t.Run(fmt.Sprintf("%q", path), func(t *testing.T) {
			var changes []change
			for i, before := range blobs {
				for j, after := range blobs {
					changes = append(changes, change{fmt.Sprintf("%d-%d/%s", i, j, path), before, after})
				}
			}
			apply(t, changes...)
		})
	}
}

func TestOnlyPrintableContentIsWrittenAsText(t *testing.T) {
	for name, test := range map[string]struct {
		content string
		binary  bool
	}{
		"tab, form feed and CRLF": {"\té\f\r\n", false},
		"at the size limit":       {strings.Repeat("1234567\n", maxTextSize/8), false},
		"above the size limit":    {strings.Repeat("1234567\n", maxTextSize/8) + "\n", true},
		"above the line limit":    {strings.Repeat("\n", maxTextLines+1), true},
		"NUL":                     {"a\x00\n", true},
		"escape":                  {"\x1b[2J\n", true},
		"delete":                  {"\x7f\n", true},
		"C1 control":              {"\u009b2J\n", true},
		"CR within a line":        {"a\rb\n", true},
		"CR before CRLF":          {"a\r\r\n", true},
		"CR at the end":           {"a\r", true},
		"Latin-1":                 {"caf\xe9\n", true},
	} {
		t.Run(name, func(t *testing.T) {
			added := apply(t, change{"file", regular("x\n"), regular(test.content)})
			assert.Equal(t, test.binary, strings.Contains(added, "GIT binary patch"))
			removed := apply(t, change{"file", regular(test.content), regular("x\n")})
			assert.Equal(t, test.binary, strings.Contains(removed, "GIT binary patch"))
		})
	}
}

// randomVersions returns a file and an edited copy. Its lines repeat, so a hunk could also apply in a wrong place.
func randomVersions(r *rand.Rand) (before, after []byte) {
	distinct := 2 + r.IntN(20)
	ending := []string{"\n", "\r\n"}[r.IntN(2)]
	isBinary := r.IntN(5) == 0
	random := func(count int) (lines []string) {
		for range count {
			if isBinary {
				lines = append(lines, string([]byte{byte(r.Uint32()), byte(r.Uint32())}))
			} else {
				lines = append(lines, strings.Repeat("-", r.IntN(distinct))+ending)
			}
		}
		return lines
	}
	render := func(lines []string) []byte {
		return []byte(strings.TrimSuffix(strings.Join(lines, ""), []string{"", "", ending}[r.IntN(3)]))
	}
	lines := random(r.IntN(1 << r.IntN(12)))
	before = render(lines)
	for range 1 + r.IntN(1<<r.IntN(8)) {
		start := r.IntN(len(lines) + 1)
		lines = slices.Replace(lines, start, min(len(lines), start+r.IntN(4)), random(r.IntN(4))...)
	}
	return before, render(lines)
}

func TestGitAppliesRandomChanges(t *testing.T) {
	for i := range *cases {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			r := rand.New(rand.NewPCG(*seed, uint64(i)))
			modes := []Mode{Regular, Executable}
			var changes []change
			for j := range 50 {
				before, after := randomVersions(r)
				changes = append(changes, change{
					path:   fmt.Sprint("file", j),
					before: Blob{Content: before, Mode: modes[r.IntN(2)]},
					after:  Blob{Content: after, Mode: modes[r.IntN(2)]},
				})
			}
			apply(t, changes...)
		})
	}
}

func TestEqualBlobsWriteNothing(t *testing.T) {
	var patch strings.Builder
	require.NoError(t, Write(&patch, "file", regular("a"), regular("a")))
	require.NoError(t, Write(&patch, "file", Blob{}, Blob{Content: []byte("ignored")}))
	assert.Empty(t, patch.String())
}

func TestErrorsAreReturned(t *testing.T) {
	reader, closed := io.Pipe()
	require.NoError(t, reader.Close())
	assert.ErrorIs(t, Write(closed, "file", Blob{}, regular("text")), io.ErrClosedPipe)
	assert.ErrorIs(t, Write(closed, "file", Blob{}, regular("\x00")), io.ErrClosedPipe)
	assert.ErrorContains(t, Write(io.Discard, "file", Blob{}, Blob{Mode: Link + 1}), "unknown mode")
}
