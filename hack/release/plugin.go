package main

import (
	"fmt"
	"os"
)

const (
	krewManifest = "sandbox.krew.yaml"
	// completion is what kubectl runs to complete the plugin's arguments.
	completion = "#!/bin/sh\nexec kubectl sandbox __complete \"$@\"\n"
)

type object = map[string]any

// writePlugin writes the plugin's archive for each platform, and the manifest by which krew installs them.
func (r *release) writePlugin() error {
	var downloads []object
	for _, p := range r.platforms {
		binary, err := os.ReadFile(r.binary(plugin, p))
		if err != nil {
			return err
		}
		packed, err := archive(".", []file{
			{p.executable(plugin), 0o755, binary},
			{"kubectl_complete-sandbox", 0o755, []byte(completion)},
			r.license,
		})
		if err != nil {
			return err
		}
		name := fmt.Sprintf("%s_%s_%s.tar.gz", plugin, p.os, p.arch)
		if err := os.WriteFile(r.output(name), packed, 0o644); err != nil {
			return err
		}
		downloads = append(downloads, object{
			"selector": object{"matchLabels": object{"os": p.os, "arch": p.arch}},
			"uri":      fmt.Sprintf("https://%s/releases/download/%s/%s", module, r.version, name),
			"sha256":   checksum(packed),
			"bin":      p.executable(plugin),
		})
	}
	return writeYAML(r.output(krewManifest), object{
		"apiVersion": "krew.googlecontainertools.github.com/v1alpha2",
		"kind":       "Plugin",
		"metadata":   object{"name": "sandbox"},
		"spec": object{
			"version":          r.version,
			"homepage":         "https://" + module,
			"shortDescription": "Run commands in Omnia sandboxes",
			"description":      "Gets a sandbox, runs commands in it, and says why a sandbox is not ready.",
			"platforms":        downloads,
		},
	})
}
