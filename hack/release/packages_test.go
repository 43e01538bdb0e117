package main

import (
	"archive/zip"
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// copyClients copies the packages' sources to a repository, without what tools have installed or written there.
func copyClients(t *testing.T, root string) {
	t.Helper()
	const sources = `find README.md python typescript \( -name node_modules -o -name build -o -name __pycache__ \) \
		-prune -o -type f -print`
	for name := range strings.FieldsSeq(shell(t, "../../clients", sources)) {
		write(t, root+"/clients/"+name, read(t, "../../clients/"+name))
	}
}

func TestPythonVersion(t *testing.T) {
	for version, want := range map[string]string{
		"v0.2.0":             "0.2.0",
		"v0.2.0-rc.1":        "0.2.0rc1",
		"v0.2.0-alpha":       "0.2.0a0",
		"v0.2.0-beta10":      "0.2.0b10",
		"v0.2.0-dev.3":       "0.2.0.dev3",
		"v0.2.0-1":           "0.2.0.dev0+1",
		"v0.2.0-rc.1-4-gA1b": "0.2.0.dev0+rc.1.4.ga1b",
		"v0.2.0--":           "0.2.0.dev0",
	} {
		assert.Equal(t, want, pythonVersion(version), version)
	}
}

func TestPack_Wheel_HasTheVersionTheDependenciesAndTheTypes(t *testing.T) {
	const info = "omnia_sandboxes-0.2.0.dist-info/"
	wheel, err := zip.OpenReader(packed(t, "") + "/omnia_sandboxes-0.2.0-py3-none-any.whl")
	require.NoError(t, err)
	defer func() { _ = wheel.Close() }()
	for _, name := range []string{"omnia_sandboxes/py.typed", info + "licenses/LICENSE"} {
		_, err := fs.Stat(wheel, name)
		assert.NoError(t, err)
	}
	module, err := fs.ReadFile(wheel, "omnia_sandboxes/__init__.py")
	require.NoError(t, err)
	assert.Contains(t, string(module), `__version__ = "0.2.0"`)
	metadata, err := fs.ReadFile(wheel, info+"METADATA")
	require.NoError(t, err)
	for _, line := range []string{"\nVersion: 0.2.0\n", "\nRequires-Dist: aiohttp", "\n# omnia-sandboxes\n"} {
		assert.Contains(t, string(metadata), line)
	}
}

func TestPack_NPMPackage_HasTheVersionAndNothingForDevelopment(t *testing.T) {
	dist := packed(t, "")
	const modules = `ls *.js *.d.ts *.d.cts types/* | grep -v '\.test\.js$'`
	assert.ElementsMatch(t, strings.Fields("LICENSE README.md package.json "+shell(t, "../../clients/typescript", modules)),
		strings.Fields(shell(t, dist, "tar xzf npm/omnia-sandboxes-0.2.0.tgz; cd package; find * -type f")))
	manifest := read(t, dist+"/package/package.json")
	assert.Contains(t, manifest, `"version": "0.2.0"`)
	assert.Contains(t, manifest, `"tar":`)
	assert.Contains(t, manifest, `"repository":`)
	assert.NotRegexp(t, "devDependencies|scripts", manifest)
}
