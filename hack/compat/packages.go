package main

import (
	"context"
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

//go:embed public_names.py
var pythonProbe string

// readPython reads the public names of the Python package, with the parameters of its functions.
func readPython(ctx context.Context, root string) (promises, error) {
	cmd := exec.CommandContext(ctx, "python3", "-B", "-c", pythonProbe, "omnia_sandboxes")
	cmd.Dir = filepath.Join(root, "clients/python")
	text, err := output(cmd)
	return parsePromises(string(text)), err
}

// readTypeScript reads the public names of the TypeScript package from its declarations, which `make test-clients` keeps up to date.
func readTypeScript(_ context.Context, root string) (promises, error) {
	files, err := filepath.Glob(filepath.Join(root, "clients/typescript/*.d.ts"))
	if err != nil {
		return nil, err
	}
	out := promises{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		out.addDeclarations(string(text))
	}
	return out, nil
}

var (
	exportLine = regexp.MustCompile(`^export (?:declare )?(class|type|interface|function|const) (\w+)(?: (extends \w+)| = (\w+) &)?`)
	memberLine = regexp.MustCompile(`^((?:    )+)(?:static |readonly )*(\w+|\[Symbol\.\w+\])\??[:(]`)
)

// addDeclarations adds the exports of a file that tsc has written, and their members. It relies on tsc's indentation of four spaces.
func (p promises) addDeclarations(text string) {
	var path []string
	for line := range strings.Lines(text) {
		if export := exportLine.FindStringSubmatch(line); export != nil {
			path = []string{export[2]}
			p[export[2]] = strings.TrimSpace(export[1] + " " + export[3] + export[4])
		}
		member := memberLine.FindStringSubmatch(line)
		if member == nil || len(member[1])/4 > len(path) {
			continue
		}
		path = append(path[:len(member[1])/4], member[2])
		p[strings.Join(path, ".")] = ""
	}
}
