package coverage

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	repository = os.DirFS("../..")
	// relativeLink has a file and an anchor, of which either may be empty. A URL has a colon.
	relativeLink = regexp.MustCompile(`\]\(([^\s:#)]*)(?:#([^\s)]+))?\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.+)$`)
	punctuation  = regexp.MustCompile(`[^\pL\pN _-]`)
)

func TestPages_RelativeLinksResolve(t *testing.T) {
	for name, page := range pages(t, "*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md") {
		assert.Empty(t, brokenLinks(repository, name, page), "%s links to a file or heading that does not exist: correct the link", name)
	}
}

// Messages, alerts and comments name a page by its path from the repository's root.
func TestPages_NamedInSourcesExist(t *testing.T) {
	if _, err := fs.Stat(repository, ".git"); err != nil {
		t.Skip("only a git checkout can tell sources from downloads")
	}
	const mention = `(?<![\w/])docs/[\w/-]+\.md`
	// The excluded tests have made-up paths.
	grep := exec.CommandContext(t.Context(), "git", "-C", "../..", "grep", "-IoP", mention,
		"--", ":!hack/coverage", ":!pkg/*_test.go")
	found, err := grep.Output()
	require.NoError(t, err)
	for line := range strings.Lines(string(found)) {
		source, page, _ := strings.Cut(strings.TrimSpace(line), ":")
		assert.True(t, resolves(repository, page, ""), "%s names %s, which does not exist", source, page)
	}
}

// At its prompt, zsh takes # for an argument. It also fails on a pattern without a match, such as package[extra].
func TestPages_CommandsCanBePastedIntoZsh(t *testing.T) {
	commands := regexp.MustCompile("(?ms)^ *```(?:sh|bash)\n(.*?)^ *```$")
	quoted := regexp.MustCompile(`(?ms)<<'?EOF\b.*?^ *EOF$|'[^']*'|"[^"]*"`)
	misread := regexp.MustCompile(`(?m)^(.* )?#.*|.*\w[\[?].*`)
	for name, page := range pages(t, "*.md", "clients/*.md", "docs/*.md", "docs/*/*.md") {
		for _, block := range commands.FindAllStringSubmatch(page, -1) {
			found := misread.FindAllString(quoted.ReplaceAllString(block[1], "''"), -1)
			assert.Empty(t, found, "%s: move the comment into the text, or quote the argument", name)
		}
	}
}

func TestPages_ShowTheExampleThatTheQuickstartRuns(t *testing.T) {
	example, err := fs.ReadFile(repository, "examples/hello.py")
	require.NoError(t, err)
	for name, page := range pages(t, "README.md", "docs/quickstart.md") {
		assert.Contains(t, page, string(example), name)
		assert.Contains(t, page, "python3 -m venv .venv && .venv/bin/pip install ./clients/python\n", name)
	}
}

func TestPages_ShowTheGoExampleThatTheyRun(t *testing.T) {
	example, err := fs.ReadFile(repository, "examples/clientset/main.go")
	require.NoError(t, err)
	for name, page := range pages(t, "docs/use/kubernetes-api.md") {
		assert.Contains(t, page, string(example), name)
	}
}

func TestBrokenLinks(t *testing.T) {
	const page = "# Here\n[a](#here) [b](../b.md#use-release) [c](https://example.com/#x) [d](..) [e](b.md) [f](#use-release) [g](../b.md#here)"
	tree := fstest.MapFS{"docs/a.md": {Data: []byte(page)}, "b.md": {Data: []byte("## Use, `release`\n")}}
	assert.Equal(t, []string{"b.md", "#use-release", "../b.md#here"}, brokenLinks(tree, "docs/a.md", page))
}

// pages reads the files that match, by their names.
func pages(t *testing.T, patterns ...string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, pattern := range patterns {
		files, err := fs.Glob(repository, pattern)
		require.NoError(t, err)
		require.NotEmpty(t, files, pattern)
		for _, name := range files {
			page, err := fs.ReadFile(repository, name)
			require.NoError(t, err)
			all[name] = string(page)
		}
	}
	return all
}

func brokenLinks(root fs.FS, name, page string) (broken []string) {
	for _, link := range relativeLink.FindAllStringSubmatch(page, -1) {
		file := name
		if link[1] != "" {
			file = path.Join(path.Dir(name), link[1])
		}
		if !resolves(root, file, link[2]) {
			broken = append(broken, strings.Trim(link[0], "]()"))
		}
	}
	return broken
}

// resolves makes anchors of headings as GitHub does.
func resolves(root fs.FS, file, anchor string) bool {
	if anchor == "" {
		_, err := fs.Stat(root, file)
		return err == nil
	}
	page, err := fs.ReadFile(root, file)
	return err == nil && slices.ContainsFunc(heading.FindAllStringSubmatch(string(page), -1), func(found []string) bool {
		return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-") == anchor
	})
}
