package plugin

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
)

// serveURLs is a gateway on this machine. It serves whoever has the token or the key that it prints, with the person's rights. Both end with it.
func (p *plugin) serveURLs(ctx context.Context, config gateway.Config, address, runtime string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("%w: give --listen a free port, as in 127.0.0.1:7777", err)
	}
	at := listener.Addr().(*net.TCPAddr)
	if !at.IP.IsLoopback() {
		fmt.Fprintln(p.ErrOut, "Warning: other machines can reach this address, and the token is sent without TLS. "+
			"Anyone who has it can use sandboxes with your permissions.")
	}
	config.OwnSeal = &keys.Seal{}
	_, _ = rand.Read(config.OwnSeal[:]) // it never fails
	// Browsers resolve the names below localhost themselves.
	config.Previews = preview.Domain{Scheme: "http", Host: fmt.Sprintf("localhost:%d", at.Port)}
	g := gateway.New(config)
	defer g.Close()

	accepted := []string{rand.Text()}
	fmt.Fprintf(p.Out, "export OMNIA_SANDBOX_GATEWAY=http://%s\nexport OMNIA_SANDBOX_TOKEN=%s\nexport OMNIA_SANDBOX_NAMESPACE=%s\n", at, accepted[0], p.namespace)
	if runtime, err := p.runtime(ctx, runtime); err != nil {
		fmt.Fprintln(p.ErrOut, "No key was created for E2B's SDKs:", escaped(err.Error()))
	} else {
		key := callertoken.Key{Namespace: p.namespace, Name: "local", Runtime: runtime}.New()
		accepted = append(accepted, key)
		p.printE2BVariables("http://"+at.String(), key)
	}
	web := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: g.Handler(acceptOnly(accepted), gateway.DefaultMaxCalls)}
	defer context.AfterFunc(ctx, func() { _ = web.Close() })()
	return headerlimit.Serve(web, listener)
}

func acceptOnly(credentials []string) gateway.Authenticate {
	return func(_ context.Context, given string) (string, error) {
		for _, credential := range credentials {
			if subtle.ConstantTimeCompare([]byte(given), []byte(credential)) == 1 {
				return "", nil
			}
		}
		return "", apierrors.NewUnauthorized("send the token that kubectl sandbox mcp --listen printed")
	}
}
