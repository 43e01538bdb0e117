package gitignore

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func matcherFor(files map[string]string) *Matcher {
	return New(func(directory string) ([]byte, error) { return []byte(files[directory]), nil })
}

func TestPythonAndNodeProject(t *testing.T) {
	matcher := matcherFor(map[string]string{
		".":     "__pycache__/\n*.py[cod]\n*.egg-info/\n/build\n.env*\n!.env.example\nlib/\n*.log\n!build/keep\n",
		"web":   "\uFEFFnode_modules\r\n.yarn/*\r\n!.yarn/patches\r\n!lib/\r\n**/coverage/**\r\ndist  ",
		".venv": "*\n",
	})
	// A trailing slash marks a directory.
	for name, want := range map[string]bool{
		"./":                             false,
		"app/main.py":                    false,
		"app/main.pyc":                   true,
		"app/main.PYC":                   false,
		"app/__pycache__/":               true,
		"app/__pycache__":                false,
		"app.egg-info/PKG-INFO":          true,
		"build/keep":                     true,
		"app/build/":                     false,
		".env.local":                     true,
		".env.example":                   false,
		".venv/":                         false,
		".venv/bin/python":               true,
		"lib/util.py":                    true,
		"node_modules/":                  false,
		"web/lib/util.js":                false,
		"web/lib/debug.log":              true,
		"web/node_modules/react/main.js": true,
		"web/.yarn/cache/a.zip":          true,
		"web/.yarn/patches/a.patch":      false,
		"web/ui/coverage/":               false,
		"web/ui/coverage/index.html":     true,
		"web/dist/":                      true,
	} {
		ignored, err := matcher.Ignored(strings.CutSuffix(name, "/"))
		require.NoError(t, err)
		assert.Equal(t, want, ignored, name)
	}
}

func TestFilesAreReadOnceAndErrorsAreKept(t *testing.T) {
	var read []string
	matcher := New(func(directory string) ([]byte, error) {
		read = append(read, directory)
		if directory == "locked" {
			return nil, fs.ErrPermission
		}
		return []byte("ignored\n"), nil
	})
	for range 2 {
		_, err := matcher.Ignored("a/ignored/b/c", false)
		require.NoError(t, err)
		_, err = matcher.Ignored("locked/a/b", false)
		require.ErrorIs(t, err, fs.ErrPermission)
	}
	assert.Equal(t, []string{".", "a", "locked"}, read)
}

func TestExcessiveFilesAreRefused(t *testing.T) {
	for name, content := range map[string]string{
		"many patterns": strings.Repeat("a\n", maxPatterns+1),
		"many bytes":    strings.Repeat(strings.Repeat("a", 1024)+"\n", maxPatternBytes/1024+1),
		"long pattern":  strings.Repeat("a", maxPatternSize+1),
		"slow patterns": strings.Repeat("*["+strings.Repeat("[:", 2000)+"x]\n", 10),
	} {
		_, err := matcherFor(map[string]string{".": content}).Ignored(strings.Repeat("a", 255), false)
		assert.ErrorIs(t, err, ErrTooComplex, name)
	}
}

func TestLargeOrdinaryTreeStaysWithinTheLimits(t *testing.T) {
	var content strings.Builder
	for i := range 100 {
		fmt.Fprintf(&content, "*.ext%d\n.cache-%d/\n/output/%d\n", i, i, i)
	}
	matcher := matcherFor(map[string]string{".": content.String()})
	_, err := matcher.Ignored("packages/server/src/handlers/request_handler.ts", false)
	require.NoError(t, err)
	// That lookup was charged for five paths: the file and its directories.
	assert.Less(t, matcher.used.cost/5*200_000, int64(maxCost/2))
}
