package main

import (
	"archive/zip"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const (
	wheelMetadata = `Metadata-Version: 2.1
Name: omnia-sandboxes
Version: %s
Summary: Run commands and work with files in Omnia sandboxes on Kubernetes
License: Apache-2.0
Requires-Python: >=3.9
Description-Content-Type: text/markdown

%s`
	wheelFormat = "Wheel-Version: 1.0\nGenerator: omnia-sandboxes\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
)

var (
	pythonPhases     = map[string]string{"alpha": "a", "beta": "b", "rc": "rc", "dev": ".dev"}
	pythonPrerelease = regexp.MustCompile(`^(alpha|beta|rc|dev)[.-]?(0|[1-9]\d*)?$`)
	versionWord      = regexp.MustCompile(`[a-z0-9]+`)
)

// writePackages writes the Python and npm packages. Both are plain archives of source files, so a release needs neither Python nor npm.
func (r *release) writePackages(license []byte) error {
	readme, err := os.ReadFile(filepath.Join(r.root, "clients", "README.md"))
	if err != nil {
		return err
	}
	return errors.Join(r.writeWheel(license, readme), r.writeNPMPackage(license, readme))
}

// pythonVersion spells a semantic version as PEP 440 demands. A pre-release that has no such spelling becomes a development release with
// a local label, which also sorts before the release.
func pythonVersion(version string) string {
	base, prerelease, found := strings.Cut(strings.ToLower(strings.TrimPrefix(version, "v")), "-")
	if !found {
		return base
	}
	if match := pythonPrerelease.FindStringSubmatch(prerelease); match != nil {
		return base + pythonPhases[match[1]] + cmp.Or(match[2], "0")
	}
	return strings.TrimSuffix(base+".dev0+"+strings.Join(versionWord.FindAllString(prerelease, -1), "."), "+")
}

func (r *release) writeWheel(license, readme []byte) error {
	files, err := readMatching(filepath.Join(r.root, "clients", "python"), "omnia_sandboxes/*.py", "omnia_sandboxes/py.typed")
	if err != nil {
		return err
	}
	version := pythonVersion(r.version)
	name := "omnia_sandboxes-" + version
	info := name + ".dist-info/"
	files = append(files,
		file{info + "LICENSE", 0o644, license},
		file{info + "METADATA", 0o644, fmt.Appendf(nil, wheelMetadata, version, readme)},
		file{info + "WHEEL", 0o644, []byte(wheelFormat)},
	)
	var record []byte
	for _, f := range files {
		sum := sha256.Sum256(f.content)
		record = fmt.Appendf(record, "%s,sha256=%s,%d\n", f.name, base64.RawURLEncoding.EncodeToString(sum[:]), len(f.content))
	}
	wheel, err := zipArchive(append(files, file{info + "RECORD", 0o644, append(record, info+"RECORD,,\n"...)}))
	if err != nil {
		return err
	}
	return os.WriteFile(r.output(name+"-py3-none-any.whl"), wheel, 0o644)
}

// writeNPMPackage writes into a folder of its own, because the chart has the same file name.
func (r *release) writeNPMPackage(license, readme []byte) error {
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
	files, err := readMatching(folder, listed.Files...)
	if err != nil {
		return err
	}
	files = append(files, file{"package.json", 0o644, manifest}, file{"LICENSE", 0o644, license}, file{"README.md", 0o644, readme})
	content, err := archive("package", files)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(r.output("npm"), 0o755); err != nil {
		return err
	}
	return os.WriteFile(r.output("npm/omnia-sandboxes-"+version+".tgz"), content, 0o644)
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

func zipArchive(files []file) ([]byte, error) {
	var zipped bytes.Buffer
	w := zip.NewWriter(&zipped)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.name, Method: zip.Deflate, Modified: archiveTime}
		header.SetMode(fs.FileMode(f.mode))
		entry, err := w.CreateHeader(header)
		if err != nil {
			return nil, err
		}
		if _, err := entry.Write(f.content); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return zipped.Bytes(), nil
}
