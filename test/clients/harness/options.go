package harness

import (
	"maps"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness/kubelet"
)

// TestMain may set these before it calls Main.
var (
	// PreviewDomain is the --preview-domain of the server and the gateway.
	PreviewDomain = "http://previews.localhost:8080"
	// ExtraImages has further images by their names. Each is Image with more files: it maps a path in the container to a
	// file or folder of the machine.
	ExtraImages map[string]map[string]string
)

func previewsFlag() string { return "--preview-domain=" + PreviewDomain }

func withExtraImages(base kubelet.Image, images map[string]kubelet.Image) map[string]kubelet.Image {
	for name, extra := range ExtraImages {
		files := maps.Clone(extra)
		maps.Copy(files, base.Files)
		images[name] = kubelet.Image{Path: base.Path, Files: files}
	}
	return images
}
