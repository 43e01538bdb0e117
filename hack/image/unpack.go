package image

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// unpackScript takes the program $2 from the package $1 and moves it into the folder $3. A fresh machine has no package
// lists, or outdated ones. Debian moves programs from bin to usr/bin from one release to the next.
const unpackScript = `mkdir -p "$3"; work=$(mktemp -d "$3/unpack-XXXXXX"); trap 'rm -rf "$work"' EXIT; cd "$work"
apt-get download "$1" || { apt-get update; apt-get download "$1"; }
dpkg-deb --extract ./*.deb .
for folder in usr/bin usr/sbin bin; do if [ -e "$folder/$2" ]; then break; fi; done
mv "$folder/$2" "$3"`

// UnpackDebianProgram takes a program from a Debian package and puts it at the absolute path file, unless it is there.
// The package is not installed, so no service starts and no other package is replaced. The libraries that the program
// needs must be installed.
func UnpackDebianProgram(ctx context.Context, debianPackage, file string) error {
	if _, err := os.Stat(file); err == nil {
		return nil
	}
	folder, program := filepath.Split(file)
	cmd := exec.CommandContext(ctx, "sh", "-ec", unpackScript, "sh", debianPackage, program, folder)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("unpacking Debian's package %s: %w\n%s(if this machine is not Debian, copy the program to %s)",
			debianPackage, err, output, file)
	}
	return nil
}
