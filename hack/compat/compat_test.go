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
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func changes(found []breakage) []string {
	var out []string
	for _, b := range found {
		out = append(out, b.change)
	}
	return out
}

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
		assert.Equal(t, tt.want, changes(surface{name: "api"}.compare(released, ofSchema(t, tt.offered))), name)
	}
}

func TestCompare_AFieldMayBecomeOptional_ButNotRequired(t *testing.T) {
	optional, needed := ofSchema(t, `{"properties": {"a": {}}}`), ofSchema(t, `{"required": ["a"], "properties": {"a": {}}}`)
	assert.Empty(t, surface{}.compare(needed, optional))
	assert.Len(t, surface{}.compare(optional, needed), 1)
}

func TestCompare_AnAttributeMayBecomeAnAsyncMethod_ButABlockingMethodMayNot(t *testing.T) {
	async := promises{"A.f": "async", "A.f.self": "at position 0 (required)"}
	assert.Empty(t, surface{}.compare(promises{"A.f": ""}, async))
	assert.Len(t, surface{}.compare(promises{"A.f": "", "A.f.self": async["A.f.self"]}, async), 1)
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

// tree has the packages of one version, by their paths. A path that starts with example.com is in another module.
type tree map[string]*types.Package

func (in tree) Import(path string) (*types.Package, error) { return in[path], nil }

func (in tree) compile(t *testing.T, path, source string) *types.Package {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "p.go", "package p\n"+source, 0)
	require.NoError(t, err)
	fullPath := module + "/" + path
	if strings.HasPrefix(path, "example.com/") {
		fullPath = path
	}
	in[path], err = (&types.Config{Importer: in}).Check(fullPath, files, []*ast.File{file}, nil)
	require.NoError(t, err)
	return in[path]
}

func TestDiffGo_ATypeBehindAnAlias_IsComparedByItsMembers(t *testing.T) {
	version := func(internal, public string) []*types.Package {
		in := tree{}
		in.compile(t, "internal/x", internal)
		return []*types.Package{in.compile(t, "a", public), in.compile(t, "b", `import a "a"; func Use(a.T) {}`)}
	}
	const whole, alias = "type U struct{ F int }; func (U) M() {}", `import x "internal/x"; type T = x.U`
	for _, released := range []string{"type T struct{ F int }; func (T) M() {}", alias} {
		assert.Empty(t, diffGo(version(whole, released), version(whole, alias)))
		found := changes(diffGo(version(whole, released), version("type U struct{ F string }", alias)))
		require.Len(t, found, 2)
		assert.Regexp(t, `a\.T\.F: changed from int to string`, found)
		assert.Regexp(t, `a\.T\.M: removed`, found)
	}
}

func TestDiffGo_ATypeThatADependencyMoves_IsNoBreak_IfAnAliasStays(t *testing.T) {
	version := func(raw, used string) []*types.Package {
		in := tree{}
		in.compile(t, "example.com/text", "type Value []byte")
		in.compile(t, "example.com/json", `import text "example.com/text"; type Other text.Value; type Raw `+raw)
		return []*types.Package{in.compile(t, "a", `import json "example.com/json"; func Use(json.`+used+`) {}`)}
	}
	assert.Empty(t, diffGo(version("[]byte", "Raw"), version("= text.Value", "Raw")))
	assert.Empty(t, diffGo(version("= text.Value", "Raw"), version("= text.Value", "Raw")))
	assert.Len(t, diffGo(version("[]byte", "Raw"), version("= text.Value", "Other")), 1)
}

func TestDiffGo(t *testing.T) {
	compiled := func(path, source string) *types.Package { return tree{}.compile(t, path, source) }
	const one, two = "type I interface{ A() }\n", "type I interface{ A(); B() }\n"
	released := []*types.Package{compiled("pkg/a", one+"func Old() {}"), compiled("generated/b", one), compiled("pkg/gone", "")}
	offered := []*types.Package{compiled("pkg/a", two+"func New() {}"), compiled("generated/b", two)}
	assert.ElementsMatch(t, []string{"go: pkg/a.I.B: added", "go: pkg/a.Old: removed", "go: pkg/gone: removed"}, changes(diffGo(released, offered)))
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
	got.addRoutes("g", []*ast.File{file})
	assert.ElementsMatch(t, []string{
		"g POST /api/end/{}", "g POST /api/link/{}", "g /mcp/{}", "g /mcp/{}/{$}", "g /process.Process/Start",
		"g POST /process.Process/Start", "g GET /files", "g parameter path", "g header Omnia-Session",
	}, slices.Collect(maps.Keys(got)))
}

func TestCompareWithReleases_EachRecordIsChecked(t *testing.T) {
	withCommands := func(names ...string) offer {
		return offer{promises: map[string]promises{"commands": parsePromises(strings.Join(names, "\n"))}}
	}
	folder := t.TempDir()
	require.NoError(t, withCommands("both", "old").write(filepath.Join(folder, "aaaaaaa")))
	require.NoError(t, withCommands("both", "new").write(filepath.Join(folder, "bbbbbbb")))
	releases, err := readReleases(folder)
	require.NoError(t, err)

	assert.Empty(t, compareWithReleases(releases, withCommands("both", "old", "new", "added")))
	assert.Equal(t, []breakage{
		{"aaaaaaa", "commands: both: removed", "command lines"},
		{"aaaaaaa", "commands: old: removed", "command lines"},
		{"bbbbbbb", "commands: both: removed", "command lines"},
		{"bbbbbbb", "commands: new: removed", "command lines"},
	}, compareWithReleases(releases, withCommands()))

	require.NoError(t, os.Remove(filepath.Join(folder, "bbbbbbb", "tools.txt")))
	_, err = readReleases(folder)
	assert.ErrorContains(t, err, "reading the record of release bbbbbbb", "a part of a record is missing")
}

func TestJudge_AnExceptionHoldsOnlyForItsReleases(t *testing.T) {
	const change = "commands: p --x: removed"
	found := []breakage{{"old", change, "command lines"}, {"new", change, "command lines"}}
	since := func(releases ...string) []exception {
		return []exception{{Releases: releases, Changes: []string{change}}}
	}
	assert.ErrorContains(t, judge(found, nil), change+"\n    This would break command lines written for old")
	assert.ErrorContains(t, judge(found, since("old")), "written for new")
	assert.NoError(t, judge(found, since("old", "new")))
	assert.ErrorContains(t, judge(found[:1], since("old", "new")), "lists a change that was not found since new")
}

func TestReadExceptions_WithoutAReasonOrARelease_IsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"- {changes: [x], releases: [f463fdf]}": "exception 1 has no reason",
		"- {changes: [x], reason: harmless}":    "exception 1 has no releases",
	} {
		file := filepath.Join(t.TempDir(), "exceptions.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		_, err := readExceptions(file)
		assert.ErrorContains(t, err, want)
	}
}
