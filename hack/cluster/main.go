// Command cluster runs a real Kubernetes on this machine for development, tests and the demo: etcd, the control plane,
// one or two real nodes, and as many fake nodes as wanted. Kubernetes' release binaries are downloaded from
// dl.k8s.io if it answers, or from the URL or folder in KUBERNETES_BINARIES. All that is not downloaded is built from the
// Go module proxy, so no image registry and no download page is needed. `go run ./hack/cluster help` lists its commands.
//
// Run it as root from the repository's root. All files lie in .cluster, sockets in /run/omnia-cluster. A machine has
// one such cluster at a time: up from another clone ends the earlier one. Side clusters (aside.go) run beside it.
//
// It refuses to be a production installer: state does not survive down, nothing restarts a process that dies, nothing
// listens beyond loopback and the machine's own address, no pod can send a packet out of the machine, and a machine
// that already runs another Kubernetes is not for it.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

// maxFakeNodes keeps a typing error from filling etcd.
const maxFakeNodes = 5000

// upOptions is what the user may choose about a cluster.
type upOptions struct {
	realNode      bool
	fakeNodes     int
	controllerQPS int
	extras
}

func (o upOptions) validate() error {
	if o.fakeNodes < 0 || o.fakeNodes > maxFakeNodes {
		return fmt.Errorf("--fake-nodes must be between 0 and %d", maxFakeNodes)
	}
	if !o.realNode && (o.secondNode || o.dns) {
		return errors.New("--second-node and --dns need the real node: drop --real-node=false")
	}
	if o.controllerQPS < 0 {
		return errors.New("--controller-qps must not be negative")
	}
	return nil
}

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := newCommand().ExecuteContext(ctx); err != nil {
		os.Exit(1)
	}
}

// action is what a command does in a clone.
type action func(ctx context.Context, l layout, args []string) error

// oneArgBeforeDash accepts one argument, and anything after "--".
func oneArgBeforeDash(cmd *cobra.Command, args []string) error {
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		args = args[:dash]
	}
	return cobra.ExactArgs(1)(cmd, args)
}

func newCommand() *cobra.Command {
	p := &progress{out: os.Stdout}
	root := &cobra.Command{
		Use:               "cluster",
		Short:             "Run a real Kubernetes on this machine, for development, tests and the demo",
		Annotations:       map[string]string{cobra.CommandDisplayNameAnnotation: "go run ./hack/cluster"},
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	add := func(use, short string, args cobra.PositionalArgs, do action) *cobra.Command {
		cmd := &cobra.Command{Use: use, Short: short, Args: args, RunE: func(cmd *cobra.Command, args []string) error {
			cmd.SilenceUsage = true // The command line is right, so its usage does not help with any later error.
			l, err := currentLayout()
			if err != nil {
				return err
			}
			if cmd.Name() != "status" && os.Geteuid() != 0 {
				return fmt.Errorf("%s needs root: it makes network namespaces, mounts and firewall rules", cmd.Name())
			}
			return do(cmd.Context(), l, args)
		}}
		root.AddCommand(cmd)
		return cmd
	}
	var options upOptions
	buildCommand := add("build", "Download or build the cluster's programs into .cluster/bin and install missing Debian packages", cobra.NoArgs,
		alone(func(ctx context.Context, l layout, _ []string) error { return build(ctx, l, p, options.extras) }))
	buildCommand.Flags().BoolVar(&options.dns, "dns", false, "also build CoreDNS, for a side cluster with --dns")
	upCommand := add("up", "Build, start the cluster, and wait until it is ready", func(cmd *cobra.Command, args []string) error {
		return errors.Join(cobra.NoArgs(cmd, args), options.validate())
	}, alone(func(ctx context.Context, l layout, _ []string) error { return up(ctx, l, p, options) }))
	flags := upCommand.Flags()
	flags.BoolVar(&options.realNode, "real-node", true, "run a node with containers; false: control plane and fake nodes only")
	flags.IntVar(&options.fakeNodes, "fake-nodes", 0, "number of nodes played by KWOK; may be changed while the cluster is up")
	flags.IntVar(&options.controllerQPS, "controller-qps", 0, "kube-controller-manager's --kube-api-qps; 0: Kubernetes' default of 20")
	add("status", "Show which programs run, and the nodes", cobra.NoArgs,
		func(ctx context.Context, l layout, _ []string) error { return status(ctx, l, p.out) })
	add("load <image.tar>...", "Import image tarballs on every real node", cobra.MinimumNArgs(1),
		func(_ context.Context, l layout, args []string) error { return load(l, p, args) })
	add("kill <program>", "End one of the programs of status by SIGKILL, to try what that does", cobra.ExactArgs(1),
		alone(func(_ context.Context, l layout, args []string) error { return kill(l, p, args[0]) }))
	add("start <program> [-- <flag>...]", "Start a program again, with further flags until it ends, and wait until it is ready", oneArgBeforeDash,
		alone(func(ctx context.Context, l layout, args []string) error {
			return startAgain(ctx, l, p, args[0], args[1:]...)
		}))
	add("cut-off", "Drop all packets to and from the second node", cobra.NoArgs,
		alone(func(_ context.Context, l layout, _ []string) error { return setCutOff(l, p, true) }))
	add("reconnect", "Undo cut-off", cobra.NoArgs,
		alone(func(_ context.Context, l layout, _ []string) error { return setCutOff(l, p, false) }))
	asideCommand := add("aside <name> -- <command>...", "Run a command on a cluster of its own, beside the machine's and without a network",
		oneArgBeforeDash, func(ctx context.Context, l layout, args []string) error {
			return aside(ctx, l, args[0], options.extras, args[1:])
		})
	initCommand := add(sideInit, "", cobra.MinimumNArgs(1),
		func(_ context.Context, l layout, args []string) error { return beSideInit(l, options.extras, args) })
	initCommand.Hidden = true
	options.addFlags(upCommand, asideCommand, initCommand)
	add("down", "Stop everything and clean the machine; .cluster/bin stays", cobra.NoArgs,
		alone(func(_ context.Context, l layout, _ []string) error { return down(l, p) }))
	return root
}
