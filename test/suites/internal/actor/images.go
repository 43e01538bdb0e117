package actor

import (
	"crypto/rand"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/require"
)

const (
	ContainerdSocket = "/run/omnia-cluster/containerd.sock"
	NodeImages       = "ctr --address " + ContainerdSocket + " --namespace k8s.io images "
)

func (p Person) BusyboxArchive() string { return filepath.Join(p.Info.Dir, "images", "busybox.tar") }

// WithNewID returns an image that differs from the archive's only in its history.
func (p Person) WithNewID(archive string) v1.Image {
	image, err := tarball.ImageFromPath(archive, nil)
	require.NoError(p.T, err)
	image, err = mutate.Append(image, mutate.Addendum{History: v1.History{Comment: rand.Text(), EmptyLayer: true}})
	require.NoError(p.T, err)
	return image
}

func (p Person) Loads(tag string, image v1.Image) {
	reference, err := name.NewTag(tag)
	require.NoError(p.T, err)
	file := filepath.Join(p.T.TempDir(), "image.tar")
	require.NoError(p.T, tarball.WriteToFile(file, reference, image))
	p.Does(`go -C "$ROOT" run ./hack/cluster load "$1"`, file)
}
