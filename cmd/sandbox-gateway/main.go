// Command sandbox-gateway is the URL at which any MCP client has a sandbox.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/server"
)

func main() {
	var o server.Options
	o.AddFlags(flag.CommandLine)
	verbosity := flag.Int("v", 0, "log verbosity; at 2 and above, each call is logged, without its arguments")
	showVersion := flag.Bool("version", false, "print the version")
	flag.Parse()
	if *showVersion {
		fmt.Println(version.Version)
		return
	}
	if flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	// Above 6, client-go would log the tokens that it has reviewed.
	log := textlogger.NewLogger(textlogger.NewConfig(textlogger.Verbosity(min(*verbosity, 6))))
	klog.SetLoggerWithOptions(log, klog.ContextualLogger(true))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := o.Run(ctx); err != nil {
		log.Error(err, "The gateway has failed")
		os.Exit(1)
	}
}
