package image

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// Program is a program of a Debian package, or another of its files.
type Program struct {
	Package, Path string
	// Needs are patterns of the other files and folders that it needs, beside libraries.
	Needs []string
}

// Chromium is the browser of the image sandbox-browser.
var Chromium = Program{Package: "chromium-headless-shell", Path: "/usr/lib/chromium/chromium-headless-shell", Needs: []string{
	"/usr/lib/chromium/headless_*.pak", "/usr/lib/chromium/icudtl.dat", "/usr/lib/chromium/*snapshot*.bin", "/usr/lib/chromium/lib*GL*.so",
	"/usr/lib/chromium/libvk_swiftshader.so", "/usr/lib/chromium/libvulkan.so.1", "/usr/lib/chromium/vk_swiftshader_icd.json",
	"/usr/share/doc/chromium-headless-shell/copyright",
}}

// Browser is what that image has beside its own program: Chromium, fonts, and what makes Chromium trust a certificate authority.
var Browser = []Program{
	Chromium,
	{Package: "fonts-liberation", Path: "/usr/share/doc/fonts-liberation/copyright", Needs: []string{"/usr/share/fonts/truetype/liberation"}},
	{Package: "fontconfig-config", Path: "/etc/fonts/fonts.conf", Needs: []string{"/etc/fonts/conf.d"}},
	{Package: "libnss3-tools", Path: "/usr/bin/certutil", Needs: []string{"/usr/lib/*-linux-*/libsoftokn3.*", "/usr/lib/*-linux-*/libfreebl*"}},
}

// DebianFiles gives Spec.Files for programs of this machine. It installs those that the machine lacks.
func DebianFiles(ctx context.Context, programs ...Program) (map[string]string, error) {
	files := map[string]string{}
	for _, p := range programs {
		cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", programFiles, "sh", p.Package, p.Path}, p.Needs...)...)
		var said strings.Builder
		cmd.Stderr = &said
		list, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("finding the files of Debian's package %s: %w\n%s", p.Package, err, &said)
		}
		for file := range strings.FieldsSeq(string(list)) {
			files[filepath.Clean(file)] = file
		}
	}
	return files, nil
}

// programFiles installs the package $1 if its program $2 is missing, and lists the files in $2 and the following, with their libraries.
// It prefers Debian's libraries to others that this machine is set up to use, because an image's loader looks for no others.
const programFiles = `test -e "$2" || { apt-get update; DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "$1"; } >&2 || exit
shift
files=$(find -L $@ -type f ! -name '* *' ! -name '*.a' ! -name '*.pyc' ! -name '*.jsa' ! -name src.zip ! -name '*awt*')
echo "$files"
export LD_LIBRARY_PATH=$(echo /lib/*-linux-gnu* | tr ' ' :)
ldd $(find -L $files -perm /111 -o -name '*.so') | grep -o '/[^ ]* (0x' | cut -d' ' -f1`

// WriteBrowser writes the image sandbox-browser of the repository at root. It returns how many bytes its files have.
func WriteBrowser(ctx context.Context, root, file, reference string) (size int64, err error) {
	files, err := DebianFiles(ctx, Browser...)
	if err != nil {
		return 0, err
	}
	program, err := Built(ctx, root, "./cmd/sandbox-browser")
	if err != nil {
		return 0, err
	}
	if _, err := Write(file, Spec{Reference: reference, Binary: program, Files: files}); err != nil {
		return 0, err
	}
	return unpackedSize(file)
}

func unpackedSize(file string) (int64, error) {
	img, err := tarball.ImageFromPath(file, nil)
	if err != nil {
		return 0, err
	}
	content := mutate.Extract(img)
	size, err := io.Copy(io.Discard, content)
	return size, errors.Join(err, content.Close())
}
