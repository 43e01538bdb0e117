package egress

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	// pollWait is for how long the server may wait for a change before it answers.
	pollWait = 20 * time.Second
	// pollPause keeps a proxy within the five requests a second that a pod may send.
	pollPause = 200 * time.Millisecond
	// retryPause is the pause after a call that failed.
	retryPause = 500 * time.Millisecond
)

// Server is the pod endpoint, as a proxy calls it.
type Server struct {
	url      string
	identity fs.FS
	client   *http.Client
	log      *slog.Logger
}

// NewServer returns a client of the pod endpoint at host:port. identity has the pod's token and the endpoint's certificate authority.
func NewServer(address string, identity fs.FS, log *slog.Logger) (*Server, error) {
	authority, err := fs.ReadFile(identity, rules.CAFile)
	if err != nil {
		return nil, fmt.Errorf("reading the certificate authority of the server: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	// A replica that hangs, or whose node has gone, would hold back a revocation. Pings find that out in seconds.
	return &Server{url: "https://" + address, identity: identity, log: log, client: &http.Client{Timeout: pollWait + handshakeTimeout, Transport: &http.Transport{
		DialContext: (&net.Dialer{Timeout: 2 * time.Second}).DialContext, TLSHandshakeTimeout: 3 * time.Second,
		TLSClientConfig:   &tls.Config{RootCAs: roots, ServerName: keys.PodEndpointHost},
		ForceAttemptHTTP2: true, HTTP2: &http.HTTP2Config{SendPingTimeout: 2 * time.Second, PingTimeout: 3 * time.Second},
	}}}, nil
}

// Authority fetches the proxy's certificate authority. It tries until ctx ends.
func (s *Server) Authority(ctx context.Context) (*keys.Authority, error) {
	var got rules.Authority
	if err := s.untilAnswered(ctx, http.MethodGet, rules.AuthorityPath, nil, &got); err != nil {
		return nil, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), got.Key)
	if err != nil {
		return nil, fmt.Errorf("reading the key of the proxy's certificate authority: %w", err)
	}
	if got.AllDomains {
		return keys.NewAuthorityForAll(key, got.Name)
	}
	return keys.NewAuthority(key, got.Name, got.Domains)
}

// Poll reports which credentials are missing, and gives the proxy the next rules, if they change within pollWait. It tries until ctx ends.
func (s *Server) Poll(ctx context.Context, p *Proxy) error {
	have := p.rules.get()
	missing := slices.DeleteFunc(rules.Secrets(have.Connections), func(secret rules.Secret) bool {
		_, found := readSecret(p.Credentials, secret)
		return found
	})
	report, _ := json.Marshal(rules.Report{Version: have.Version, Revision: have.Revision, Missing: missing})
	var next *rules.Set
	if err := s.untilAnswered(ctx, http.MethodPost, fmt.Sprintf("%s?wait=%.0f", rules.RulesPath, pollWait.Seconds()), report, &next); err != nil {
		return err
	}
	if next == nil {
		s.client.CloseIdleConnections() // a replica that has lost its store says so for ever, but gets no new connections
		return nil
	}
	p.Update(next)
	return nil
}

// Follow polls until ctx ends. While the server is away, the proxy keeps its last rules.
func (s *Server) Follow(ctx context.Context, p *Proxy) {
	for pace := time.Tick(pollPause); s.Poll(ctx, p) == nil; {
		<-pace
	}
}

func (s *Server) untilAnswered(ctx context.Context, method, path string, body []byte, answer any) error {
	for failures := 0; ; failures++ {
		err := s.call(ctx, method, path, body, answer)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if failures%int(time.Minute/retryPause) == 0 {
			s.log.Error("Asking the sandbox server", "err", err)
		}
		s.client.CloseIdleConnections()              // another replica may answer
		_ = await.Timer(ctx, time.After(retryPause)) // the loop's condition checks ctx
	}
}

func (s *Server) call(ctx context.Context, method, path string, body []byte, answer any) error {
	token, err := fs.ReadFile(s.identity, rules.TokenFile) // the kubelet renews it
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, method, s.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	response, err := s.client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil, response.StatusCode == http.StatusNoContent:
		return err
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", response.Status, bytes.TrimSpace(text))
	}
	return json.Unmarshal(text, answer)
}
