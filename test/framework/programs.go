package framework

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/distribution/reference"
)

// Program is a program of a Debian package.
type Program struct {
	Package, Path string
	// Needs are patterns of the other files and folders that it needs, beside libraries.
	Needs []string
}

var (
	Curl   = Program{Package: "curl", Path: "/usr/bin/curl"}
	Git    = Program{Package: "git", Path: "/usr/bin/git", Needs: []string{"/usr/lib/git-core/git-remote-https"}}
	Python = Program{Package: "python3", Path: "/usr/bin/python3", Needs: []string{"/usr/lib/python3.*"}}
	Node   = Program{Package: "nodejs", Path: "/usr/bin/node", Needs: []string{"/usr/share/nodejs/acorn*", "/usr/share/nodejs/cjs-module-lexer", "/usr/share/nodejs/undici", "/usr/share/nodejs/minimatch"}}
	Java   = Program{Package: "default-jre-headless", Path: "/usr/lib/jvm/default-java/bin/java", Needs: []string{"/usr/lib/jvm/default-java/lib", "/usr/lib/jvm/default-java/conf"}}
)

// LoadProgramsImage loads busybox with programs of this machine, under a name as a pod would give it. It installs those that the machine lacks.
func (c *Cluster) LoadProgramsImage(ctx context.Context, name string, programs ...Program) error {
	full, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return err
	}
	files := map[string]string{}
	for _, p := range programs {
		cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", programFiles, "sh", p.Package, p.Path}, p.Needs...)...)
		var said strings.Builder
		cmd.Stderr = &said
		list, err := cmd.Output()
		if err != nil {
			return fmt.Errorf("finding the files of Debian's package %s: %w\n%s", p.Package, err, &said)
		}
		for file := range strings.FieldsSeq(string(list)) {
			files[filepath.Clean(file)] = file
		}
	}
	return c.loadBusybox(ctx, full.String(), files)
}

// programFiles installs the package $1 if its program $2 is missing, and lists the files in $2 and the following, with their libraries.
const programFiles = `test -e "$2" || { apt-get update; DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "$1"; } >&2 || exit
shift
files=$(find -L $@ -type f ! -name '* *' ! -name '*.a' ! -name '*.pyc' ! -name '*.jsa' ! -name src.zip ! -name '*awt*')
echo "$files"
ldd $(find -L $files -perm /111 -o -name '*.so') | grep -o '/[^ ]* (0x' | cut -d' ' -f1`
