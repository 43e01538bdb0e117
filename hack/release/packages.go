package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// writePackages writes the Python and npm packages.
func (r *release) writePackages(ctx context.Context) error {
	readme, err := os.ReadFile(filepath.Join(r.root, "clients", "README.md"))
	if err != nil {
		return err
	}
	return errors.Join(r.writeWheel(ctx, readme), r.writeNPMPackage(readme))
}

// writeNPMPackage archives the source files, so a release needs no npm. It writes into a folder of its own, because the
// chart has the same file name.
func (r *release) writeNPMPackage(readme []byte) error {
	folder, version := filepath.Join(r.root, "clients", "typescript"), strings.TrimPrefix(r.version, "v")
	manifest, err := os.ReadFile(filepath.Join(folder, "package.json"))
	if err != nil {
		return err
	}
	var all map[string]any
	var listed struct{ Files []string }
	if err := cmp.Or(json.Unmarshal(manifest, &all), json.Unmarshal(manifest, &listed)); err != nil {
		return fmt.Errorf("reading package.json: %w", err)
	}
	all["version"] = version
	delete(all, "scripts")
	delete(all, "devDependencies")
	if manifest, err = json.MarshalIndent(all, "", "  "); err != nil {
		return err
	}
	files, err := readListed(folder, listed.Files)
	if err != nil {
		return err
	}
	files = append(files, file{"package.json", 0o644, manifest}, r.license, file{"README.md", 0o644, readme})
	content, err := archive("package", files)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(r.output("npm"), 0o755); err != nil {
		return err
	}
	return os.WriteFile(r.output("npm/omnia-sandboxes-"+version+".tgz"), content, 0o644)
}

// readListed reads the files that a package.json lists. A pattern that starts with "!" excludes earlier matches.
func readListed(folder string, patterns []string) ([]file, error) {
	var files []file
	for _, pattern := range patterns {
		if excluded, found := strings.CutPrefix(pattern, "!"); found {
			files = slices.DeleteFunc(files, func(f file) bool {
				matches, _ := path.Match(excluded, f.name)
				return matches
			})
			continue
		}
		matched, err := readMatching(folder, pattern)
		if err != nil {
			return nil, err
		}
		files = append(files, matched...)
	}
	return files, nil
}

// readMatching reads the files that match the patterns. Each pattern must match at least one.
func readMatching(folder string, patterns ...string) ([]file, error) {
	var files []file
	for _, pattern := range patterns {
		names, err := fs.Glob(os.DirFS(folder), pattern)
		if len(names) == 0 {
			return nil, fmt.Errorf("looking for %s in %s: %w", pattern, folder, cmp.Or(err, fs.ErrNotExist))
		}
		for _, name := range names {
			content, err := os.ReadFile(filepath.Join(folder, name))
			if err != nil {
				return nil, err
			}
			files = append(files, file{name, 0o644, content})
		}
	}
	return files, nil
}
