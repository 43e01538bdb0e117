package main

import (
	"embed"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

const chartName = "omnia-sandboxes"

// optionalComponents are those that a value adds, and that no manifest of the release has.
var optionalComponents = []string{"agent-sessions", "audit-log", "openshift", "servicemonitor", "alerts", "dashboard"}

// chartSource repeats no object, so it cannot drift from the overlays. Its templates read the release's manifests and set the fields that have values.
//
//go:embed all:chart
var chartSource embed.FS

// writeChart packs the chart's source together with the given files.
func (r *release) writeChart(images map[string]string, files []file) error {
	version := strings.TrimPrefix(r.version, "v")
	marks := strings.NewReplacer("@VERSION@", version,
		"@SERVER_IMAGE@", images[server], "@TOOLS_IMAGE@", images[tools], "@EGRESS_IMAGE@", images[egress], "@GATEWAY_IMAGE@", images[gateway])
	for _, component := range optionalComponents {
		objects, err := kustomize(filepath.Join(r.root, "manifests/components", component))
		if err != nil {
			return err
		}
		files = append(files, file{component + ".yaml", 0o644, objects})
	}
	err := fs.WalkDir(chartSource, "chart", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := chartSource.ReadFile(name)
		if err != nil {
			return err
		}
		files = append(files, file{strings.TrimPrefix(name, "chart/"), 0o644, []byte(marks.Replace(string(content)))})
		return nil
	})
	if err != nil {
		return err
	}
	packed, err := archive(chartName, files)
	if err != nil {
		return err
	}
	return os.WriteFile(r.chartFile(), packed, 0o644)
}

func (r *release) chartFile() string {
	return r.output(chartName + "-" + strings.TrimPrefix(r.version, "v") + ".tgz")
}
