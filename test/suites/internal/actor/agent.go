package actor

import (
	"fmt"
	"net/http"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Agent is a person with the address of the installed gateway, and a token of my-agent for it.
type Agent struct {
	Person
	IP, Token string
}

// DirectClient ignores the proxy variables of the machine. It keeps no connection, because an upgrade replaces the
// gateway's pods.
var DirectClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// WithToken is an agent of the runtime that init has created.
func (p Person) WithToken() Agent {
	ip, err := p.InstalledGatewayIP(p.T.Context())
	require.NoError(p.T, err)
	return Agent{p, ip, p.Does("kubectl create token -n $NS my-agent-facade --audience=sandbox-gateway")}
}

func (a Agent) URL() string { return "http://" + a.IP + ":8080/mcp/" + a.NS + "/my-agent/s" }

// Exports begins a script that uses the gateway.
func (a Agent) Exports() string {
	return fmt.Sprintf("export no_proxy='*' OMNIA_SANDBOX_GATEWAY=http://%s:8080 OMNIA_SANDBOX_TOKEN=%s OMNIA_SANDBOX_NAMESPACE=$NS\n", a.IP, a.Token)
}

// RunsInSession runs a command through the gateway, and returns the whole answer.
func (a Agent) RunsInSession(session, command string) string {
	a.T.Helper()
	url := fmt.Sprintf("http://%s:8080/mcp/%s/my-agent/%s", a.IP, a.NS, session)
	said, err := framework.ToolCaller{Client: DirectClient, Token: a.Token}.Run(a.T.Context(), url, command)
	require.NoError(a.T, err)
	return said
}
