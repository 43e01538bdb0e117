// Package image makes container images without a registry or a container builder: one static Go binary, a numeric
// user, and a tarball that `ctr images import` and `docker load` read. The same binary gives the same bytes.
//
// Every image has one layer. For tests, WriteSystem makes that of a whole Debian system, and WriteExtended adds another.
package image

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const (
	// User is the numeric user every image runs as. Numeric, because the kubelet cannot verify runAsNonRoot for a name.
	User = "65532:65532"

	userID    = 65532
	setuidBit = 0o4000
)

// epoch is the time of everything in an image, so that two builds are equal byte for byte.
var epoch = time.Unix(0, 0).UTC()

// Spec says what an image holds.
type Spec struct {
	// Reference names the image with its tag, for instance "omnia.local/pause:1". Give a registry that does not
	// resolve and a tag other than latest, so that no node ever tries to pull it.
	Reference string
	// Aliases are further names of the same image.
	Aliases []string
	// Binary is the static executable on this machine. It is the image's entrypoint, under its own base name at "/".
	Binary string
	// Arch is the architecture of the image, as GOARCH names it. The default is this machine's. The system is always Linux.
	Arch string
	// Args are the default arguments.
	Args []string
	// Env are the environment variables, as NAME=value.
	Env []string
	// Folders are empty folders that belong to the image's user, as absolute paths.
	Folders []string
	// Files are further files, which everybody may read and execute: from the absolute path in the image to the file on this machine.
	Files map[string]string
	// Links are symbolic links: from the absolute path in the image to the target.
	Links map[string]string
	// Volumes are the paths of a Dockerfile's VOLUME.
	Volumes map[string]struct{}
	// Setuid makes the executable run as its owner, root, wherever that is let happen: for trying whether it is.
	Setuid bool
}

// Build makes the image in memory.
func Build(spec Spec) (v1.Image, error) {
	layer, err := makeLayer(spec)
	if err != nil {
		return nil, err
	}
	img, err := ofLayer(layer, cmp.Or(spec.Arch, runtime.GOARCH), v1.Config{
		Entrypoint: []string{entrypoint(spec.Binary)},
		Cmd:        spec.Args,
		Env:        spec.Env,
		User:       User,
		WorkingDir: "/",
		Volumes:    spec.Volumes,
	})
	if err != nil {
		return nil, fmt.Errorf("building %s: %w", spec.Reference, err)
	}
	return img, nil
}

// ofLayer makes a Linux image of one layer.
func ofLayer(layer v1.Layer, arch string, config v1.Config) (v1.Image, error) {
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	img, err := mutate.AppendLayers(base, layer)
	if err != nil {
		return nil, err
	}
	before, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	return mutate.ConfigFile(img, &v1.ConfigFile{
		Architecture: arch, OS: "linux", Created: v1.Time{Time: epoch}, Config: config, RootFS: before.RootFS, History: before.History,
	})
}

// Write builds the image, writes it as a tarball to file, and gives its digest.
func Write(file string, spec Spec) (v1.Hash, error) {
	img, err := Build(spec)
	if err != nil {
		return v1.Hash{}, err
	}
	if err := Save(file, img, append([]string{spec.Reference}, spec.Aliases...)...); err != nil {
		return v1.Hash{}, err
	}
	return img.Digest()
}

// Save writes an image to file, as a tarball in which it has the given names.
func Save(file string, img v1.Image, references ...string) error {
	named := map[name.Reference]v1.Image{}
	for _, reference := range references {
		tag, err := name.NewTag(reference, name.StrictValidation)
		if err != nil {
			return fmt.Errorf("image reference %q: %w (give registry/name:tag)", reference, err)
		}
		named[tag] = img
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if err := tarball.MultiRefWriteToFile(file, named); err != nil {
		return fmt.Errorf("writing image tarball %s: %w", file, err)
	}
	return nil
}

// IDs returns the ID of each image in a tarball that Write has made, by one of its references.
func IDs(file string) (map[string]v1.Hash, error) {
	manifest, err := tarball.LoadManifest(func() (io.ReadCloser, error) { return os.Open(file) })
	if err != nil {
		return nil, fmt.Errorf("reading image tarball %s: %w", file, err)
	}
	ids := map[string]v1.Hash{}
	for _, img := range manifest {
		if id, err := v1.NewHash(img.Config); err == nil && len(img.RepoTags) > 0 {
			ids[img.RepoTags[0]] = id
		}
	}
	return ids, nil
}

// WritePackage compiles the Go main package pkg, a folder below dir, as a static binary and writes its image to file.
// The binary, and so the entrypoint, is named after the package's folder. It gives the image's digest.
func WritePackage(ctx context.Context, dir, pkg, file string, spec Spec) (v1.Hash, error) {
	tmp, err := os.MkdirTemp("", "image-")
	if err != nil {
		return v1.Hash{}, err
	}
	defer func() { _ = os.RemoveAll(tmp) }()
	spec.Binary = filepath.Join(tmp, filepath.Base(filepath.Join(dir, pkg)))
	if err := CompileFor(ctx, Target{Arch: spec.Arch}, dir, pkg, spec.Binary); err != nil {
		return v1.Hash{}, err
	}
	return Write(file, spec)
}

// Target says what a program is compiled for. The default is Linux on this machine's architecture.
type Target struct {
	OS, Arch string
	// LinkerFlags are further flags of the linker.
	LinkerFlags string
}

// Compile is CompileFor with the default Target.
func Compile(ctx context.Context, dir, pkg, out string) error {
	return CompileFor(ctx, Target{}, dir, pkg, out)
}

// Built compiles the main package pkg of the repository at root into bin/programs, and returns the program's path. Unlike a build into a
// temporary folder, it links nothing if the program is up to date.
func Built(ctx context.Context, root, pkg string) (string, error) {
	program := filepath.Join(root, "bin", "programs", filepath.Base(pkg))
	if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
		return "", err
	}
	lock, err := os.Create(program + ".lock") // suites that run side by side build the same programs
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("locking %s: %w", lock.Name(), err)
	}
	return program, Compile(ctx, root, pkg, program)
}

