package plugin

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
			g := gateway.New(gateway.Config{API: p.actions, Reach: reach, Wait: gateway.DefaultWait, Clock: clock.RealClock{}})
			defer g.Close()

			args = append(args, "", "")
			route.Runtime, route.Sandbox = cmp.Or(args[0], route.Runtime), args[1]
			route.MountRole, route.MountID, _ = strings.Cut(mount, "=")
			switch {
			case listen == "":
				return p.serveStdio(cmd.Context(), g, route)
			case route != gateway.Route{}:
				return errors.New("with --listen, each URL says which sandbox it calls: leave out the arguments and the other flags")
			default:
				return p.serveURLs(cmd.Context(), g, listen)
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
func (p *plugin) serveStdio(ctx context.Context, g *gateway.Gateway, route gateway.Route) (err error) {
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

// serveURLs serves whoever has the token that it prints, with the person's rights.
func (p *plugin) serveURLs(ctx context.Context, g *gateway.Gateway, address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("%w: give --listen a free port, as in 127.0.0.1:7777", err)
	}
	if !listener.Addr().(*net.TCPAddr).IP.IsLoopback() {
		fmt.Fprintln(p.ErrOut, "Warning: other machines can reach this address, and the token is sent without TLS. It gives your rights on sandboxes.")
	}
	demanded := rand.Text()
	web := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: g.Handler(func(_ context.Context, token string) (string, error) {
		if subtle.ConstantTimeCompare([]byte(token), []byte(demanded)) != 1 {
			return "", apierrors.NewUnauthorized("send the token that kubectl sandbox mcp --listen printed")
		}
		return "", nil
	}, gateway.DefaultMaxCalls)}
	fmt.Fprintf(p.Out, "export OMNIA_SANDBOX_GATEWAY=http://%s\nexport OMNIA_SANDBOX_TOKEN=%s\nexport OMNIA_SANDBOX_NAMESPACE=%s\n", listener.Addr(), demanded, p.namespace)
	defer context.AfterFunc(ctx, func() { _ = web.Close() })()
	return web.Serve(listener)
}
