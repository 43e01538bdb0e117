package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// apiProbe is compiled against the tree that is read, which may be another release's.
//
//go:embed apiprobe/main.go
var apiProbe []byte

// readAPI reads the schemas of the OpenAPI document, the defaults that the server applies, and the resources that it serves.
func readAPI(ctx context.Context, root string) (promises, error) {
	text, err := runProbe(ctx, root)
	if err != nil {
		return nil, err
	}
	var api struct {
		Schemas  map[string]*schema
		Defaults map[string]string
	}
	if err := json.Unmarshal(text, &api); err != nil {
		return nil, err
	}
	out := promises{}
	for name, s := range api.Schemas {
		out.addSchema(name, s, !strings.HasSuffix(name, "Status"))
	}
	for field, value := range api.Defaults {
		out[field] += ", default " + value
	}
	return out, addResources(out, root)
}

func runProbe(ctx context.Context, root string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "compat-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	file := filepath.Join(dir, "main.go")
	if err := os.WriteFile(file, apiProbe, 0o644); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "go", "run", file)
	cmd.Dir, cmd.Env = root, goEnvironment()
	return output(cmd)
}

// output returns what a command prints, or an error with what it has complained of.
func output(cmd *exec.Cmd) ([]byte, error) {
	var complaint strings.Builder
	cmd.Stderr = &complaint
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("running %s: %w\n%s", cmd.Args[0], err, &complaint)
	}
	return text, nil
}

// addResources adds the keys of the server's maps of storages, from which it builds its routes. The server itself starts only in a cluster.
func addResources(to promises, root string) error {
	files, err := filepath.Glob(filepath.Join(root, "pkg/apiserver/*.go"))
	if err != nil {
		return err
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			literal, ok := node.(*ast.CompositeLit)
			if !ok || literal.Type == nil || types.ExprString(literal.Type) != "map[string]rest.Storage" {
				continue
			}
			for _, entry := range literal.Elts {
				if resource, err := strconv.Unquote(types.ExprString(entry.(*ast.KeyValueExpr).Key)); err == nil {
					to["route "+resource] = ""
				}
			}
		}
	}
	return nil
}
