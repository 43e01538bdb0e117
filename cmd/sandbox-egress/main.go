// Command sandbox-egress is the egress proxy of the sandboxes that have one set of Connections. The server deploys it, and tells it what to allow.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	_ "golang.org/x/crypto/x509roots/fallback"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress"
)

func main() {
	var o egress.Options
	flag.StringVar(&o.Server, "server", "", "host:port of the sandbox server's pod endpoint")
	flag.StringVar(&o.Identity, "identity", "", "folder with the pod's token, and the certificate authority of the pod endpoint")
	flag.StringVar(&o.Credentials, "credentials", "", "folder with a file SECRET/KEY for each credential")
	flag.Func("allowed-cidr", "addresses that may be dialled although they are not public; may be repeated", rules.AppendRange(&o.Ranges.Allowed))
	flag.Func("denied-cidr", "public addresses that may not be dialled; may be repeated", rules.AppendRange(&o.Ranges.Denied))
	flag.Func("allowed-tcp-cidr", "the same as allowed-cidr, for plain TCP", rules.AppendRange(&o.Ranges.AllowedTCP))
	flag.Func("listeners", "further ports, and the host and port that each stands for, as JSON",
		func(text string) error { return json.Unmarshal([]byte(text), &o.Listeners) })
	showVersion := flag.Bool("version", false, "print the version")
	flag.Parse()
	if *showVersion {
		fmt.Println(version.Version)
		return
	}
	if o.Server == "" || o.Identity == "" || o.Credentials == "" || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	log := slog.New(slog.NewJSONHandler(os.Stdout, nil))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := o.Run(ctx, log); err != nil && ctx.Err() == nil {
		log.Error("The proxy has failed", "err", err)
		os.Exit(1)
	}
}
