package evaluation

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// LogsInToRegistry returns the lines with which the providers read all images from the cluster's registry, as the
// mirror of those that are loaded on the node.
func LogsInToRegistry(e actor.Evaluator) string {
	registry, folder := e.ClustersRegistry(), e.T.TempDir()
	login := base64.StdEncoding.EncodeToString([]byte(info.RegistryUser + ":" + registry.Password))
	config := fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, registry.Host, login)
	require.NoError(e.T, os.WriteFile(filepath.Join(folder, "config.json"), config, 0o600))
	return fmt.Sprintf(`export DOCKER_CONFIG=%[1]q XDG_CACHE_HOME=%[1]q REQUESTS_CA_BUNDLE=%[2]q
		export OMNIA_SANDBOX_REGISTRY_MIRRORS=sandbox.omnia=%[3]s/loaded,docker.io=%[3]s/hub
		`, folder, e.Info.PKI("ca.crt"), registry.Host)
}

// MirrorsConfig pushes only the configuration of an image.
func MirrorsConfig(e actor.Evaluator, from v1.Image, repository string) {
	file, err := from.ConfigFile()
	require.NoError(e.T, err)
	registry := e.ClustersRegistry()
	registry.Write(registry.Host+"/"+repository, extend(e, empty.Image, file.Config, nil))
}

// AppImage returns framework.AppImage.
func AppImage(e actor.Evaluator) v1.Image {
	archives, err := e.BuildTaskImages(e.T.Context())
	require.NoError(e.T, err)
	return e.WithNewID(archives[1])
}

const usualPath = "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

type imageFile struct {
	name, text string
	mode       int64
	owner      int
}

// extend returns an image with another layer and configuration. The name of a folder ends with a slash.
func extend(e actor.Evaluator, base v1.Image, config v1.Config, files []imageFile) v1.Image {
	var layer bytes.Buffer
	entries := tar.NewWriter(&layer)
	for _, f := range files {
		header := &tar.Header{Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner, Size: int64(len(f.text))}
		require.NoError(e.T, entries.WriteHeader(header))
		_, err := entries.Write([]byte(f.text))
		require.NoError(e.T, err)
	}
	require.NoError(e.T, entries.Close())
	added, err := tarball.LayerFromOpener(static.NewLayer(layer.Bytes(), types.DockerUncompressedLayer).Uncompressed)
	require.NoError(e.T, err)
	extended, err := mutate.Append(base, mutate.Addendum{Layer: added, History: v1.History{Comment: rand.Text()}})
	require.NoError(e.T, err)
	file, err := extended.ConfigFile()
	require.NoError(e.T, err)
	file.Config = config
	file.OS = "linux"
	file.Architecture = runtime.GOARCH
	extended, err = mutate.ConfigFile(extended, file)
	require.NoError(e.T, err)
	return extended
}

// PushesTaskImages returns the beginning of their names, which the tests of scores get as TEST_IMAGES.
func PushesTaskImages(e actor.Evaluator) string {
	require.NoError(e.T, e.LoadBusyboxImage(e.T.Context()))
	plain := v1.Config{Env: []string{usualPath}, Cmd: []string{"sh"}}
	small := extend(e, e.WithNewID(e.BusyboxArchive()), plain, []imageFile{
		{name: "bin/", mode: 0o755}, {name: "etc/", mode: 0o755}, {name: "home/", mode: 0o755},
		{name: "root/", mode: 0o700}, {name: "tmp/", mode: 0o1777},
		{name: "etc/passwd", mode: 0o644, text: "root:x:0:0::/root:/bin/sh\nwww-data:x:33:33::/var/www:/bin/sh\n"},
		{name: "etc/group", mode: 0o644, text: "root:x:0:\nwww-data:x:33:\nstaff:x:50:www-data\n"},
		{name: "of-nobody", mode: 0o444, owner: 65534},
	})
	service := v1.Config{
		Env: []string{usualPath, "SITE=shop"}, User: "www-data", WorkingDir: "/tmp", Cmd: []string{"sleep", "600"},
		Entrypoint:  []string{"sh", "-c", `sleep 2; echo $(id -un) "$@" >/tmp/entered; exec "$@"`, "-"},
		Healthcheck: &v1.HealthConfig{Test: []string{"CMD-SHELL", "test -s /tmp/entered"}, Interval: time.Second},
	}
	app, registry := AppImage(e), e.ClustersRegistry()
	prefix := registry.Host + "/tasks/" + strings.ToLower(rand.Text())
	for repository, content := range map[string]v1.Image{
		"small":         small,
		"small-service": extend(e, small, service, nil),
		"from-windows":  extend(e, small, plain, []imageFile{{name: "data", mode: 0o644, owner: 197609}}),
		"no-shell":      extend(e, empty.Image, v1.Config{}, []imageFile{{name: "tool", text: "a tool", mode: 0o755}}),
		"app":           app,
		"app-service":   extend(e, app, service, nil),
	} {
		registry.Write(prefix+"/"+repository, content)
	}
	standsInForInspectsImage(e, extend(e, small, plain, []imageFile{
		{name: "bin/python", text: "#!/bin/sh\necho right", mode: 0o755},
	}))
	return prefix
}

// standsInForInspectsImage loads an image under the name of Inspect's default, so that nothing asks Docker Hub.
func standsInForInspectsImage(e actor.Evaluator, content v1.Image) {
	const repository = "library/python:3.12-bookworm"
	tag, err := name.NewTag("docker.io/" + repository)
	require.NoError(e.T, err)
	archive := filepath.Join(e.T.TempDir(), "image.tar")
	require.NoError(e.T, tarball.WriteToFile(archive, tag, content))
	require.NoError(e.T, e.LoadArchive(e.T.Context(), archive))
	MirrorsConfig(e, content, "hub/"+repository)
}
