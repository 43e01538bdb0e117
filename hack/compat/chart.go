package main

import (
	"context"
	"os"
	"path/filepath"

	"sigs.k8s.io/yaml"
)

// readChart reads which values the Helm chart accepts, and their defaults.
func readChart(_ context.Context, root string) (promises, error) {
	var accepted schema
	var defaults any
	for file, into := range map[string]any{"values.schema.json": &accepted, "values.yaml": &defaults} {
		text, err := os.ReadFile(filepath.Join(root, "hack/release/chart", file))
		if err != nil {
			return nil, err
		}
		if err := yaml.Unmarshal(text, into); err != nil {
			return nil, err
		}
	}
	out := promises{}
	out.addSchema("values", &accepted, false) // values.yaml has all that is required
	for name, definition := range accepted.Definitions {
		out.addSchema("definition "+name, definition, false)
	}
	out.addValues("default of values", defaults)
	return out, nil
}
