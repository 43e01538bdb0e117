package framework

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// unpackScript takes the program $2 from the package $1 and moves it to $3. A fresh machine has no package lists, or outdated ones.
// Debian moves programs from bin to usr/bin from one release to the next.
const unpackScript = `apt-get download "$1" || { apt-get update; apt-get download "$1"; }
dpkg-deb --extract ./*.deb .
for folder in usr/bin usr/sbin bin; do if [ -e "$folder/$2" ]; then break; fi; done
mv "$folder/$2" "$3"`

// DebianProgram gives the path of a program of a Debian package, which it puts into .cluster/bin the first time. The package is
// not installed, so no service starts and no other package is replaced.
// The libraries that the program needs must be installed.
func (c *Cluster) DebianProgram(ctx context.Context, debianPackage, program string) (string, error) {
	binary := filepath.Join(c.Info.Dir, "bin", program)
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	dir, err := os.MkdirTemp(c.Info.Dir, "unpack-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	cmd := exec.CommandContext(ctx, "sh", "-ec", unpackScript, "sh", debianPackage, program, binary)
	cmd.Dir = dir
	if output, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("unpacking Debian's package %s: %w\n%s(if this machine is not Debian, copy the program to %s)", debianPackage, err, output, binary)
	}
	return binary, nil
}
