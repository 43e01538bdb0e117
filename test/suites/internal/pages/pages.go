// Package pages runs the commands on a page of the manual, and compares their output with the page.
package pages

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// fenced matches a fenced block of a page, with the comment before it that says why it is not run.
var fenced = regexp.MustCompile("(?ms)^(<!-- not run[^\n]*\n)?```(\\w+)\n(.*?)^```$")

// step is a block of commands, and the lines that the page shows as its output.
type step struct{ commands, shows string }

// stepsOf returns the blocks in the language sh. A block in the language text belongs to the commands before it.
func stepsOf(page string) (steps []step) {
	for _, block := range fenced.FindAllStringSubmatch(page, -1) {
		switch skipped, language, text := block[1] != "", block[2], block[3]; {
		case language == "sh" && !skipped:
			steps = append(steps, step{commands: text})
		case language == "text" && len(steps) > 0:
			steps[len(steps)-1].shows += text
		}
	}
	return steps
}

// patternOf matches an output that has these lines in this order. … stands for any text.
func patternOf(shown string) string {
	return strings.NewReplacer("…", ".*", "\n", "(?s:.*)").Replace(regexp.QuoteMeta(shown))
}

// Follows copies the commands of a page of the manual into one shell, after a script that prepares its empty folder. It
// checks that each succeeds, and prints what the page shows. No public image can be pulled, so DebianImage replaces the
// page's images. The other replacements, in pairs, are those that the page asks its reader to make.
func Follows(p actor.Person, page, prepare string, replacements ...string) {
	text, err := os.ReadFile(filepath.Join(p.Root, "docs", page))
	require.NoError(p.T, err)
	replacements = append(replacements, "python:3.15-slim", framework.DebianImage, "python:3.15", framework.DebianImage)
	steps := stepsOf(strings.NewReplacer(replacements...).Replace(string(text)))
	require.NotEmpty(p.T, steps)

	const separator = "--- the next step ---"
	lines := []string{`set -o pipefail; trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
		cd "$1"; cp "$KUBECONFIG" kubeconfig; export KUBECONFIG=$PWD/kubeconfig no_proxy='*' PIP_DISABLE_PIP_VERSION_CHECK=1`, prepare}
	for _, s := range steps {
		lines = append(lines, s.commands, "echo "+separator)
	}
	shell := "bash"
	if p.UsesZsh {
		shell = "zsh --no-rcs"
	}
	out, err := p.Tries(p.T.Context(), "exec "+shell+` -ec "$1" page "$2"`, strings.Join(lines, "\n"), p.T.TempDir())
	outputs := strings.Split(out, separator)
	if err != nil {
		p.T.Fatalf("%s: %v, in:\n%s\nThe output was:\n%s", page, err, steps[min(len(outputs), len(steps))-1].commands, out)
	}
	for i, s := range steps {
		p.T.Logf("%s%s", s.commands, outputs[i])
		assert.Regexp(p.T, patternOf(s.shows), outputs[i], "%s:\n%s", page, s.commands)
	}
}
