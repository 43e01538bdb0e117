package framework

import (
	"path"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

// hack/image repeats these names, so that the release tool does not depend on what internal/protocol/egress/trust imports.
func TestToolsImage_LinksToWhatTheToolServerWrites(t *testing.T) {
	want := map[string]string{}
	for _, file := range trust.Files() {
		want["/"+file] = path.Join(trust.Folder, file)
	}
	spec := image.Tools(ToolsImage)
	assert.Equal(t, want, spec.Links)
	assert.Equal(t, []string{"/" + trust.Folder}, spec.Folders)
}
