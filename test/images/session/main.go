// Command session is all that manifests/samples/session runs: an agent, a tool that checks the agent's token, and a receiver of usage reports. For tests it
// is also an outside broker. It refuses to do any real work, and to import Kubernetes' client, so that its image stays small.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/images/program"
)

const (
	help = `usage: session <command>

  agent       call the session's tools with its token, report, and exit
  tool        answer whoever has a session's token
  receiver    append the server's usage reports to the ledger
  ledger      print the ledger
  broker      play an outside broker, an attestation service and a source of evidence
`
	serverNamespace = "sandbox-system"
	accountDir      = "/var/run/secrets/kubernetes.io/serviceaccount/"
	timeout         = 5 * time.Second
)

func main() {
	commands := program.Commands{
		"agent": agent, "receiver": receiver, "ledger": printLedger,
		"tool":   func(ctx context.Context, _ []string) error { return serve(ctx, http.HandlerFunc(tool)) },
		"broker": func(ctx context.Context, _ []string) error { return serve(ctx, doubles.NewBroker()) },
	}
	program.Main("session", func(ctx context.Context, args []string) error { return commands.Run(ctx, help, args) })
}

func serve(ctx context.Context, handler http.Handler) error {
	listener, err := net.Listen("tcp", ":8080")
	if err != nil {
		return err
	}
	return program.Serve(ctx, listener, &http.Server{Handler: handler, ReadTimeout: timeout})
}

func bearer(r *http.Request) string {
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
}

func trusting(ca []byte) *http.Transport {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
}

// call reads the token each time, because tokens are renewed.
func call(ctx context.Context, transport http.RoundTripper, method, url, tokenFile string, body []byte) ([]byte, error) {
	token, tokenErr := os.ReadFile(tokenFile)
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err := errors.Join(tokenErr, err); err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	answer, err := (&http.Client{Transport: transport, Timeout: timeout}).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s answered %s: %s", url, answer.Status, bytes.TrimSpace(text))
	}
	return text, err
}

// askKubernetes calls the cluster's API as the pod's ServiceAccount.
func askKubernetes(ctx context.Context, method, path string, body []byte, answer any) error {
	ca, err := os.ReadFile(accountDir + "ca.crt")
	if err != nil {
		return err
	}
	host := net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
	text, err := call(ctx, trusting(ca), method, "https://"+host+path, accountDir+"token", body)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}
