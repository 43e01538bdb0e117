package main

import (
	"context"
	_ "embed"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

//go:embed public_names.py
var pythonProbe string

// readPython reads the public names of the Python package, with the parameters of its functions.
func readPython(ctx context.Context, root string) (promises, error) {
	cmd := exec.CommandContext(ctx, "python3", "-B", "-c", pythonProbe, "omnia_sandboxes")
	cmd.Dir = filepath.Join(root, "clients/python")
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(root, "bin/python")) // its dependencies
	text, err := output(cmd)
	return parsePromises(string(text)), err
}

// readTypeScript reads the public names of the TypeScript package from its declarations, which `make test-clients` keeps up to date.
func readTypeScript(_ context.Context, root string) (promises, error) {
	folder := os.DirFS(filepath.Join(root, "clients/typescript"))
	modules := map[string]string{}
	for _, pattern := range []string{"*.d.ts", "types/*.d.ts"} {
		files, err := fs.Glob(folder, pattern)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			text, err := fs.ReadFile(folder, file)
			if err != nil {
				return nil, err
			}
			modules[strings.TrimSuffix(file, ".d.ts")] = string(text)
		}
	}
	return ofModules(modules), nil
}

var (
	exportLine = regexp.MustCompile(
		`^export (?:declare )?(class|type|interface|function|const) (\w+)(?: (extends \w+)| = (\w+) &)?`)
	reexportLine = regexp.MustCompile(`^export (?:\*|\{(.*)\}) from "\./([\w/-]+)\.js"`)
	memberLine   = regexp.MustCompile(`^((?:    )+)(?:static |readonly )*(\w+|\[Symbol\.\w+\])\??[:(]`)
	// intersectionLine ends an object type that also has the members of a named type.
	intersectionLine = regexp.MustCompile(`^((?:    )*)\} & (\w+)`)
)

// ofModules returns the promises of a package's declarations, which are given by the paths of their modules. Programs
// can import only what index exports, but they use the other modules' classes and types through it.
func ofModules(modules map[string]string) promises {
	out := promises{}
	for _, name := range exportsOf(modules, "index") {
		out["export "+name] = ""
	}
	for _, module := range slices.Sorted(maps.Keys(modules)) {
		out.addDeclarations(modules[module])
	}
	return out
}

func exportsOf(modules map[string]string, module string) []string {
	var names []string
	for line := range strings.Lines(modules[module]) {
		if export := exportLine.FindStringSubmatch(line); export != nil {
			names = append(names, export[2])
		}
		switch reexport := reexportLine.FindStringSubmatch(line); {
		case reexport == nil:
		case reexport[1] == "":
			names = append(names, exportsOf(modules, reexport[2])...)
		default:
			for entry := range strings.SplitSeq(reexport[1], ",") {
				words := strings.Fields(entry) // "A" or "A as B"
				names = append(names, words[len(words)-1])
			}
		}
	}
	return names
}

// addDeclarations adds the exports of a file that tsc has written, and their members. It leaves out the functions and
// constants that the package does not export. It relies on tsc's indentation of four spaces.
func (p promises) addDeclarations(text string) {
	var path []string
	for line := range strings.Lines(text) {
		if export := exportLine.FindStringSubmatch(line); export != nil {
			kind, name := export[1], export[2]
			path = nil
			if _, public := p["export "+name]; public || kind != "function" && kind != "const" {
				path = []string{name}
				p[name] = strings.TrimSpace(kind + " " + export[3] + export[4])
			}
		}
		if part := intersectionLine.FindStringSubmatch(line); part != nil && len(part[1])/4 < len(path) {
			p[strings.Join(path[:len(part[1])/4+1], ".")+".&"+part[2]] = ""
		}
		member := memberLine.FindStringSubmatch(line)
		if member == nil || len(member[1])/4 > len(path) {
			continue
		}
		path = append(path[:len(member[1])/4], member[2])
		p[strings.Join(path, ".")] = ""
	}
}
