package access

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// servePerson runs a gateway, and prints the variables with which the packages and E2B's SDKs find it.
func (o *mcpOptions) servePerson(ctx context.Context, config core.Config) error {
	listener, err := o.listenForGateway()
	if err != nil {
		return err
	}
	url := "http://" + listener.Addr().String()
	token := rand.Text()
	fmt.Fprintf(o.Out, "export OMNIA_SANDBOX_GATEWAY=%s\n", url)
	fmt.Fprintf(o.Out, "export OMNIA_SANDBOX_TOKEN=%s\n", token)
	fmt.Fprintf(o.Out, "export OMNIA_SANDBOX_NAMESPACE=%s\n", o.cluster.Namespace)
	runtime, err := lookup.Runtime(ctx, o.cluster, o.route.Runtime)
	if err != nil {
		fmt.Fprintln(o.ErrOut, "No key was created for E2B's SDKs:", terminal.Escape(err.Error()))
		return serveGateway(ctx, config, listener, token)
	}
	key := callertoken.Key{Namespace: o.cluster.Namespace, Name: "local", Runtime: runtime}.New()
	printE2BVariables(o.Out, url, key, preview.Domain{})
	return serveGateway(ctx, config, listener, token, key)
}

// serveProgram runs a gateway for the program that started the plugin. It ends with the standard input, which the
// kernel closes however that program ends.
func (o *mcpOptions) serveProgram(ctx context.Context, config core.Config) error {
	listener, err := o.listenForGateway()
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()
	token := rand.Text()
	greeting := map[string]string{
		"url":       "http://" + listener.Addr().String(),
		"token":     token,
		"namespace": o.cluster.Namespace,
	}
	if err := json.NewEncoder(o.Out).Encode(greeting); err != nil {
		return err
	}
	ctx, detach := context.WithCancel(ctx)
	defer detach()
	go func() {
		defer detach()
		_, _ = io.Copy(io.Discard, o.In)
	}()
	if err := serveGateway(ctx, config, listener, token); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (o *mcpOptions) listenForGateway() (net.Listener, error) {
	listener, err := net.Listen("tcp", o.listen)
	if err != nil {
		return nil, fmt.Errorf("%w: give --listen a free port, as in 127.0.0.1:7777", err)
	}
	if !listener.Addr().(*net.TCPAddr).IP.IsLoopback() {
		fmt.Fprintln(o.ErrOut, "Warning: other machines can reach this address, and the token is sent without TLS. "+
			"Anyone who has it can use sandboxes with your permissions.")
	}
	return listener, nil
}

// serveGateway serves whoever has one of the credentials, with the person's rights. The credentials end with it.
func serveGateway(ctx context.Context, config core.Config, listener net.Listener, credentials ...string) error {
	config.OwnSeal = &keys.Seal{}
	_, _ = rand.Read(config.OwnSeal[:]) // it never fails
	// Browsers resolve the names below localhost themselves.
	port := listener.Addr().(*net.TCPAddr).Port
	config.Previews = preview.Domain{Scheme: "http", Host: fmt.Sprintf("localhost:%d", port)}
	g := gateway.New(config)
	defer g.Close()

	handler := g.Handler(acceptOnly(credentials), gateway.DefaultMaxCalls)
	web := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: handler}
	defer context.AfterFunc(ctx, func() { _ = web.Close() })()
	return headerlimit.Serve(web, listener)
}

func acceptOnly(credentials []string) core.Authenticate {
	return func(_ context.Context, given string) (string, error) {
		for _, credential := range credentials {
			if subtle.ConstantTimeCompare([]byte(given), []byte(credential)) == 1 {
				return "", nil
			}
		}
		return "", apierrors.NewUnauthorized("send the token that kubectl sandbox mcp --listen printed")
	}
}
