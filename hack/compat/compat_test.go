package main

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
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

func TestAddHelp(t *testing.T) {
	got := promises{}
	assert.Equal(t, []string{"ls"}, got.addHelp("p", `Aliases:
  p, q

Available Commands:
  help   Help
  ls     List

Flags:
      --all                Show all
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

func TestDiffGo(t *testing.T) {
	compiled := func(path, source string) *types.Package {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "p.go", "package p\n"+source, 0)
		require.NoError(t, err)
		p, err := new(types.Config).Check(module+"/"+path, files, []*ast.File{file}, nil)
		require.NoError(t, err)
		return p
	}
	const one, two = "type I interface{ A() }\n", "type I interface{ A(); B() }\n"
	released := []*types.Package{compiled("pkg/a", one+"func Old() {}"), compiled("generated/b", one), compiled("pkg/gone", "")}
	offered := []*types.Package{compiled("pkg/a", two+"func New() {}"), compiled("generated/b", two)}
	assert.ElementsMatch(t, []string{"go: pkg/a.I.B: added", "go: pkg/a.Old: removed", "go: pkg/gone: removed"}, changes(diffGo(released, offered)))
}

func TestJudge(t *testing.T) {
	found := []breakage{{"commands: p --x: removed", "command lines"}}
	assert.ErrorContains(t, judge(found, nil), "commands: p --x: removed\n    This would break command lines")
	assert.NoError(t, judge(found, []string{found[0].change}))
	assert.ErrorContains(t, judge(nil, []string{found[0].change}), "lists a change that was not found")
}

func TestReadExceptions_WithoutAReason_IsRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "exceptions.yaml")
	require.NoError(t, os.WriteFile(file, []byte("- changes: [x]"), 0o644))
	_, err := readExceptions(file)
	assert.ErrorContains(t, err, "exception 1 has no reason")
}
