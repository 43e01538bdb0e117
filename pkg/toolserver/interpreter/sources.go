package interpreter

import (
	"embed"
	"io/fs"
	"strings"
)

//go:embed bootstrap.py
var bootstrap string

//go:embed sandbox_kernel/*.py
var kernelFiles embed.FS

// kernelSources returns the source of each module of sandbox_kernel by its name, for bootstrap to load.
func kernelSources() map[string]string {
	moduleName := strings.NewReplacer("/__init__.py", "", ".py", "", "/", ".")
	sources := map[string]string{}
	paths, _ := fs.Glob(kernelFiles, "*/*.py") // the pattern is valid
	for _, path := range paths {
		source, _ := kernelFiles.ReadFile(path) // it is embedded
		sources[moduleName.Replace(path)] = string(source)
	}
	return sources
}
