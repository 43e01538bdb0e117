package framework

import (
	"context"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

// DebianProgram returns the path of a program of a Debian package, which it unpacks into .cluster/bin the first time.
func (c *Cluster) DebianProgram(ctx context.Context, debianPackage, program string) (string, error) {
	file := c.Info.Bin(program)
	return file, image.UnpackDebianProgram(ctx, debianPackage, file)
}
