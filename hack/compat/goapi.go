package main

import (
	"context"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
)

const module = "github.com/altairalabs/omnia-sandboxes"

// goPackages are the parts of the Go API that the user docs import.
var goPackages = []string{"./apis/sandbox/v1alpha1", "./generated/clientset/...", "./pkg/client"}

// goCommand builds the product by its own go.mod, with the flags of all other builds, so that their cache serves.
func goCommand(ctx context.Context, root string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0", "GOFLAGS=-trimpath")
	return cmd
}

// readGo reads the exported names of goPackages from the compiler's export data.
func readGo(ctx context.Context, root string) (promises, error) {
	args := append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, goPackages...)
	list, err := output(goCommand(ctx, root, args...))
	if err != nil {
		return nil, err
	}
	out := promises{}
	for line := range strings.Lines(string(list)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		open := func(string) (io.ReadCloser, error) { return os.Open(file) }
		loaded, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
		if err != nil {
			return nil, fmt.Errorf("loading %s: %w", path, err)
		}
		out.addPackage(loaded)
	}
	return out, nil
}

// addPackage adds the exported names of a package, with the fields and methods of its types.
func (p promises) addPackage(from *types.Package) {
	prefix := strings.TrimPrefix(from.Path(), module+"/") + " "
	for _, name := range from.Scope().Names() {
		object := from.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		if _, isType := object.(*types.TypeName); !isType {
			p[prefix+name] = describeType(object.Type())
			continue
		}
		p[prefix+name] = "type"
		for _, member := range membersOf(object.Type()) {
			if member.Exported() {
				p[prefix+name+"."+member.Name()] = describeType(member.Type())
			}
		}
	}
}

func membersOf(t types.Type) []types.Object {
	var members []types.Object
	if structure, ok := t.Underlying().(*types.Struct); ok {
		for field := range structure.Fields() {
			members = append(members, field)
		}
	}
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	for method := range types.NewMethodSet(t).Methods() {
		members = append(members, method.Obj())
	}
	return members
}

// describeType leaves out what callers do not depend on: the names of parameters, and the paths of packages.
func describeType(t types.Type) string {
	if signature, ok := t.(*types.Signature); ok {
		params := unnamed(signature.Params())
		results := unnamed(signature.Results())
		t = types.NewSignatureType(nil, nil, nil, params, results, signature.Variadic())
	}
	return types.TypeString(t, (*types.Package).Name)
}

func unnamed(tuple *types.Tuple) *types.Tuple {
	var variables []*types.Var
	for variable := range tuple.Variables() {
		variables = append(variables, types.NewParam(token.NoPos, nil, "", variable.Type()))
	}
	return types.NewTuple(variables...)
}
