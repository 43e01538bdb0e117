package main

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// backend is the build backend that pyproject.toml names. Its version is fixed, because it is written into the wheel.
const backend = "flit_core==4.2.0"

var (
	pythonPhases     = map[string]string{"alpha": "a", "beta": "b", "rc": "rc", "dev": ".dev"}
	pythonPrerelease = regexp.MustCompile(`^(alpha|beta|rc|dev)[.-]?(0|[1-9]\d*)?$`)
	versionWord      = regexp.MustCompile(`[a-z0-9]+`)
	versionLine      = regexp.MustCompile(`(?m)^__version__ = .*`)
)

// pythonVersion spells a semantic version as PEP 440 demands. A pre-release that has no such spelling becomes a
// development release with a local label, which also sorts before the release.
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

// writeWheel builds the Python package from a copy that has the release's version, the README and the license.
func (r *release) writeWheel(ctx context.Context, readme []byte) error {
	files, err := readPythonPackage(filepath.Join(r.root, "clients", "python"))
	if err != nil {
		return err
	}
	version := fmt.Appendf(nil, "__version__ = %q", pythonVersion(r.version))
	for i, f := range files {
		files[i].content = versionLine.ReplaceAll(f.content, version)
	}
	source := filepath.Join(r.work, "python")
	for _, f := range append(files, r.license, file{"README.md", 0o644, readme}) {
		path := filepath.Join(source, f.name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, f.content, 0o644); err != nil {
			return err
		}
	}
	installed, err := r.installBackend(ctx)
	if err != nil {
		return err
	}
	env := []string{"PYTHONPATH=" + installed, fmt.Sprint("SOURCE_DATE_EPOCH=", archiveTime.Unix())}
	return runPython(ctx, env, "python3", "-m", "flit_core.wheel", "--outdir", r.output("."), source)
}

// readPythonPackage reads the manifest, and the sources of the package and of all its subpackages.
func readPythonPackage(folder string) ([]file, error) {
	names := []string{"pyproject.toml", "omnia_sandboxes/py.typed"}
	err := fs.WalkDir(os.DirFS(folder), "omnia_sandboxes", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".py") {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return readMatching(folder, names...)
}

// installBackend returns the folder that has the backend. Only the first release of a user needs the network for it.
func (r *release) installBackend(ctx context.Context) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	folder := filepath.Join(cache, "omnia-sandboxes", backend)
	if _, err := os.Stat(filepath.Join(folder, "flit_core")); err == nil {
		return folder, nil
	}
	venv := filepath.Join(r.work, "venv")
	if err := runPython(ctx, nil, "python3", "-m", "venv", venv); err != nil {
		return "", err
	}
	return folder, runPython(ctx, nil, filepath.Join(venv, "bin", "pip"), "install", "--target", folder, backend)
}

func runPython(ctx context.Context, env []string, args ...string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(os.Environ(), env...)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: the wheel needs Python 3.15 or later with venv\n%s",
			strings.Join(args, " "), err, output)
	}
	return nil
}
