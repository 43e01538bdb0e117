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
	var attached bool
	cmd := &cobra.Command{
		Use: "mcp [RUNTIME [SANDBOX]]", Short: "Serve a sandbox's tools over MCP to an editor or another local program",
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
			case listen == "" && attached:
				return errors.New("--attached needs --listen: add --listen 127.0.0.1:0")
			case listen == "":
				return p.serveStdio(cmd.Context(), config, route)
			case route != gateway.Route{Runtime: route.Runtime}:
				return errors.New("with --listen, each request's URL selects its sandbox: give only the runtime, which E2B's SDKs need")
			case attached:
				return p.serveProgram(cmd.Context(), config, listen)
			default:
				return p.servePerson(cmd.Context(), config, listen, route.Runtime)
			}
		}),
	}
	p.runtimeFlag(cmd, &route.Runtime)
	cmd.Flags().StringVar(&listen, "listen", "", "Run a gateway at this local `ADDRESS`, instead of serving one sandbox on standard input and output")
	cmd.Flags().BoolVar(&attached, "attached", false, "With --listen, print the URL, token and namespace "+
		"as one line of JSON, and exit when standard input closes")
	cmd.Flags().StringVar(&route.Session, "session", "", "The session ID. Reuse it to get the same sandbox again; by default a new one")
	cmd.Flags().StringVar(&mount, "mount", "", "Mount the workspace directory `ROLE[=ID]` on your own behalf, such as project=shop")
	cmd.Flags().StringVar(&route.Port, "port", "", "The name of the class's MCP port; by default its only port, or the one named mcp")
	cmd.Flags().StringVar(&route.Path, "path", "", "The path of the sandbox's MCP server; by default /mcp, or /sse")
	cmd.Flags().StringVar(&route.Transport, "transport", "", "Set to sse if the sandbox's server does not support streamable HTTP")
	cmd.Flags().BoolVar(&route.Instructions, "instructions", false, "Acquire the sandbox as soon as the client connects, "+
		"so that the client receives its MCP server's instructions")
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
