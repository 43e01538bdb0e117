// Command browserimage writes the image sandbox-browser from this machine's Debian packages, for this machine's architecture. `make browser-image` runs it.
// It refuses to be part of a release, whose bytes follow from the source alone: this image must be built again whenever Debian fixes Chromium.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

func main() {
	reference := flag.String("image", "", "the image's name, with its tag")
	file := flag.String("file", "", "the archive to write")
	flag.Parse()
	size, err := image.WriteBrowser(context.Background(), ".", *file, *reference)
	if err != nil {
		fmt.Fprintln(os.Stderr, "browserimage:", err)
		os.Exit(1)
	}
	fmt.Printf("Image %s is in %s. Unpacked, it has %d MB.\n", *reference, *file, size/1e6)
}
