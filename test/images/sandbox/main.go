// Command sandbox is the sample sandbox: an image that brings its own server, which is pkg/toolserver, beside busybox. It refuses to be
// a sandbox by itself: what it cannot reach is the business of the pod that runs it.
package main

import (
	"context"
	"flag"
	"os"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver"
	"github.com/altairalabs/omnia-sandboxes/test/images/program"
)

func main() {
	addr := flag.String("addr", ":8080", "address to serve on")
	workdir := flag.String("workdir", "/tmp", "folder that the tools work in")
	first := flag.String("first", "", "command line to run before anything is served")
	flag.Parse()
	program.Main("sandbox", func(ctx context.Context, _ []string) error {
		if *first == "" {
			return toolserver.Options{Addr: *addr, Workdir: *workdir, MaxSaved: toolserver.DefaultMaxSaved}.Run(ctx)
		}
		// The shell takes this process's place, so that the container ends as a failing command line does.
		script := `cd "$2"; eval "$3"; exec "$0" -addr="$1" -workdir="$2"`
		return syscall.Exec("/bin/sh", []string{"sh", "-ec", script, os.Args[0], *addr, *workdir, *first}, os.Environ())
	})
}
