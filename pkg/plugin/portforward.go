package plugin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
)

func (p *plugin) portForwardCommand() *cobra.Command {
	var addresses []string
	cmd := &cobra.Command{
		Use: "port-forward CLAIM [LOCAL_PORT:]PORT...", Short: "Forward local ports to a sandbox",
		Example: "  kubectl sandbox port-forward CLAIM 9000:mcp",
		Args:    arguments(2, math.MaxInt), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			return p.portForward(cmd, args[0], args[1:], addresses)
		}),
	}
	cmd.Flags().StringSliceVar(&addresses, "address", []string{"localhost"}, "Local addresses to listen on")
	return cmd
}

// portForward uses the tool server's tunnel for a class with a RuntimeClass. kubectl connects in the pod's network
// namespace on the node, where nothing listens under gVisor or Kata. It still serves what the tunnel cannot, because
// it works with other RuntimeClasses.
func (p *plugin) portForward(cmd *cobra.Command, name string, ports, addresses []string) error {
	ctx := cmd.Context()
	claim, err := p.claim(ctx, name)
	if err != nil {
		return err
	}
	s, err := p.runningSandbox(ctx, claim)
	if err != nil {
		return err
	}
	if class := &s.Spec.Class; class.RuntimeClassName != nil {
		pairs, err := parsePortPairs(ports, class)
		if err != nil {
			return err
		}
		toolServer, unusable := p.reachTunnel(ctx, claim, class, pairs)
		if unusable == nil {
			return p.forwardByTunnel(ctx, claim, toolServer, addresses, pairs)
		}
		fmt.Fprintf(p.ErrOut, "Warning: using kubectl port-forward, which cannot reach a sandbox under gVisor or Kata, "+
			"because %s\n", oneLine(unusable.Error()))
	}
	return p.usePod(ctx, name, "portforward", func(pod string) error {
		return p.kubectl(cmd, nil, "port-forward", slices.Concat(given(cmd.LocalFlags()), []string{pod}, ports)...)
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
			return nil, fmt.Errorf("PORT is %q: give a number from 1 to 65535, or the name of a port of the class", remoteText)
		}
		local := remote
		if hasLocal {
			if local, err = strconv.ParseUint("0"+localText, 10, 16); err != nil {
				return nil, fmt.Errorf("LOCAL_PORT is %q: give a number up to 65535, or nothing for any free port", localText)
			}
		}
		pairs = append(pairs, portPair{local: int(local), remote: int(remote)})
	}
	return pairs, nil
}

// reachTunnel returns a transport to the claim's tool server, or the reason why its tunnel cannot serve these ports.
func (p *plugin) reachTunnel(ctx context.Context, claim *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec,
	pairs []portPair) (http.RoundTripper, error) {
	toolPort, found := class.ToolPort()
	if !found {
		return nil, errors.New("the class has no toolServer, whose tunnel could")
	}
	if slices.ContainsFunc(pairs, func(pair portPair) bool { return pair.remote == int(toolPort.Port) }) {
		return nil, fmt.Errorf("the tunnel never opens the tool server's own port %d: leave it out, "+
			"and use kubectl sandbox mcp for the tools", toolPort.Port)
	}
	reach, err := gateway.ByProxy(p.config)
	if err != nil {
		return nil, err
	}
	toolServer := reach(&sandboxclient.Sandbox{Namespace: claim.Namespace, Name: claim.Name}, toolPort.Name)
	answer, err := askToolServer(ctx, toolServer, "/healthz", http.Header{})
	if err != nil {
		return nil, fmt.Errorf("the tool server's tunnel is out of reach: %w", err)
	}
	_ = answer.Body.Close()
	return toolServer, nil
}
