package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/spf13/cobra"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
)

func (p *plugin) mcpCommand() *cobra.Command {
	var route gateway.Route
	var listen, mount string
	cmd := &cobra.Command{
		Use: "mcp [RUNTIME [SANDBOX]]", Short: "Give an editor, or a program on this machine, a sandbox's tools over MCP",
		Example: "  kubectl sandbox mcp my-agent\n  kubectl sandbox mcp --listen 127.0.0.1:7777",
		Args:    arguments(0, 2), ValidArgsFunction: p.complete(p.runtimeNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			reach, err := gateway.ByProxy(p.config)
			if err != nil {
				return err
			}
			config := gateway.Config{API: p.actions, Reach: reach, Wait: gateway.DefaultWait, Clock: clock.RealClock{}}
			args = append(args, "", "")
			route.Runtime, route.Sandbox = cmp.Or(args[0], route.Runtime), args[1]
			route.MountRole, route.MountID, _ = strings.Cut(mount, "=")
			switch {
			case listen == "":
				return p.serveStdio(cmd.Context(), config, route)
			case route != gateway.Route{Runtime: route.Runtime}:
				return errors.New("with --listen, each URL says which sandbox it calls: name only the runtime, for E2B's SDKs")
			default:
				return p.serveURLs(cmd.Context(), config, listen, route.Runtime)
			}
		}),
	}
	p.runtimeFlag(cmd, &route.Runtime)
	cmd.Flags().StringVar(&listen, "listen", "", "Serve the gateway's URLs at this `ADDRESS` of this machine, and not one sandbox on standard input and output")
	cmd.Flags().StringVar(&route.Session, "session", "", "The session, to find the same sandbox again; by default a new one")
	cmd.Flags().StringVar(&mount, "mount", "", "Mount the directory `ROLE[=ID]` of the workspace in your own name, as in project=shop")
	cmd.Flags().StringVar(&route.Port, "port", "", "The name of the class's port that speaks MCP; by default its only one, or mcp")
	cmd.Flags().StringVar(&route.Path, "path", "", "The path of the sandbox's MCP server; by default /mcp, or /sse")
	cmd.Flags().StringVar(&route.Transport, "transport", "", "sse, if the sandbox's server does not speak streamable HTTP")
	cmd.Flags().BoolVar(&route.Instructions, "instructions", false, "Get the sandbox when the client connects, and pass on its server's instructions then")
	return cmd
}

// serveStdio serves one session, and releases it at the end of the input.
func (p *plugin) serveStdio(ctx context.Context, config gateway.Config, route gateway.Route) (err error) {
	g := gateway.New(config)
	defer g.Close()
	if route.Runtime, err = p.runtime(ctx, route.Runtime); err != nil {
		return err
	}
	route.Namespace, route.Session = p.namespace, cmp.Or(route.Session, newSession())
	if err := route.Validate(); err != nil {
		return err
	}
	err = g.Serve(ctx, &mcp.IOTransport{Reader: io.NopCloser(p.In), Writer: keptOpen{p.Out}}, route)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if failed := g.Release(ctx, route); failed != nil {
		fmt.Fprintf(p.ErrOut, "Warning: a sandbox of session %s stays until it is idle, because it could not be released: %v\n", route.Session, failed)
	}
	return err
}

type keptOpen struct{ io.Writer }

func (keptOpen) Close() error { return nil }
