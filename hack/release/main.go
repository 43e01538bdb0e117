// Command release writes everything that a release consists of into one folder: images, manifests, the Helm chart, the kubectl plugin and checksums.
// `make release` runs it. The same source, options and versions of Go and Python give the same bytes.
//
// It refuses to publish anything, and to replace a folder that holds anything but an earlier release.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	var o options
	flag.StringVar(&o.root, "root", "../..", "the repository's root")
	flag.StringVar(&o.version, "version", "", "the semantic version, such as v0.2.0")
	flag.StringVar(&o.registry, "registry", "", "host and path to which the images will be pushed; if empty, they must be loaded on the nodes")
	flag.StringVar(&o.platforms, "platforms", "", "the platforms, separated by commas; if empty, "+allPlatforms)
	flag.StringVar(&o.dist, "dist", "", "the folder to write, absolute or relative to the root; if empty, dist")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}
