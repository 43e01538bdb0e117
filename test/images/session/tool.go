package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
)

const (
	audience    = "omnia-gateway" // the server's --session-token-audience
	neededScope = "tools:git"
)

type claims struct {
	Sub, Scope string
	Session    struct{ User string } `json:"sandbox.omnia"`
}

func tool(w http.ResponseWriter, r *http.Request) {
	switch caller, err := verify(r.Context(), bearer(r)); {
	case err != nil:
		http.Error(w, "send the token of an AgentSession: "+err.Error(), http.StatusUnauthorized)
	case !slices.Contains(strings.Fields(caller.Scope), neededScope):
		http.Error(w, "give the session the scope "+neededScope, http.StatusForbidden)
	default:
		fmt.Printf("%s for %s: %s\n", caller.Sub, caller.Session.User, caller.Scope)
		fmt.Fprintln(w, "the tool has done it")
	}
}

// verify looks the issuer up for each call. A busy tool would keep the provider, which caches the keys.
func verify(ctx context.Context, text string) (caller claims, err error) {
	var issuer struct{ Data map[string]string }
	if err := askKubernetes(ctx, http.MethodGet, "/api/v1/namespaces/"+serverNamespace+"/configmaps/sandbox-issuer", nil, &issuer); err != nil {
		return caller, err
	}
	transport := trusting([]byte(issuer.Data["ca.crt"]))
	transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) { // for a cluster without DNS
		return new(net.Dialer).DialContext(ctx, network, issuer.Data["address"])
	}
	provider, err := oidc.NewProvider(oidc.ClientContext(ctx, &http.Client{Transport: transport, Timeout: timeout}), issuer.Data["issuer"])
	if err != nil {
		return caller, err
	}
	token, err := provider.Verifier(&oidc.Config{ClientID: audience}).Verify(ctx, text)
	if err == nil {
		err = token.Claims(&caller)
	}
	return caller, err
}
