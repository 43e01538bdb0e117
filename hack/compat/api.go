package main

import (
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/types"
	"os/exec"
	"strconv"
	"strings"
)

// readAPI reads the schemas of the OpenAPI document, the defaults that the server applies, and the resources that it serves.
func readAPI(ctx context.Context, root string) (promises, error) {
	text, err := output(goCommand(ctx, root, "run", "hack/compat/apiprobe/main.go"))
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
	err = walkPackages(root, out.addResources)
	return out, err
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

// addResources adds the keys of a package's maps of storages, from which the server builds its routes. The server
// itself starts only in a cluster.
func (p promises) addResources(files []*ast.File) {
	for _, file := range files {
		for node := range ast.Preorder(file) {
			literal, ok := node.(*ast.CompositeLit)
			if !ok || literal.Type == nil || types.ExprString(literal.Type) != "map[string]rest.Storage" {
				continue
			}
			for _, entry := range literal.Elts {
				if resource, err := strconv.Unquote(types.ExprString(entry.(*ast.KeyValueExpr).Key)); err == nil {
					p["route "+resource] = ""
				}
			}
		}
	}
}
