package version

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var source = "v" + strings.TrimSpace(ofSource)

func TestResolve(t *testing.T) {
	const (
		sum    = "h1:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="
		pseudo = "v0.0.0-20261226120000-0123456789ab"
	)
	checkout := func(version string) debug.Module { return debug.Module{Path: module, Version: version} }
	downloaded := func(version string) debug.Module { return debug.Module{Path: module, Version: version, Sum: sum} }
	another := debug.Module{Path: "example.com/agent", Version: "v1.0.0", Sum: sum}
	tests := map[string]struct {
		linked            string
		main              debug.Module
		version, imageTag string
	}{
		"go install of a tag":                  {"dev", downloaded("v0.2.0"), "v0.2.0", "v0.2.0"},
		"go install of a commit":               {"dev", downloaded(pseudo), source, pseudo},
		"set at link time":                     {"v0.3.0", downloaded("v0.2.0"), "v0.3.0", "v0.3.0"},
		"a release built in a checkout":        {"v0.3.0", checkout("(devel)"), "v0.3.0", "v0.3.0"},
		"a checkout without version control":   {"dev", checkout("(devel)"), source, "dev"},
		"a checkout at a commit":               {"dev", checkout(pseudo), source, "dev"},
		"a checkout with changes":              {"dev", checkout(pseudo + "+dirty"), source, "dev"},
		"a checkout at a tag":                  {"dev", checkout("v0.2.0"), source, "dev"},
		"imported by another module's program": {"dev", another, source, "dev"},
		"a build without a main module":        {"dev", debug.Module{}, source, "dev"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			version, imageTag := resolve(tt.linked, tt.main)
			assert.Equal(t, tt.version, version)
			assert.Equal(t, tt.imageTag, imageTag)
		})
	}
}

func TestVersion_InACheckout_IsThatOfTheSource_AndImagesAreDev(t *testing.T) {
	assert.Regexp(t, `^v\d+\.\d+\.\d+$`, Version)
	assert.Equal(t, source, Version)
	assert.Equal(t, "dev", ImageTag)
}

// pip and npm install from git without a build, so these files need their own copies.
func TestVersion_IsInThePackagesAndTheChangelog(t *testing.T) {
	number := strings.TrimPrefix(source, "v")
	for name, line := range map[string]string{
		"clients/python/omnia_sandboxes/__init__.py": `__version__ = "` + number + `"`,
		"clients/typescript/package.json":            `  "version": "` + number + `",`,
		"clients/typescript/package-lock.json":       `  "version": "` + number + `",`,
		"package.json":                               `  "version": "` + number + `",`,
		"CHANGELOG.md":                               "## " + number,
	} {
		text, err := os.ReadFile("../../../" + name)
		require.NoError(t, err)
		assert.True(t, strings.Contains(string(text), "\n"+line+"\n"),
			"%s lacks the line %s: run make generate, and begin a section of the changelog", name, line)
	}
}
