package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const source = `package words

// Colours of spec.light: what a driver sees.
const (
	Red   = "red" // stop | wait.
	// Green lets <you> go.
	Green = "green"
	hidden = "hidden"
)

// Limit is alone.
const Limit = 2 * 5

// Kind has words of its own.
type Kind string

// One is the tool's to describe.
const One Kind = "one"
`

func TestWords(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "words.go"), []byte(source), 0o600))
	groups, err := readWords(dir)
	require.NoError(t, err)
	require.Len(t, groups, 2, "a block with a comment, and the rest")

	assert.Equal(t, `### Colours of spec.light

What a driver sees.

| Value | Go constant | Meaning |
| --- | --- | --- |
| `+"`red` | `Red`"+` | stop \| wait. |
| `+"`green` | `Green`"+` | Green lets &lt;you> go. |

`, groups[0].markdown())
	assert.Equal(t, []word{{name: "Limit", value: "2 * 5", text: "Limit is alone.\n"}}, groups[1].words)
}

func TestDefaults(t *testing.T) {
	scheme, err := newScheme()
	require.NoError(t, err)
	found, err := findDefaults(scheme)
	require.NoError(t, err)
	assert.Equal(t, []string{"SandboxClass"}, found["ClassReference.kind"], "inside a struct")
	assert.Equal(t, []string{"Disk"}, found["ScratchVolume.medium"], "behind a pointer, in a list")
	assert.Equal(t, []string{"15m0s"}, found["Enrolment.maxDuration"], "not a string")
	assert.Equal(t, []string{"IfNotPresent"}, found["ClusterSandboxClassSpec.imagePullPolicy"], "of an embedded struct")
	assert.Equal(t, []string{"Inspect", "Passthrough"}, found["ConnectionSpec.tls"], "depends on another field")
	assert.NotContains(t, found, "SandboxClassSpec.image", "a field without a default is not listed")
}

const discoverySource = `package integration

var actionVerbs = metav1.Verbs{"create"}

var golden = []metav1.APIResource{
	{Name: "sandboxpools", Namespaced: true, Kind: "SandboxPool", Verbs: actionVerbs, ShortNames: []string{"sbp"}},
	{Name: "sandboxpools/acquire", Namespaced: true, Kind: "SandboxAcquire", Verbs: actionVerbs},
	{Name: "sandboxpools/diff", Namespaced: true, Kind: "SandboxPool", Verbs: metav1.Verbs{"get"}},
	{Name: "agentrevocations", Kind: "AgentRevocation", Verbs: actionVerbs},
}
`

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "source.go")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestResources_ServerAndTestAgree_AllAreListed(t *testing.T) {
	server := writeFile(t, `package apiserver
var m = map[string]rest.Storage{"sandboxpools": a, "sandboxpools/acquire": b, "sandboxpools/diff": c, "agentrevocations": d}`)
	resources, err := servedResources(writeFile(t, discoverySource), server)
	require.NoError(t, err)
	scheme, err := newScheme()
	require.NoError(t, err)

	kinds := (&apiGroup{resources: resources}).kindTable()
	assert.Contains(t, kinds, "| [SandboxPool](#sandboxpool) | `sandboxpools` | namespaced | `sbp` |")
	assert.Contains(t, kinds, "| [AgentRevocation](#agentrevocation) | `agentrevocations` | cluster |  |")
	assert.Contains(t, subresourceTable(subresourcesOf(resources[0], resources), scheme),
		"| `sandboxpools/{name}/acquire` | `create` (POST) | [SandboxAcquire](#sandboxacquire) |\n"+
			"| `sandboxpools/{name}/diff` | `get` (GET) | none |\n")
	assert.Contains(t, fieldSelectors("SandboxPool", scheme), "`spec.agentRuntimeRef.name`, `spec.sandbox`")
	assert.Empty(t, fieldSelectors("AgentRevocation", scheme))
}

func TestResources_MissingFromTheTest_Fails(t *testing.T) {
	server := writeFile(t, `package apiserver
var m = map[string]rest.Storage{"sandboxpools/new": a}`)
	_, err := servedResources(writeFile(t, discoverySource), server)
	require.ErrorContains(t, err, "only the server has [sandboxpools/new]")
}

func TestPluginPage_ListsNestedCommandsWithTheirOwnFlags(t *testing.T) {
	const global = "\nGlobal Flags:\n      --context string   the context\n"
	help := map[string]string{
		"":           "Available Commands:\n  help  Help\n  key   Manage keys\n\nFlags:\n      --context string   the context\n",
		"key":        "Available Commands:\n  create  Create a key\n\nFlags:\n  -h, --help[=true|false]   help for key\n" + global,
		"key create": "Create a key\n\nFlags:\n  -h, --help   help for create\n      --ttl duration   lifetime\n" + global,
	}
	page, err := pluginPage(fakeHelp(help))
	require.NoError(t, err)
	assert.Contains(t, page, "| [key](#key) | Manage keys |\n| [key create](#key-create) | Create a key |\n")
	assert.Contains(t, page, "## key\n\n```text\nAvailable Commands:\n  create  Create a key\n```\n")
	assert.Contains(t, page, "## key create\n\n```text\nCreate a key\n\nFlags:\n      --ttl duration   lifetime\n```\n")
	assert.NotContains(t, page, "[help]")
}

func TestValueRows(t *testing.T) {
	rows, err := valueRows("# About the file.\n\nimages:\n  # The server's\n  # image.\n  server: \"@SERVER_IMAGE@\"\n# How many.\nreplicas: 2\n")
	require.NoError(t, err)
	assert.Equal(t, "| `images.server` | the release's image | The server's image. |\n| `replicas` | `2` | How many. |\n", rows)

	_, err = valueRows("etcd:\n  port: 2379\n")
	require.ErrorContains(t, err, "line 2: describe etcd.port")
	_, err = valueRows("# Ports.\nports:\n  - 443\n")
	require.ErrorContains(t, err, "line 3: write each value on one line")
}

func TestSchemaRows_RequiredFirst_ItemsFollowTheirArray(t *testing.T) {
	entry := &schema{Type: "object", Properties: map[string]schema{"size": {Type: "integer", Description: "in bytes"}}}
	s := schema{Required: []string{"path"}, Properties: map[string]schema{"path": {Type: "string"}, "entries": {Type: "array", Items: entry}}}
	assert.Equal(t, "| `path` | string | yes |  |\n| `entries` | array of object | no |  |\n| `entries[].size` | integer | no | in bytes |\n", s.rows(""))
}

func TestAnchor(t *testing.T) {
	assert.Equal(t, "reasons-of-a-refused-acquire-touch-or-release", anchor("Reasons of a refused acquire, touch or release"))
}
