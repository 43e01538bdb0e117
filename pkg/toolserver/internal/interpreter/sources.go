package interpreter

import (
	"embed"
	"encoding/json"
	"io/fs"
	"strings"
)

//go:embed bootstrap.py
var bootstrap string

//go:embed sandbox_kernel/*.py
var kernelFiles embed.FS

//go:embed kernel.cjs
var nodeKernel string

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

func jsonLine(message any) []byte {
	line, _ := json.Marshal(message) // strings and numbers cannot fail
	return append(line, '\n')
}

func encodeAsJSON(e execution) []byte {
	return jsonLine(map[string]any{"code": e.Code, "language": e.Language, "env": e.Env, "e2b": e.E2B, "mark": e.mark})
}

func encodeForPython(e execution) []byte {
	if e.count == 1 {
		return append(jsonLine(kernelSources()), encodeAsJSON(e)...)
	}
	return encodeAsJSON(e)
}
