package plugin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/explain"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/graceful"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/console"
)

type uiOptions struct {
	listen           string
	open, everywhere bool
	domain           preview.Domain
}

func (p *plugin) uiCommand() *cobra.Command {
	var o uiOptions
	cmd := &cobra.Command{
		Use: "ui", Short: "Open a local web page to watch sandboxes, find what is stuck, and review agents' changes",
		Example: "  kubectl sandbox ui\n  kubectl sandbox ui -A --listen 127.0.0.1:7070 --open=false", Args: arguments(0, 0),
		RunE: p.connected(func(cmd *cobra.Command, _ []string) error { return p.ui(cmd.Context(), o) }),
	}
	cmd.Flags().BoolVarP(&o.everywhere, "all-namespaces", "A", false, "Show all namespaces")
	cmd.Flags().StringVar(&o.listen, "listen", "127.0.0.1:0", "Serve the page at this loopback `ADDRESS`")
	cmd.Flags().BoolVar(&o.open, "open", true, "Open the page in your browser")
	domainFlag(cmd, &o.domain)
	return cmd
}

func (p *plugin) ui(ctx context.Context, o uiOptions) error {
	listener, err := listenOnLoopback(o.listen)
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()
	config := console.Config{Namespace: p.namespace, Actions: p.actions, Commands: pageCommands{p, o.domain}, Clock: p.clock}
	if o.everywhere {
		config.Namespace = ""
	}
	var objectsErr, podsErr, reachErr error
	config.Objects, objectsErr = client.NewWithWatch(p.config, client.Options{Scheme: kinds()})
	config.Pods, podsErr = corev1client.NewForConfig(p.config)
	config.Reach, reachErr = gateway.ByProxy(p.config)
	if err := errors.Join(objectsErr, podsErr, reachErr); err != nil {
		return err
	}
	page := console.New(ctx, config)
	origin := "http://" + listener.Addr().String()
	fmt.Fprintf(p.Out, "Open this address, and keep it secret: it acts with your rights. Ctrl-C stops the page.\n\n  %s\n\n", origin+page.Path())
	if o.open {
		go func() { _ = p.execute(opener(origin + page.OneTimePath())) }() // without a desktop, the person has the address
	}
	web := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: page, BaseContext: func(net.Listener) context.Context { return ctx }}
	return graceful.Serve(ctx, web, listener, time.Second)
}

func listenOnLoopback(address string) (net.Listener, error) {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil || !at.IP.IsLoopback() {
		return nil, fmt.Errorf("--listen is %q: the page acts with your rights, so give a loopback address such as 127.0.0.1:7070", address)
	}
	listener, err := net.ListenTCP("tcp", at)
	if err != nil {
		return nil, fmt.Errorf("%w: give --listen a free port", err)
	}
	return listener, nil
}

// pageCommands lets the page do what the plugin's commands do, in any namespace.
type pageCommands struct {
	plugin *plugin
	domain preview.Domain
}

func (c pageCommands) in(namespace string) *plugin {
	p := *c.plugin
	p.namespace = namespace
	return &p
}

func (c pageCommands) ClaimFacts(ctx context.Context, claim *v1alpha1.SandboxClaim) (explain.Facts, error) {
	return c.in(claim.Namespace).facts(ctx, claim)
}

func (c pageCommands) SessionFacts(ctx context.Context, session *v1alpha1.AgentSession) (explain.SessionFacts, error) {
	return c.in(session.Namespace).sessionFacts(ctx, session)
}

func (c pageCommands) SandboxOf(ctx context.Context, holder client.Object, name string) (*v1alpha1.Sandbox, error) {
	return c.in(holder.GetNamespace()).sandboxOf(ctx, holder, name)
}

func (c pageCommands) Retry(ctx context.Context, claim *v1alpha1.SandboxClaim) error {
	return c.in(claim.Namespace).retryClaim(ctx, claim, time.Minute)
}

func (c pageCommands) Link(ctx context.Context, claim *v1alpha1.SandboxClaim, port string) (string, error) {
	return c.in(claim.Namespace).link(ctx, claim.Name, port, time.Hour, c.domain)
}

func (c pageCommands) May(ctx context.Context, action authorizationv1.ResourceAttributes) (bool, error) {
	return c.plugin.may(ctx, action)
}