// CompileFor builds the Go main package pkg, a folder below dir, into the static executable out. The go.mod of its own module alone says of which
// versions it is built, whatever the workspace would take.
func CompileFor(ctx context.Context, target Target, dir, pkg, out string) error {
	out, err := filepath.Abs(out) // the compiler runs in another folder
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags", "-s -w "+target.LinkerFlags, "-o", out, ".")
	cmd.Dir = filepath.Join(dir, pkg)
	cmd.Env = append(os.Environ(), "GOOS="+cmp.Or(target.OS, "linux"), "GOARCH="+cmp.Or(target.Arch, runtime.GOARCH),
		// The caller's own settings would change the bytes.
		"CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=-trimpath", "GOAMD64=v1", "GOARM64=v8.0")
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("compiling %s: %w\n%s", pkg, err, output)
	}
	return nil
}

// entrypoint is where the binary lies in the image.
func entrypoint(binary string) string { return "/" + filepath.Base(binary) }

// entry is a file, folder or link of a layer. Its name is an absolute path.
type entry struct {
	header tar.Header
	source string // the file on this machine, for a regular file
}

// layerEntries lists what an image holds, in a fixed order. A container runtime creates the parent folders that are not listed.
func layerEntries(spec Spec) []entry {
	all := []entry{{tar.Header{Typeflag: tar.TypeReg, Name: entrypoint(spec.Binary), Mode: 0o755}, spec.Binary}}
	if spec.Setuid {
		all[0].header.Mode |= setuidBit
	}
	for _, folder := range spec.Folders {
		all = append(all, entry{header: tar.Header{Typeflag: tar.TypeDir, Name: path.Clean(folder) + "/", Mode: 0o755, Uid: userID, Gid: userID}})
	}
	for _, file := range slices.Sorted(maps.Keys(spec.Files)) {
		all = append(all, entry{tar.Header{Typeflag: tar.TypeReg, Name: file, Mode: 0o755}, spec.Files[file]})
	}
	for _, link := range slices.Sorted(maps.Keys(spec.Links)) {
		all = append(all, entry{header: tar.Header{Typeflag: tar.TypeSymlink, Name: link, Linkname: spec.Links[link], Mode: 0o777}})
	}
	return all
}

func (e entry) write(w *tar.Writer) (err error) {
	header := e.header
	if !path.IsAbs(header.Name) {
		return fmt.Errorf("%q of an image: give an absolute path", header.Name)
	}
	var content []byte
	if header.Typeflag == tar.TypeReg {
		if content, err = os.ReadFile(e.source); err != nil {
			return fmt.Errorf("reading %s of an image: %w", header.Name, err)
		}
	}
	header.Name, header.Size, header.ModTime, header.Format = header.Name[1:], int64(len(content)), epoch, tar.FormatPAX
	if err := w.WriteHeader(&header); err != nil {
		return err
	}
	_, err = w.Write(content)
	return err
}

// makeLayer makes the one layer. Owners, times and modes are fixed, whatever they are on disk.
func makeLayer(spec Spec) (v1.Layer, error) {
	var buf bytes.Buffer
	w := tar.NewWriter(&buf)
	written := map[string]bool{}
	for _, e := range layerEntries(spec) {
		if written[e.header.Name] {
			return nil, fmt.Errorf("%q is in an image twice: give it once", e.header.Name)
		}
		written[e.header.Name] = true
		if err := e.write(w); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(buf.Bytes())), nil
	}, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
}
