package web

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"time"

	"github.com/spf13/cobra"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/acquire"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/console"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/facts"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

type uiOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client
	execute func(*exec.Cmd) error

	listen           string
	open, everywhere bool
	domain           preview.Domain
}

// NewUICommand returns the ui command.
func NewUICommand(f *cli.Factory) *cobra.Command {
	o := &uiOptions{IOStreams: f.Streams, execute: f.Execute}
	cmd := &cobra.Command{
		Use:     "ui",
		Short:   "Open a local web page to watch sandboxes, find what is stuck, and review agents' changes",
		Example: "  kubectl sandbox ui\n  kubectl sandbox ui -A --listen 127.0.0.1:7070 --open=false",
		Args:    cli.Arguments(0, 0),
		RunE:    f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().BoolVarP(&o.everywhere, "all-namespaces", "A", false, "Show all namespaces")
	cmd.Flags().StringVar(&o.listen, "listen", "127.0.0.1:0", "Serve the page at this loopback `ADDRESS`")
	cmd.Flags().BoolVar(&o.open, "open", true, "Open the page in your browser")
	domainFlag(cmd, &o.domain)
	return cmd
}

func (o *uiOptions) run(cmd *cobra.Command, _ []string) error {
	ctx := cmd.Context()
	listener, err := listenOnLoopback(o.listen)
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()
	config := console.Config{
		Namespace: o.cluster.Namespace,
		Actions:   o.cluster.Actions,
		Commands:  pageCommands{streams: o.IOStreams, cluster: o.cluster, domain: o.domain},
		Clock:     o.cluster.Clock,
	}
	if o.everywhere {
		config.Namespace = ""
	}
	var objectsErr, podsErr, reachErr error
	config.Objects, objectsErr = client.NewWithWatch(o.cluster.Config, client.Options{Scheme: cluster.Scheme()})
	config.Pods, podsErr = corev1client.NewForConfig(o.cluster.Config)
	config.Reach, reachErr = core.ByProxy(o.cluster.Config)
	if err := errors.Join(objectsErr, podsErr, reachErr); err != nil {
		return err
	}
	page := console.New(ctx, config)
	origin := "http://" + listener.Addr().String()
	fmt.Fprintf(o.Out, "Open this address, and keep it secret: it acts with your rights. Ctrl-C stops the page.\n\n"+
		"  %s\n\n", origin+page.Path())
	if o.open {
		// Without a desktop, the person has the address.
		go func() { _ = o.execute(opener(origin + page.OneTimePath())) }()
	}
	web := &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		Handler:           page,
		BaseContext:       func(net.Listener) context.Context { return ctx },
	}
	return httpx.ServeGracefully(ctx, web, listener, time.Second)
}

func listenOnLoopback(address string) (net.Listener, error) {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil || !at.IP.IsLoopback() {
		return nil, fmt.Errorf("--listen is %q: the page acts with your rights, "+
			"so give a loopback address such as 127.0.0.1:7070", address)
	}
	listener, err := net.ListenTCP("tcp", at)
	if err != nil {
		return nil, fmt.Errorf("%w: give --listen a free port", err)
	}
	return listener, nil
}

// pageCommands lets the page do what the plugin's commands do, in any namespace.
type pageCommands struct {
	streams genericiooptions.IOStreams
	cluster *cluster.Client
	domain  preview.Domain
}

func (c pageCommands) ClaimFacts(ctx context.Context, claim *v1alpha1.SandboxClaim) (explain.Facts, error) {
	return facts.OfClaim(ctx, c.cluster.In(claim.Namespace), claim)
}

func (c pageCommands) SessionFacts(ctx context.Context, session *v1alpha1.AgentSession) (explain.SessionFacts, error) {
	return facts.OfSession(ctx, c.cluster.In(session.Namespace), session)
}

func (c pageCommands) SandboxOf(ctx context.Context, holder client.Object, name string) (*v1alpha1.Sandbox, error) {
	return lookup.SandboxOf(ctx, c.cluster.In(holder.GetNamespace()), holder, name)
}

func (c pageCommands) Retry(ctx context.Context, claim *v1alpha1.SandboxClaim) error {
	return acquire.Retry(ctx, c.cluster.In(claim.Namespace), c.streams, claim, time.Minute)
}

func (c pageCommands) Link(ctx context.Context, claim *v1alpha1.SandboxClaim, port string) (string, error) {
	return previewLink(ctx, c.cluster.In(claim.Namespace), claim.Name, port, time.Hour, c.domain)
}

func (c pageCommands) May(ctx context.Context, action authorizationv1.ResourceAttributes) (bool, error) {
	return c.cluster.May(ctx, action)
}
