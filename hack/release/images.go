package main

import (
	"cmp"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	// noRegistry does not resolve, so a node can never pull a stranger's image of the same name.
	noRegistry = "sandbox.omnia"
	// refName is the annotation by which tools select an image of an OCI layout.
	refName = "org.opencontainers.image.ref.name"
)

func (r *release) taggedImage(program string) string {
	return cmp.Or(r.registry, noRegistry) + "/" + program + ":" + r.version + r.tagSuffix
}

func (r *release) dockerArchive(program, arch string) string {
	return r.output("images/" + program + "-" + arch + ".tar")
}

// writeImages writes the docker archives and the OCI layout. It returns, for each program, the name of its image in the manifests.
func (r *release) writeImages() (map[string]string, error) {
	oci, err := layout.Write(r.output("images/oci"), empty.Index)
	if err != nil {
		return nil, err
	}
	images := map[string]string{}
	for _, program := range imagePrograms {
		index, err := r.writeDockerArchives(program)
		if err != nil {
			return nil, err
		}
		if err := oci.AppendIndex(index, layout.WithAnnotations(map[string]string{refName: program})); err != nil {
			return nil, err
		}
		digest, err := index.Digest()
		if err != nil {
			return nil, err
		}
		images[program] = r.taggedImage(program)
		if r.registry != "" { // a node that has loaded an archive does not know the index's digest
			images[program] += "@" + digest.String()
		}
	}
	return images, nil
}

// writeDockerArchives writes a program's image for each architecture, and returns the index of these images.
func (r *release) writeDockerArchives(program string) (v1.ImageIndex, error) {
	var images []mutate.IndexAddendum
	for _, p := range r.platforms {
		if !p.hasImages() {
			continue
		}
		spec := image.Spec{Reference: r.taggedImage(program)}
		if program == tools {
			spec = image.Tools(spec.Reference)
		}
		spec.Binary = r.binary(program, p)
		spec.Arch = p.arch
		img, err := image.Build(spec)
		if err != nil {
			return nil, err
		}
		if err := image.Save(r.dockerArchive(program, p.arch), img, spec.Reference); err != nil {
			return nil, err
		}
		images = append(images, mutate.IndexAddendum{Add: plainImage{img}, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: p.os, Architecture: p.arch}}})
	}
	return mutate.AppendManifests(empty.Index, images...), nil
}

// plainImage has no artifactType in an index. Skopeo 1.9 drops that field when it pushes, which would change the index's digest.
type plainImage struct{ v1.Image }

func (plainImage) ArtifactType() (string, error) { return "", nil }
