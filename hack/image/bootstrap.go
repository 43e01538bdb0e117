package image

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// System describes a whole Debian system, as the images that people bring have one.
type System struct {
	Reference string
	// Packages are installed beside apt and the essential ones.
	Packages []string
	// Setup is a script that runs in the system as root.
	Setup string
}

// Defaults are what a Dockerfile's ENV, WORKDIR and USER set.
type Defaults struct {
	// Programs is a folder that comes first on the PATH.
	Programs string
	// Env has further variables, as NAME=value.
	Env           []string
	WorkDir, User string
}

func (d Defaults) config() v1.Config {
	path := "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	if d.Programs != "" {
		path = d.Programs + ":" + path
	}
	env := append([]string{"PATH=" + path}, d.Env...)
	return v1.Config{Cmd: []string{"bash"}, Env: env, WorkingDir: d.WorkDir, User: d.User}
}

// bootstrapScript writes a system of this machine's Debian release to the tarball $1, with the packages $2, and runs $SETUP in it.
const bootstrapScript = `command -v mmdebstrap || { apt-get update; apt-get install --yes --no-install-recommends mmdebstrap; }
. /etc/os-release
mmdebstrap --variant=apt --include="$2" --dpkgopt=force-unsafe-io \
	--dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/share/man/man*/*' \
	--customize-hook='chroot "$1" sh -ec "$SETUP"' "$VERSION_CODENAME" "$1"`

// WriteSystem builds a system from Debian's packages, and writes its image as a tarball to file. That needs root, and takes minutes.
func WriteSystem(ctx context.Context, file string, system System) error {
	tag, err := name.NewTag(system.Reference, name.StrictValidation)
	if err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(filepath.Dir(file), "system-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(tmp) }()
	rootfs, written := filepath.Join(tmp, "rootfs.tar"), filepath.Join(tmp, "image.tar")
	cmd := exec.CommandContext(ctx, "sh", "-ec", bootstrapScript, "sh", rootfs, strings.Join(system.Packages, ","))
	cmd.Env = append(os.Environ(), "SETUP="+system.Setup, "DEBIAN_FRONTEND=noninteractive")
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building a Debian system: %w\n%s", err, output[max(0, len(output)-4096):])
	}
	layer, err := tarball.LayerFromFile(rootfs, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return err
	}
	img, err := ofLayer(layer, runtime.GOARCH, Defaults{}.config())
	if err == nil {
		err = tarball.WriteToFile(written, tag, img)
	}
	if err != nil {
		return fmt.Errorf("writing the image %s: %w", system.Reference, err)
	}
	return os.Rename(written, file)
}

// WriteExtended writes to file the image of the tarball base, with the tar archive files as a further layer.
// The layer is not compressed, because it is only loaded on this machine.
func WriteExtended(file, reference, base, files string, defaults Defaults) error {
	tag, ofName := name.NewTag(reference, name.StrictValidation)
	img, ofBase := tarball.ImageFromPath(base, nil)
	layer, ofLayer := tarball.LayerFromFile(files, tarball.WithMediaType(types.OCILayer), tarball.WithCompressionLevel(gzip.NoCompression))
	err := errors.Join(ofName, ofBase, ofLayer)
	if err == nil {
		img, err = mutate.AppendLayers(img, layer)
	}
	if err == nil {
		img, err = mutate.Config(img, defaults.config())
	}
	if err == nil {
		err = tarball.WriteToFile(file+".partial", tag, img)
	}
	if err != nil {
		return fmt.Errorf("writing the image %s: %w", reference, err)
	}
	return os.Rename(file+".partial", file)
}
