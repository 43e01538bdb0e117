package kubelet

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// findImage returns the image that a reference names, by its tag or by its digest.
func (k *Kubelet) findImage(reference string) (Image, bool) {
	for name, image := range k.Images {
		if imageID(name) == imageID(reference) {
			return image, true
		}
	}
	return Image{}, false
}

// imageID returns REPOSITORY@DIGEST, as containerd reports a pulled image. A tag's digest is the hash of its reference.
func imageID(reference string) string {
	repository, digest, pinned := strings.Cut(reference, "@")
	if !pinned {
		digest = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(reference)))
	}
	if colon := strings.LastIndex(repository, ":"); colon > strings.LastIndex(repository, "/") {
		repository = repository[:colon]
	}
	return repository + "@" + digest
}
