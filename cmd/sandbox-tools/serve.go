package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/disklimit"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/nameserver"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/podroutes"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/volumecheck"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver"
)

// serveCommand declares the flags of serve, and returns what runs it.
func serveCommand(flags *flag.FlagSet) func() error {
	var o toolserver.Options
	flags.StringVar(&o.Addr, "addr", ":8080", "address to serve on")
	flags.StringVar(&o.Workdir, "workdir", os.TempDir(), "folder where commands and relative paths start")
	flags.StringVar(&o.Shell, "shell", "", "shell for command lines, if the image has it; otherwise /bin/sh")
	flags.DurationVar(&o.DefaultTimeout, "default-timeout", 0, "timeout of a command whose call sets none; by default 1m")
	flags.IntVar(&o.MaxOutput, "max-output-bytes", 0, "maximum bytes of output in a result, unless the call sets its own limit")
	flags.Int64Var(&o.MaxSaved, "max-saved-bytes", toolserver.DefaultMaxSaved, "maximum total size of the files that hold output too large for a result")
	flags.StringVar(&o.Disk, "disk", "", "mount path of the volume whose use the metrics report")
	flags.Int64Var(&o.DiskLimit, "disk-limit", 0, "size limit of that volume in bytes, if it is part of a larger disk")
	flags.IntVar(&o.Services, "services", 1, "with --evaluations, how many sandboxes share the CPU of one sample")
	flags.Func("guard-disk", "BYTES:DIR: stop writers once a volume holds more, or with / the whole sandbox; may be repeated",
		func(text string) error {
			limit, err := disklimit.Parse(text)
			o.GuardedDisks = append(o.GuardedDisks, limit)
			return err
		})
	flags.StringVar(&o.Canary, "canary", "", "host:port that the pod's NetworkPolicy does not allow; nothing is served while it is reachable")
	flags.StringVar(&o.ControlHash, "control-hash", "", "SHA-256 of the secret with which the server may shorten that wait")
	var wait network
	wait.addProxyFlags(flags)
	servesNames := flags.Bool("name-server", false, "answer DNS queries at "+nameserver.IP)
	names := addNameServerFlags(flags)
	flags.BoolVar(&o.AwaitVariables, "await-variables", false, "refuse commands until the server has sent the variables of the claim")
	flags.BoolVar(&o.FullRoot, "full-root", false,
		"run each request as the user whom it names, and start in the current folder unless --workdir is given")
	flags.StringVar(&o.User, "user", "", "name of the default user with --full-root, who is added if the image lacks it")
	flags.Func("uid", "ID of the default user with --full-root", func(value string) error {
		uid, err := strconv.ParseUint(value, 10, 31)
		o.UID = new(uint32(uid))
		return err
	})
	flags.BoolVar(&o.Sudo, "sudo", false, "let the default user run sudo without a password; needs --full-root")
	flags.BoolVar(&o.Evaluations, "evaluations", false,
		"with --full-root, add no variables for convenience, and let tar unpack files of any owner")
	flags.StringVar(&o.Snapshots, "snapshots", "", "UID of the Sandbox; enables taking and restoring snapshots")
	flags.Func("snapshot-volume", "path of a volume that snapshots cover; may be repeated", func(path string) error {
		o.SnapshotVolumes = append(o.SnapshotVolumes, path)
		return nil
	})
	flags.BoolVar(&o.AwaitSnapshot, "await-snapshot", false, "hold requests until a snapshot has been restored")
	flags.BoolVar(&o.RemoveStaleLocks, "remove-stale-locks", false,
		"remove pid files and the locks of X servers after a snapshot has been restored")
	flags.StringVar(&o.GitBaseline, "git-baseline", "", "folder to turn into a git repository, unless it is one")
	flags.BoolVar(&o.GitSameRoot, "git-same-root", false, "give that repository the same first commit in every sandbox")
	flags.StringVar(&o.ReuseKey, "reuse", "", "public key of the server, whose order each container then waits for")
	flags.BoolVar(&o.Group, "group", false, "with --reuse, take the names of a group's members from the server")
	flags.Func("reuse-volume", "path of a volume to empty between claims; may be repeated", func(path string) error {
		o.ReuseVolumes = append(o.ReuseVolumes, path)
		return nil
	})
	flags.Func(volumecheck.Flag, "path of a data volume, with :rw if it is writable; may be repeated", func(value string) error {
		o.DataVolumes = append(o.DataVolumes, volumecheck.Parse(value))
		return nil
	})
	return func() error {
		if o.FullRoot && !isSet(flags, "workdir") {
			o.Workdir = ""
		}
		if *servesNames {
			o.NameServer = names
		}
		if wait.proxy != "" {
			if o.Canary == "" || wait.bundle == "" {
				exit(2, "sandbox-tools: --proxy needs --canary and --bundle")
			}
			o.TrustFolder = wait.bundle
			wait.canary = o.Canary
			o.Connect = wait.connect
		}
		if o.Canary != "" {
			if err := checkRoutes(); err != nil {
				exit(podroutes.ExitCode, "sandbox-tools: "+err.Error())
			}
		}
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
		defer stop()
		err := o.Run(ctx)
		volume, isOfVolume := errors.AsType[*volumecheck.Failure](err)
		switch { // The server reads only the exit code, because the sandbox can write to the termination message.
		case errors.Is(err, canary.ErrReached):
			exit(canary.ExitNotIsolated, "sandbox-tools: "+err.Error())
		case errors.Is(err, errNoProxy):
			exit(canary.ExitNoProxy, "sandbox-tools: "+err.Error())
		case isOfVolume:
			exit(volume.ExitCode(), "sandbox-tools: "+err.Error())
		case errors.Is(err, poduse.ErrLargeLayer):
			exit(poduse.ExitLargeLayer, "sandbox-tools: "+err.Error())
		}
		return err
	}
}

func isSet(flags *flag.FlagSet, name string) (set bool) {
	flags.Visit(func(given *flag.Flag) { set = set || given.Name == name })
	return set
}

// addUserCommand declares the flags of add-user, and returns what runs it.
func addUserCommand(flags *flag.FlagSet) func() error {
	user := toolserver.User{ID: os.Getuid()}
	to := flags.String("to", "", "folder to write passwd, group and gitconfig to")
	flags.StringVar(&user.Name, "name", "", "name of the user; by default the image's, or sandbox")
	flags.StringVar(&user.Home, "home", "", "home folder of the user; by default the image's HOME if that is writable, or /tmp")
	report := flags.String("report", "", "file to write a copy of the three files to, as JSON, if they are small and hold no secret")
	return func() error {
		if *to == "" {
			exit(2, usage)
		}
		if err := user.AddTo("/etc", *to); err != nil || *report == "" {
			return err
		}
		return toolserver.ReportUserFiles(*to, *report)
	}
}
