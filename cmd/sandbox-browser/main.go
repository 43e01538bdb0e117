// Command sandbox-browser runs Chromium in a sandbox. It gives an agent tools over MCP in a browser that is signed in, or with -interactive shows the browser to
// a person who signs in.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/pkg/browser"
)

func main() {
	var o browser.Options
	o.AddFlags(flag.CommandLine)
	terminationLog := flag.String("termination-log", "/dev/termination-log", "file to write a failure to")
	showVersion := flag.Bool("version", false, "print the version")
	flag.Parse()
	if *showVersion {
		fmt.Println(version.Version)
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := o.Run(ctx); err != nil {
		message := browsersession.BridgeFailed + err.Error()
		fmt.Fprintln(os.Stderr, message)
		_ = os.WriteFile(*terminationLog, []byte(message), 0o644) // without it, the kubelet takes the end of the log
		os.Exit(1)
	}
}
