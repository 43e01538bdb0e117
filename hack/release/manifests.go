package main

import (
	"fmt"
	"os"
	"path/filepath"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

// writeManifests renders the overlays with the release's images, and returns the files that it wrote.
func (r *release) writeManifests(images map[string]string) ([]file, error) {
	// Kustomize takes no absolute path, so the kustomizations are written beside a copy.
	if err := os.CopyFS(filepath.Join(r.work, "manifests"), os.DirFS(filepath.Join(r.root, "manifests"))); err != nil {
		return nil, err
	}
	var renamed []types.Image
	for _, program := range imagePrograms {
		renamed = append(renamed, types.Image{Name: program, NewName: images[program]})
	}
	components := []string{
		"manifests/components/acquire-for-serviceaccounts",
		"manifests/components/gateway",
		"manifests/components/snapshot-store",
	}
	var files []file
	for name, kustomization := range map[string]types.Kustomization{
		"install.yaml":    {Resources: []string{"manifests/overlays/embedded"}, Components: components, Images: renamed},
		"install-ha.yaml": {Resources: []string{"manifests/overlays/ha"}, Components: components, Images: renamed},
		"omnia-crds.yaml": {Resources: []string{"manifests/omnia-crds"}},
	} {
		if err := writeYAML(filepath.Join(r.work, "kustomization.yaml"), kustomization); err != nil {
			return nil, err
		}
		content, err := kustomize(r.work)
		if err != nil {
			return nil, fmt.Errorf("rendering %s: %w", name, err)
		}
		if err := os.WriteFile(r.output(name), content, 0o644); err != nil {
			return nil, err
		}
		files = append(files, file{name, 0o644, content})
	}
	return files, nil
}

// kustomize does what `kubectl kustomize` does.
func kustomize(folder string) ([]byte, error) {
	settings := krusty.MakeDefaultOptions()
	settings.Reorder = krusty.ReorderOptionLegacy // the namespace comes before its objects
	objects, err := krusty.MakeKustomizer(settings).Run(filesys.MakeFsOnDisk(), folder)
	if err != nil {
		return nil, err
	}
	return objects.AsYaml()
}

func writeYAML(path string, value any) error {
	content, err := yaml.Marshal(value)
	if err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}
