package gitignore

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	seed  = flag.Uint64("seed", 1, "the seed of the random trees")
	cases = flag.Int("cases", 200, "how many random trees to compare with git")
)

var (
	names = []string{
		"a", "a", "a", "b", "b", "ab", "A", "a.c", ".a", "1", "é", "a b", "a ", " ", "#a", "!a", "*", "[a]", "]", "-",
		`a\`, "a\r", "a\t", "\xff", "\uFEFFa",
	}
	commonAtoms = []string{"a", "a", "b", "*", "*", "?", ".c", "[ab]"}
	rareAtoms   = []string{
		"A", "1", "é", ".", " ", "\t", "\r", "#", "!", "-", "[", "]", "\xff", "\x00", "\uFEFF", `\`, `\\`, `\ `,
		`\#`, `\!`, `\*`, `\[`, `\a`, "[!a]", "[^a]", "[a-c]", "[c-a]", "[]a]", "[a-]", `[\]]`, "[*]",
		"[^/]", "[a/]", "[[:alpha:]]", "[[:digit:][:upper:]]", "[[:space:]]", "[[:nothing:]]",
	}
)

// tree is a random directory tree.
type tree struct {
	*rand.Rand
	paths       []string
	isDirectory map[string]bool
	ignoreFiles map[string]string
}

func (tr *tree) oneOf(choices ...string) string { return choices[tr.IntN(len(choices))] }

func (tr *tree) segment() string {
	if tr.IntN(6) == 0 {
		return tr.oneOf("**", "**", "***")
	}
	segment := ""
	for range 1 + tr.IntN(2)*tr.IntN(3) {
		if tr.IntN(4) == 0 {
			segment += tr.oneOf(rareAtoms...)
		} else {
			segment += tr.oneOf(commonAtoms...)
		}
	}
	// Versions of git disagree about two stars that follow a literal prefix, as in "a**/b".
	return strings.ReplaceAll(segment, "**", "*?")
}

func (tr *tree) ignoreFile() string {
	var lines []string
	for range 1 + tr.IntN(6) {
		line := tr.oneOf("", "", "!") + tr.oneOf("", "", "", "/") + tr.segment()
		for tr.IntN(3) == 0 {
			line += "/" + tr.segment()
		}
		lines = append(lines, line+tr.oneOf("", "", "", "", "", "/", "/", " ", "/  ", "//"))
	}
	ending := tr.oneOf("\n", "\n", "\r\n")
	return tr.oneOf("", "", "", "\uFEFF") + strings.Join(lines, ending) + tr.oneOf(ending, "")
}

// fill creates the content of a directory. Git needs only the directories on disk, and takes other paths for files.
func (tr *tree) fill(t *testing.T, root, directory string, depth int) {
	require.NoError(t, os.MkdirAll(filepath.Join(root, directory), 0o700))
	if depth == 0 || tr.IntN(2) == 0 {
		content := tr.ignoreFile()
		tr.ignoreFiles[directory] = content
		require.NoError(t, os.WriteFile(filepath.Join(root, directory, ".gitignore"), []byte(content), 0o600))
	}
	for range 8 {
		name := path.Join(directory, tr.oneOf(names...))
		if _, exists := tr.isDirectory[name]; exists {
			continue
		}
		tr.paths = append(tr.paths, name)
		tr.isDirectory[name] = depth < 4 && tr.IntN(3+2*depth) == 0
		if tr.isDirectory[name] {
			tr.fill(t, root, name, depth+1)
		}
	}
}

func git(t *testing.T, repository, input string, args ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), "git", args...)
	command.Dir = repository
	command.Env = []string{"GIT_CONFIG_NOSYSTEM=1"} // Without HOME, git finds no configuration of the user either.
	command.Stdin = strings.NewReader(input)
	output, err := command.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		// check-ignore exits with 1 if no path is ignored.
		require.Equal(t, 1, exit.ExitCode(), "%s", exit.Stderr)
		return ""
	}
	require.NoError(t, err)
	return string(output)
}

func TestRandomTreesAgreeWithGit(t *testing.T) {
	repository := t.TempDir()
	git(t, repository, "", "init", "--template=")
	var total, totalIgnored int
	for i := range *cases {
		tr := &tree{
			Rand:        rand.New(rand.NewPCG(*seed, uint64(i))),
			isDirectory: map[string]bool{},
			ignoreFiles: map[string]string{},
		}
		tr.fill(t, filepath.Join(repository, "tree"), ".", 0)
		var input strings.Builder
		for _, name := range tr.paths {
			fmt.Fprintf(&input, "tree/%s\x00", name)
		}
		output := "\x00" + git(t, repository, input.String(),
			"-c", "core.ignoreCase=false", "check-ignore", "--no-index", "--stdin", "-z")
		require.NoError(t, os.RemoveAll(filepath.Join(repository, "tree")))

		// The answers must not depend on whether a directory is looked up before its entries.
		tr.Shuffle(len(tr.paths), func(i, j int) { tr.paths[i], tr.paths[j] = tr.paths[j], tr.paths[i] })
		matcher := matcherFor(tr.ignoreFiles)
		for _, name := range tr.paths {
			ignored, err := matcher.Ignored(name, tr.isDirectory[name])
			require.NoError(t, err)
			if ignored != strings.Contains(output, "\x00tree/"+name+"\x00") {
				t.Errorf("case %d: Ignored(%q, %t) = %t, unlike git, with %q",
					i, name, tr.isDirectory[name], ignored, tr.ignoreFiles)
				break
			}
			total++
			if ignored {
				totalIgnored++
			}
		}
	}
	t.Logf("%d paths agree, of which %d are ignored", total, totalIgnored)
}
