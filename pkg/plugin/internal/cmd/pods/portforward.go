package pods

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/kubectl"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/tunnel"
)

type portForwardOptions struct {
	podAccess

	addresses []string
}

// NewPortForwardCommand returns the port-forward command.
func NewPortForwardCommand(f *cli.Factory) *cobra.Command {
	o := &portForwardOptions{podAccess: newPodAccess(f)}
	cmd := &cobra.Command{
		Use:               "port-forward CLAIM [LOCAL_PORT:]PORT...",
		Short:             "Forward local ports to a sandbox",
		Example:           "  kubectl sandbox port-forward CLAIM 9000:mcp",
		Args:              cli.Arguments(2, math.MaxInt),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringSliceVar(&o.addresses, "address", []string{"localhost"}, "Local addresses to listen on")
	return cmd
}

// run uses the tool server's tunnel for a class with a RuntimeClass. kubectl connects in the pod's network
// namespace on the node, where nothing listens under gVisor or Kata. It still serves what the tunnel cannot, because
// it works with other RuntimeClasses. A reusable pod gets only the tunnel, because kubectl would outlast the claim.
func (o *portForwardOptions) run(cmd *cobra.Command, args []string) error {
	name, ports := args[0], args[1:]
	ctx := cmd.Context()
	claim, err := lookup.Claim(ctx, o.cluster, name)
	if err != nil {
		return err
	}
	s, err := lookup.RunningSandbox(ctx, o.cluster, claim)
	if err != nil {
		return err
	}
	if class := &s.Spec.Class; class.RuntimeClassName != nil || s.Reusable() {
		pairs, err := parsePortPairs(ports, class)
		if err != nil {
			return err
		}
		toolServer, unusable := o.reachTunnel(ctx, claim, class, pairs)
		if unusable == nil {
			return o.forwardByTunnel(ctx, claim, toolServer, pairs)
		}
		if s.Reusable() {
			return fmt.Errorf("a class with reuse forwards ports only through its tool server, but %w", unusable)
		}
		fmt.Fprintf(o.ErrOut,
			"Warning: using kubectl port-forward, which cannot reach a sandbox under gVisor or Kata, "+
				"because %s\n", terminal.OneLine(unusable.Error()))
	}
	return o.usePod(ctx, name, "portforward", func(s *v1alpha1.Sandbox) error {
		return o.kubectl.Run(cmd, nil, "port-forward",
			slices.Concat(kubectl.GivenFlags(cmd.LocalFlags()), []string{s.Status.PodName}, ports)...)
	})
}

// portPair has zero as its local port if any will do.
type portPair struct{ local, remote int }

// parsePortPairs reads ports as kubectl port-forward does.
func parsePortPairs(args []string, class *v1alpha1.SandboxClassSpec) ([]portPair, error) {
	var pairs []portPair
	for _, arg := range args {
		localText, remoteText, hasLocal := strings.Cut(arg, ":")
		if !hasLocal {
			remoteText = arg
		}
		remote, err := strconv.ParseUint(remoteText, 10, 16)
		if i := slices.IndexFunc(class.Ports, func(p v1alpha1.ClassPort) bool { return p.Name == remoteText }); i >= 0 {
			remote = uint64(class.Ports[i].Port)
		} else if err != nil || remote == 0 {
			return nil, fmt.Errorf("PORT is %q: give a number from 1 to 65535, or the name of a port of the class",
				remoteText)
		}
		local := remote
		if hasLocal {
			if local, err = strconv.ParseUint("0"+localText, 10, 16); err != nil {
				return nil, fmt.Errorf("LOCAL_PORT is %q: give a number up to 65535, or nothing for any free port",
					localText)
			}
		}
		pairs = append(pairs, portPair{local: int(local), remote: int(remote)})
	}
	return pairs, nil
}

// reachTunnel returns a transport to the claim's tool server, or the reason why its tunnel cannot serve these ports.
func (o *portForwardOptions) reachTunnel(ctx context.Context, claim *v1alpha1.SandboxClaim,
	class *v1alpha1.SandboxClassSpec, pairs []portPair) (http.RoundTripper, error) {
	toolPort, found := class.ToolPort()
	if !found {
		return nil, errors.New("the class has no toolServer, whose tunnel could")
	}
	if slices.ContainsFunc(pairs, func(pair portPair) bool { return pair.remote == int(toolPort.Port) }) {
		return nil, fmt.Errorf("the tunnel never opens the tool server's own port %d: leave it out, "+
			"and use kubectl sandbox mcp for the tools", toolPort.Port)
	}
	reach, err := core.ByProxy(o.cluster.Config)
	if err != nil {
		return nil, err
	}
	toolServer := reach(&sandboxclient.Sandbox{Namespace: claim.Namespace, Name: claim.Name}, toolPort.Name)
	return toolServer, tunnel.Probe(ctx, toolServer)
}

// forwardByTunnel leads local ports to a sandbox until ctx ends or the claim is gone.
func (o *portForwardOptions) forwardByTunnel(ctx context.Context, claim *v1alpha1.SandboxClaim,
	toolServer http.RoundTripper, pairs []portPair) error {
	defer o.keepInUse(ctx, claim)()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	warnings := log.New(o.ErrOut, "Warning: ", 0)
	serve := func(local net.Conn, port int) {
		defer func() { _ = local.Close() }()
		remote, err := tunnel.Open(ctx, toolServer, port)
		switch {
		case err == nil:
			tunnel.Join(ctx, o.cluster.Clock, local, remote)
		case ctx.Err() == nil:
			warnings.Printf("a connection to port %d failed: %s", port, terminal.OneLine(err.Error()))
			if _, _, gone := lookup.PodOf(ctx, o.cluster, claim.Name); gone != nil {
				end(gone)
			}
		}
	}
	for _, pair := range pairs {
		listeners, err := tunnel.Listen(o.addresses, pair.local)
		for _, listener := range listeners {
			context.AfterFunc(ctx, func() { _ = listener.Close() })
		}
		if err != nil {
			return fmt.Errorf("%w: choose a free LOCAL_PORT, and an --address of this machine", err)
		}
		for _, listener := range listeners {
			fmt.Fprintf(o.Out, "Forwarding from %s -> %d\n", listener.Addr(), pair.remote)
			running.Go(func() {
				for {
					local, err := listener.Accept()
					if err != nil {
						end(err)
						return
					}
					running.Go(func() { serve(local, pair.remote) })
				}
			})
		}
	}
	<-ctx.Done()
	return context.Cause(ctx)
}
