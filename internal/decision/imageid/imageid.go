// Package imageid interprets the imageID that the kubelet reports for a container.
//
// That text is not a stable name of the image. containerd reports REPOSITORY@DIGEST with the first of all repositories
// under which the node knows the image, whichever the pod has named. If there is none, as for a loaded image, it
// reports the digest of the image's configuration. Equal digests therefore prove that two images are the same, but
// different ones prove nothing.
package imageid

import (
	"slices"
	"strings"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
)

// Same reports whether two IDs, or names with a digest, are certainly of the same image.
func Same(a, b string) bool { return digestOf(a) == digestOf(b) }

func digestOf(id string) string { return id[strings.LastIndex(id, "@")+1:] }

// nameOf returns the name under which the node that has reported an ID finds the image.
func nameOf(id string) string { return strings.TrimPrefix(id, "docker-pullable://") }

// repositoryOf returns the full name of an image's repository; empty if the name is invalid.
func repositoryOf(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return ""
	}
	return named.Name()
}

func hasDigest(image string) bool { return strings.Contains(image, "@") }

// IsOwn reports whether an ID is a digest in the repository of the image that the pod has named.
func IsOwn(image, id string) bool {
	repository := repositoryOf(image)
	return hasDigest(id) && repository != "" && repository == repositoryOf(nameOf(id))
}

// Normalize returns an ID that does not depend on which repository the node has reported.
func Normalize(image, id string) string {
	switch {
	case hasDigest(image):
		return repositoryOf(image) + "@" + digestOf(image)
	case hasDigest(id):
		return repositoryOf(image) + "@" + digestOf(id)
	}
	return id
}

// PreferOwn returns the digest in the image's own repository, if the node's status lists one together with the ID. The
// two differ if, for example, only one architecture was copied between the repositories.
func PreferOwn(image, id string, onNode []corev1.ContainerImage) string {
	for _, listed := range onNode {
		own := slices.IndexFunc(listed.Names, func(name string) bool { return IsOwn(image, name) })
		if own >= 0 && slices.Contains(listed.Names, nameOf(id)) {
			return listed.Names[own]
		}
	}
	return id
}

// Source is a way for a container to get an image.
type Source struct {
	Image      string
	PullPolicy corev1.PullPolicy
}

// Fallbacks returns the remaining ways to the image with this ID, after a container of the class has tried one in vain.
// The first way is the class's tag, the second is the node's copy, and the last is the digest in the class's
// repository. None of them pulls from another repository.
func Fallbacks(class, tried Source, id string) []Source {
	var sources []Source
	foreign := !IsOwn(class.Image, id)
	triedCopy := foreign && tried.Image == nameOf(id) && tried.PullPolicy == corev1.PullNever
	if hasDigest(class.Image) || strings.Contains(tried.Image, "sha256:") && !triedCopy {
		return nil
	}
	// Always, which admission may also have set, means that the registry must authorize every use.
	if foreign && !triedCopy && tried.PullPolicy != corev1.PullAlways && strings.Contains(id, "sha256:") {
		sources = append(sources, Source{nameOf(id), corev1.PullNever})
	}
	if hasDigest(id) {
		sources = append(sources, Source{Normalize(class.Image, id), class.PullPolicy})
	}
	return sources
}
