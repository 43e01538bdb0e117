// Command release writes everything that a release consists of into one folder: images, manifests, the Helm chart, the kubectl plugin and checksums.
// `make release` runs it. The same source, options and versions of Go and Python give the same bytes.
//
// It replaces an existing folder only if that is empty or holds an earlier release. With -install, which `make install`
// sets, it writes no folder and installs into a cluster instead.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/hack/release/internal/install"
)

func main() {
	var o options
	flag.StringVar(&o.root, "root", "../..", "the repository's root")
	flag.StringVar(&o.version, "version", "", "the semantic version, such as v0.2.0; if empty, that in "+versionFile)
	flag.StringVar(&o.registry, "registry", "", "host and path to which the images will be pushed; if empty, they must be loaded on the nodes")
	flag.StringVar(&o.platforms, "platforms", "", "the platforms, separated by commas; if empty, "+allPlatforms)
	flag.StringVar(&o.dist, "dist", "", "the folder to write, absolute or relative to the root; if empty, dist")
	flag.BoolVar(&o.push, "push", false, "push the images to the registry")
	installs := flag.Bool("install", false, "install into the cluster that the environment variable CONTEXT names")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if *installs {
		// make exports the variables of its command line, so no shell interprets these.
		err = runInstall(ctx, o, install.Options{
			Context:      os.Getenv("CONTEXT"),
			Values:       os.Getenv("VALUES"),
			Image:        os.Getenv("IMAGE"),
			PullUser:     os.Getenv("PULL_USER"),
			PullPassword: os.Getenv("PULL_PASSWORD"),
		}, os.Stdout)
	} else {
		err = run(ctx, o, os.Stdout)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}
