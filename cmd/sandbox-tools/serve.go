package main

import (
	"context"
	"flag"
	"os"
	"os/signal"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver"
)

// serveCommand declares the flags of serve, and returns what runs it.
func serveCommand(flags *flag.FlagSet) func() error {
	var o toolserver.Options
	flags.StringVar(&o.Addr, "addr", ":8080", "address to serve /mcp and /healthz on")
	flags.StringVar(&o.Workdir, "workdir", os.TempDir(), "folder where commands and relative paths start")
	flags.StringVar(&o.Shell, "shell", "", "shell for command lines, if the image has it; otherwise /bin/sh")
	flags.DurationVar(&o.DefaultTimeout, "default-timeout", 0, "when a command is killed if its call sets no timeout; by default 1m")
	flags.IntVar(&o.MaxOutput, "max-output-bytes", 0, "limit of the output in a result whose call sets none")
	flags.Int64Var(&o.MaxSaved, "max-saved-bytes", toolserver.DefaultMaxSaved, "limit of all files with output that did not fit into results")
	return func() error {
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
		defer stop()
		return o.Run(ctx)
	}
}

// addUserCommand declares the flags of add-user, and returns what runs it.
func addUserCommand(flags *flag.FlagSet) func() error {
	user := toolserver.User{ID: os.Getuid()}
	to := flags.String("to", "", "folder to write passwd, group and gitconfig to")
	flags.StringVar(&user.Name, "name", "", "name of the user; by default the image's, or sandbox")
	flags.StringVar(&user.Home, "home", "", "home folder of the user; by default the image's HOME if that is writable, or /tmp")
	return func() error {
		if *to == "" {
			exit(2, usage)
		}
		return user.AddTo("/etc", *to)
	}
}
