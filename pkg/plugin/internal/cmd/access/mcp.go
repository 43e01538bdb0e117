package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/acquire"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

type mcpOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	route         core.Route
	listen, mount string
	attached      bool
}

// NewMCPCommand returns the mcp command.
func NewMCPCommand(f *cli.Factory) *cobra.Command {
	o := &mcpOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:               "mcp [RUNTIME [SANDBOX]]",
		Short:             "Serve a sandbox's tools over MCP to an editor or another local program",
		Example:           "  kubectl sandbox mcp my-agent\n  kubectl sandbox mcp --listen 127.0.0.1:7777",
		Args:              cli.Arguments(0, 2),
		ValidArgsFunction: f.Complete(lookup.RuntimeNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cli.RuntimeFlag(cmd, f, &o.route.Runtime)
	cmd.Flags().StringVar(&o.listen, "listen", "",
		"Run a gateway at this local `ADDRESS`, instead of serving one sandbox on standard input and output")
	cmd.Flags().BoolVar(&o.attached, "attached", false, "With --listen, print the URL, token and namespace "+
		"as one line of JSON, and exit when standard input closes")
	cmd.Flags().StringVar(&o.route.Session, "session", "",
		"The session ID. Reuse it to get the same sandbox again; by default a new one")
	cmd.Flags().StringVar(&o.mount, "mount", "",
		"Mount the workspace directory `ROLE[=ID]` on your own behalf, such as project=shop")
	cmd.Flags().StringVar(&o.route.Port, "port", "",
		"The name of the class's MCP port; by default its only port, or the one named mcp")
	cmd.Flags().StringVar(&o.route.Path, "path", "", "The path of the sandbox's MCP server; by default /mcp, or /sse")
	cmd.Flags().StringVar(&o.route.Transport, "transport", "",
		"Set to sse if the sandbox's server does not support streamable HTTP")
	cmd.Flags().BoolVar(&o.route.Instructions, "instructions", false,
		"Acquire the sandbox as soon as the client connects, so that the client receives its MCP server's instructions")
	return cmd
}

func (o *mcpOptions) run(cmd *cobra.Command, args []string) error {
	reach, err := core.ByProxy(o.cluster.Config)
	if err != nil {
		return err
	}
	config := core.Config{API: o.cluster.Actions, Reach: reach, Wait: gateway.DefaultWait, Clock: clock.RealClock{}}
	args = append(args, "", "")
	o.route.Runtime, o.route.Sandbox = cmp.Or(args[0], o.route.Runtime), args[1]
	o.route.MountRole, o.route.MountID, _ = strings.Cut(o.mount, "=")
	switch {
	case o.listen == "" && o.attached:
		return errors.New("--attached needs --listen: add --listen 127.0.0.1:0")
	case o.listen == "":
		return o.serveStdio(cmd.Context(), config, o.route)
	case o.route != core.Route{Runtime: o.route.Runtime}:
		return errors.New("with --listen, each request's URL selects its sandbox: give only the runtime, " +
			"which E2B's SDKs need")
	case o.attached:
		return o.serveProgram(cmd.Context(), config)
	default:
		return o.servePerson(cmd.Context(), config)
	}
}

// serveStdio serves one session, and releases it at the end of the input.
func (o *mcpOptions) serveStdio(ctx context.Context, config core.Config, route core.Route) (err error) {
	g := gateway.New(config)
	defer g.Close()
	if route.Runtime, err = lookup.Runtime(ctx, o.cluster, route.Runtime); err != nil {
		return err
	}
	route.Namespace, route.Session = o.cluster.Namespace, cmp.Or(route.Session, acquire.NewSessionID())
	if err := route.Validate(); err != nil {
		return err
	}
	err = g.Serve(ctx, &mcp.IOTransport{Reader: io.NopCloser(o.In), Writer: keptOpen{o.Out}}, route)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.CleanupTimeout)
	defer cancel()
	if failed := g.Release(ctx, route); failed != nil {
		fmt.Fprintf(o.ErrOut, "Warning: a sandbox of session %s stays until it is idle, "+
			"because it could not be released: %v\n", route.Session, failed)
	}
	return err
}

type keptOpen struct{ io.Writer }

func (keptOpen) Close() error { return nil }
