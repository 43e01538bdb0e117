package main

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func ofSchema(t *testing.T, text string) promises {
	var s schema
	require.NoError(t, json.Unmarshal([]byte(text), &s))
	out := promises{}
	out.addSchema("T", &s, true)
	return parsePromises(out.String())
}

func TestCompare_Schemas(t *testing.T) {
	const a = `"a": {"type": "string", "default": "x", "enum": ["x", "y"]}`
	released := ofSchema(t, `{"properties": {`+a+`}}`)
	for name, tt := range map[string]struct {
		offered string
		want    []string
	}{
		"unchanged":         {`{"properties": {` + a + `}}`, nil},
		"an optional field": {`{"properties": {` + a + `, "b": {"required": ["c"], "properties": {"c": {}}}}}`, nil},
		"a required field":  {`{"required": ["b"], "properties": {` + a + `, "b": {}}}`, []string{"api: T.b: added as required"}},
		"a field removed":   {`{}`, []string{"api: T.a: removed"}},
		"a value removed":   {`{"properties": {"a": {"type": "string", "default": "x", "enum": ["x", "z"]}}}`, []string{"api: T.a.=y: removed"}},
		"another default": {
			`{"properties": {"a": {"type": "string", "default": "y", "enum": ["x", "y"]}}}`,
			[]string{`api: T.a: changed from [string, default "x"] to [string, default "y"]`},
		},
	} {
		assert.Equal(t, tt.want, surface{name: "api"}.compare(released, ofSchema(t, tt.offered)), name)
	}
}

func TestCompare_AFieldMayBecomeOptional_ButNotRequired(t *testing.T) {
	optional, needed := ofSchema(t, `{"properties": {"a": {}}}`), ofSchema(t, `{"required": ["a"], "properties": {"a": {}}}`)
	assert.Empty(t, surface{}.compare(needed, optional))
	assert.Len(t, surface{}.compare(optional, needed), 1)
}

func TestAddHelp(t *testing.T) {
	got := promises{}
	assert.Equal(t, []string{"ls"}, got.addHelp("p", `Aliases:
  p, q

Available Commands:
  help   Help
  ls     List

Flags:
      --all[=true|false]   Show all
  -n, --namespace string   Where, on
                           two lines (default "a")

Use "p [command] --help" for more.
`))
	assert.Equal(t, []string{"serve", "a", "b"}, got.addHelp("t", "usage: t serve [--x]\n       t a|b\n       t --version\n"))
	assert.Empty(t, got.addHelp("g", "Usage of g:\n  -max int\n    \thow many (default 7)\n  -v\tverbose\n"))
	assert.Equal(t, promises{
		"p": "", "p alias p": "", "p alias q": "", "p --all": "switch", "p --namespace": `takes a value, default "a"`, "p -n": "--namespace",
		"t": "", "g": "", "g --max": "takes a value, default 7", "g --v": "switch",
	}, got)
}

func TestAddDeclarations(t *testing.T) {
	got := promises{}
	got.addDeclarations(`export class A extends B {
    static create(options?: {
        depth?: number;
    }): A;
    private constructor();
    readonly name: string;
    #private;
}
`)
	assert.Equal(t, promises{"A": "class extends B", "A.create": "", "A.create.depth": "", "A.name": ""}, got)
}

// ofGo returns the promises of pkg/client with this source.
func ofGo(t *testing.T, source string) promises {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "p.go", "package client\n"+source, 0)
	require.NoError(t, err)
	compiled, err := new(types.Config).Check(module+"/pkg/client", files, []*ast.File{file}, nil)
	require.NoError(t, err)
	out := promises{}
	out.addPackage(compiled)
	return out
}

func TestAddPackage_HasExportedNames_WithoutTheNamesOfParameters(t *testing.T) {
	got := ofGo(t, `type Client struct { Deadline int; api int }
		func (c *Client) Acquire(name string, options ...int) (err error) { return nil }
		type Getter interface { Get() *Client }
		func retry() {}`)
	assert.Equal(t, promises{
		"pkg/client Client":          "type",
		"pkg/client Client.Deadline": "int",
		"pkg/client Client.Acquire":  "func(string, ...int) error",
		"pkg/client Getter":          "type",
		"pkg/client Getter.Get":      "func() *client.Client",
	}, got)
}

func TestOfModules_OnlyWhatIndexExportsCanBeImported(t *testing.T) {
	got := ofModules(map[string]string{
		"index": `export * from "./errors.js";
export { Pty } from "./process.js";
export type Options = {
    session?: string;
} & Settings;
`,
		"errors": "export class Limit {\n}\n",
		"process": `export function start({ cwd }: {
    cwd?: string;
}): void;
export class Pty {
}
export type PtyOptions = {
    rows?: number;
};
`,
	})
	assert.Equal(t, promises{
		"export Limit": "", "export Pty": "", "export Options": "", "Limit": "class", "Pty": "class",
		"Options": "type", "Options.session": "", "Options.&Settings": "", "PtyOptions": "type", "PtyOptions.rows": "",
	}, got)
}

func TestAddRoutes(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", `package p
var actions = map[string]func(){"end": nil, "link": nil}
func register() {
	for name := range actions {
		mux.Handle("POST /api/"+name+"/{session}", nil)
	}
	for _, end := range []string{"", "/{$}"} {
		mux.Handle("/mcp/{session}"+end, nil)
	}
	const service = "/process.Process/"
	add(service+"Start", "GET /files", "/tmp/file", "GET /"+unknown())
	if r.URL.Query().Get("path") == "" {
		use(r.Header.Get("Omnia-Session"))
	}
}`, 0)
	require.NoError(t, err)
	got := promises{}
	got.addRoutes([]*ast.File{file})
	assert.ElementsMatch(t, []string{
		"POST /api/end/{}", "POST /api/link/{}", "/mcp/{}", "/mcp/{}/{$}", "/process.Process/Start",
		"POST /process.Process/Start", "GET /files", "parameter path", "header Omnia-Session",
	}, slices.Collect(maps.Keys(got)))
}

func TestReadRoutes_FindsARouteInAnyPackage_ButNotInTests(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, fstest.MapFS{
		"pkg/gateway/internal/edge/a.go":      {Data: []byte(`package edge; const route = "GET /files"`)},
		"pkg/gateway/internal/edge/a_test.go": {Data: []byte(`package edge; const other = "GET /test"`)},
		"pkg/gateway/testdata/broken.go":      {Data: []byte(`not Go`)},
		"internal/protocol/preview/a.go":      {Data: []byte(`package preview; const header = "Omnia-Token"`)},
	}))
	got, err := readRoutes(t.Context(), root)
	require.NoError(t, err)
	assert.Equal(t, promises{"GET /files": "", "header Omnia-Token": ""}, got)
}

func TestJudge(t *testing.T) {
	changes := []string{"commands: p --x: removed"}
	assert.ErrorContains(t, judge(changes, nil), changes[0])
	assert.NoError(t, judge(changes, changes))
	assert.ErrorContains(t, judge(nil, changes), "lists a change that was not found")
}

func TestReadExceptions_WithoutAReason_IsRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "exceptions.yaml")
	require.NoError(t, os.WriteFile(file, []byte("- {changes: [x]}"), 0o644))
	_, err := readExceptions(file)
	assert.ErrorContains(t, err, "exception 1 has no reason")
}
