package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const (
	module = "github.com/altairalabs/omnia-sandboxes"
	// goRecord is the file of a record that has the types of the released packages, in the form that apidiff compares.
	goRecord = "go.exportdata.gz"
)

// goEnvironment builds the product by its own go.mod, with the flags of all other builds, so that their cache serves.
func goEnvironment() []string {
	return append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0", "GOFLAGS=-trimpath")
}

// loadGo returns every package of the product's module that another module can import.
func loadGo(ctx context.Context, root string) ([]*types.Package, error) {
	config := &packages.Config{Context: ctx, Dir: root, Env: goEnvironment(), Mode: packages.NeedName | packages.NeedTypes}
	loaded, err := packages.Load(config, "./...")
	if err != nil {
		return nil, fmt.Errorf("loading the Go API: %w", err)
	}
	var out []*types.Package
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("loading %s: %w", p.PkgPath, p.Errors[0])
		}
		if p.Name != "main" && !isInternal(p.Types) {
			out = append(out, p.Types)
		}
	}
	return out, nil
}

func writeGoRecord(folder string, loaded []*types.Package) error {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := errors.Join(gcexportdata.WriteBundle(w, token.NewFileSet(), loaded), w.Close()); err != nil {
		return fmt.Errorf("writing the Go API: %w", err)
	}
	return os.WriteFile(filepath.Join(folder, goRecord), packed.Bytes(), 0o644)
}

func readGoRecord(folder string) ([]*types.Package, error) {
	packed, err := os.ReadFile(filepath.Join(folder, goRecord))
	if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", goRecord, err)
	}
	released, err := gcexportdata.ReadBundle(r, token.NewFileSet(), map[string]*types.Package{})
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", goRecord, err)
	}
	return released, nil
}

// adoptAliasedTypes gives each type of an internal package the name and the package of its public alias, by which
// programs know it. apidiff then compares its fields and methods. Otherwise it would report every move as a break, and
// would overlook any later change of the type.
func adoptAliasedTypes(public []*types.Package) {
	for _, p := range public {
		for _, name := range p.Scope().Names() {
			alias, isType := p.Scope().Lookup(name).(*types.TypeName)
			if !isType || !alias.Exported() {
				continue
			}
			if named, ok := types.Unalias(alias.Type()).(*types.Named); ok && isInternal(named.Obj().Pkg()) {
				*named.Obj() = *types.NewTypeName(alias.Pos(), p, name, named.Origin())
			}
		}
	}
}

// followMovedTypes gives each released type of a dependency its new name, if the dependency has since made it an alias.
// Go did that to json.RawMessage. apidiff compares such types by name, but programs notice no difference.
func followMovedTypes(released, offered []*types.Package) {
	current := dependencyTypes(offered)
	for name, old := range dependencyTypes(released) {
		alias, found := current[name]
		if !found || !alias.IsAlias() || old.IsAlias() {
			continue
		}
		if moved, ok := types.Unalias(alias.Type()).(*types.Named); ok {
			*old = *types.NewTypeName(old.Pos(), moved.Obj().Pkg(), moved.Obj().Name(), old.Type())
		}
	}
}

// dependencyTypes returns the known types of the packages that these import from other modules, by their full names.
func dependencyTypes(public []*types.Package) map[string]*types.TypeName {
	out := map[string]*types.TypeName{}
	for _, p := range public {
		for _, imported := range p.Imports() {
			if strings.HasPrefix(imported.Path(), module+"/") {
				continue
			}
			for _, name := range imported.Scope().Names() {
				if found, isType := imported.Scope().Lookup(name).(*types.TypeName); isType {
					out[imported.Path()+"."+name] = found
				}
			}
		}
	}
	return out
}

func isInternal(p *types.Package) bool {
	return p != nil && slices.Contains(strings.Split(p.Path(), "/"), "internal")
}

func diffGo(released, offered []*types.Package) []breakage {
	adoptAliasedTypes(released)
	adoptAliasedTypes(offered)
	followMovedTypes(released, offered)
	var out []breakage
	for _, old := range released {
		path := strings.TrimPrefix(old.Path(), module+"/")
		add := func(change string) { out = append(out, breakage{change: "go: " + path + change, users: "Go programs"}) }
		i := slices.IndexFunc(offered, func(p *types.Package) bool { return p.Path() == old.Path() })
		if i < 0 {
			add(": removed")
			continue
		}
		for _, change := range apidiff.Changes(old, offered[i]).Changes {
			// Each new resource adds methods to the generated interfaces, as in client-go. Programs call these and do not implement them.
			grows := strings.HasPrefix(path, "generated/") && strings.HasSuffix(change.Message, ": added")
			if !change.Compatible && !grows {
				add("." + change.Message)
			}
		}
	}
	return out
}
