package framework

import (
	"context"

	"github.com/distribution/reference"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

// Programs for images.
var (
	Curl   = image.Program{Package: "curl", Path: "/usr/bin/curl"}
	Git    = image.Program{Package: "git", Path: "/usr/bin/git", Needs: []string{"/usr/lib/git-core/git-remote-https"}}
	Python = image.Program{Package: "python3", Path: "/usr/bin/python3", Needs: []string{"/usr/lib/python3.*"}}
	Node   = image.Program{Package: "nodejs", Path: "/usr/bin/node", Needs: []string{"/usr/share/nodejs/acorn*", "/usr/share/nodejs/cjs-module-lexer", "/usr/share/nodejs/undici", "/usr/share/nodejs/minimatch"}}
	Java   = image.Program{Package: "default-jre-headless", Path: "/usr/lib/jvm/default-java/bin/java", Needs: []string{"/usr/lib/jvm/default-java/lib", "/usr/lib/jvm/default-java/conf"}}
)

// LoadProgramsImage loads busybox with programs of this machine, under a name as a pod would give it. It installs those that the machine lacks.
func (c *Cluster) LoadProgramsImage(ctx context.Context, name string, programs ...image.Program) error {
	full, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return err
	}
	files, err := image.DebianFiles(ctx, programs...)
	if err != nil {
		return err
	}
	return c.loadBusybox(ctx, full.String(), files)
}
