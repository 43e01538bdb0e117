package merge

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	seed  = flag.Uint64("seed", 1, "the seed of the random merges")
	cases = flag.Int("cases", 250, "how many random merges of each kind to compare with git")
)

// generator makes up files and edits.
type generator struct {
	*rand.Rand
	names int
}

func (g *generator) uniqueLine() string {
	g.names++
	return fmt.Sprintf("\tcall%d()", g.names)
}

func (g *generator) statement() []string {
	switch g.IntN(8) {
	case 0:
		return []string{"\tif err != nil {", "\t\treturn err", "\t}"}
	case 1:
		return []string{"\tfor range items {", g.uniqueLine(), "\t}"}
	case 2:
		return []string{""}
	default:
		return []string{g.uniqueLine()}
	}
}

func (g *generator) function() []string {
	lines := []string{"func" + g.uniqueLine() + " {"}
	for range 1 + g.IntN(8) {
		lines = append(lines, g.statement()...)
	}
	return append(lines, "\treturn nil", "}", "")
}

func (g *generator) code() []string {
	var lines []string
	for range 1 + g.IntN(4<<g.IntN(4)) {
		lines = append(lines, g.function()...)
	}
	return lines
}

// editBlock inserts, removes, rewrites or moves a few lines.
func (g *generator) editBlock(lines []string) []string {
	start := g.IntN(len(lines) + 1)
	end := min(len(lines), start+1+g.IntN(6))
	switch g.IntN(7) {
	case 0:
		return slices.Concat(lines[:start], g.function(), lines[start:])
	case 1:
		return slices.Concat(lines[:start], g.function(), lines[end:])
	case 2:
		return slices.Concat(lines[:start], lines[end:])
	case 3:
		rest := slices.Concat(lines[:start], lines[end:])
		return slices.Insert(rest, g.IntN(len(rest)+1), lines[start:end]...)
	case 4:
		return slices.Concat(lines[:start], g.statement(), lines[end:])
	default:
		return slices.Concat(lines[:start], g.statement(), lines[start:])
	}
}

// separateLines replaces, removes or inserts single lines, with at least one untouched line between any two edits.
func (g *generator) separateLines() (base, ours, theirs []string) {
	base = g.code()
	var sides [2][]string
	edited := false
	for _, line := range base {
		versions := [2][]string{{line}, {line}}
		edited = !edited && g.IntN(10) == 0
		if edited {
			edits := [][]string{{g.uniqueLine()}, {line, g.uniqueLine()}, nil}
			versions[g.IntN(2)] = edits[g.IntN(len(edits))]
		}
		for i := range sides {
			sides[i] = append(sides[i], versions[i]...)
		}
	}
	return base, sides[0], sides[1]
}

// editBoth applies edit a few times to each side, and sometimes once to both.
func (g *generator) editBoth(base []string, edit func([]string) []string) (ours, theirs []string) {
	shared := base
	if g.IntN(4) == 0 {
		shared = edit(base)
	}
	sides := [2][]string{shared, shared}
	for i := range sides {
		for range 1 + g.IntN(3) {
			sides[i] = edit(sides[i])
		}
	}
	return sides[0], sides[1]
}

func (g *generator) blocks() (base, ours, theirs []string) {
	base = g.code()
	ours, theirs = g.editBoth(base, g.editBlock)
	return base, ours, theirs
}

// repetitive uses only a few distinct lines, so that most diffs are ambiguous.
func (g *generator) repetitive() (base, ours, theirs []string) {
	distinct := 2 + g.IntN(4)
	random := func(count int) (lines []string) {
		for range count {
			lines = append(lines, []string{"", "}", "{", "a", "\xff"}[g.IntN(distinct)])
		}
		return lines
	}
	base = random(g.IntN(40))
	ours, theirs = g.editBoth(base, func(lines []string) []string {
		start := g.IntN(len(lines) + 1)
		return slices.Concat(lines[:start], random(g.IntN(3)), lines[min(len(lines), start+g.IntN(3)):])
	})
	return base, ours, theirs
}

// render joins the lines of the three versions, sometimes with CRLF and sometimes without a final newline.
func (g *generator) render(base, ours, theirs []string) (files [3][]byte) {
	ending := []string{"\n", "\n", "\r\n"}[g.IntN(3)]
	terminated := g.IntN(4) > 0
	for i, lines := range [][]string{base, ours, theirs} {
		files[i] = []byte(strings.Join(lines, ending))
		if len(lines) > 0 && terminated != (g.IntN(20) == 0) {
			files[i] = append(files[i], ending...)
		}
	}
	return files
}

func gitMerge(t *testing.T, directory string, files [3][]byte) (merged []byte, clean bool) {
	t.Helper()
	for i, name := range []string{"base", "ours", "theirs"} {
		require.NoError(t, os.WriteFile(filepath.Join(directory, name), files[i], 0o600))
	}
	git := exec.CommandContext(t.Context(), "git", "merge-file", "-p", "ours", "base", "theirs")
	git.Dir = directory
	git.Env = []string{"GIT_CONFIG_NOSYSTEM=1", "GIT_CEILING_DIRECTORIES=" + filepath.Dir(directory)}
	merged, err := git.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() > 0 && exit.ExitCode() < 128 {
		return nil, false // The exit code is the number of conflicts.
	}
	require.NoError(t, err)
	return merged, true
}

func TestRandomMergesAgreeWithGit(t *testing.T) {
	for name, generate := range map[string]func(*generator) (base, ours, theirs []string){
		"separate lines": (*generator).separateLines,
		"blocks":         (*generator).blocks,
		"repetitive":     (*generator).repetitive,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			directory := t.TempDir()
			cleanMerges := 0
			for i := range *cases {
				g := &generator{Rand: rand.New(rand.NewPCG(*seed, uint64(i)))}
				files := g.render(generate(g))
				want, wantClean := gitMerge(t, directory, files)
				got, clean := Text(files[0], files[1], files[2])
				if clean != wantClean || string(got) != string(want) {
					t.Errorf("case %d, clean in git: %t, here: %t\nbase, ours, theirs: %q\ngot: %q\ngit: %q",
						i, wantClean, clean, files, got, want)
				}
				if clean {
					cleanMerges++
				}
			}
			t.Logf("%d of %d merges are clean", cleanMerges, *cases)
		})
	}
}
