package agentapi

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

const (
	callTimeout    = 30 * time.Second
	maxAnswerBytes = 4 << 20
)

// Identity is how a pod and the pod endpoint know each other.
type Identity struct{ Token, CA []byte }

// ReadIdentity reads a token, and the certificate authority that lies beside it.
func ReadIdentity(tokenFile string) (Identity, error) {
	token, tokenErr := os.ReadFile(tokenFile)
	ca, caErr := os.ReadFile(filepath.Join(filepath.Dir(tokenFile), CAFile))
	return Identity{bytes.TrimSpace(token), ca}, errors.Join(tokenErr, caErr)
}

// Refusal is an answer that is no success.
type Refusal struct {
	Code    int
	Message string
}

func (r *Refusal) Error() string { return fmt.Sprintf("the server answered %d: %s", r.Code, r.Message) }

// Call calls the pod endpoint once, and gives the answer's body.
func (id Identity) Call(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+string(id.Token))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(id.CA)
	return Send(request, roots)
}

// Send uses no proxy, whatever the pod's variables say. Keep-alive probes find a replica whose node was lost during a long poll. Without roots, it trusts
// those of the system.
func Send(request *http.Request, roots *x509.CertPool) ([]byte, error) {
	dialer := &net.Dialer{Timeout: 2 * time.Second, KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second, Count: 3}}
	client := &http.Client{Timeout: callTimeout, Transport: &http.Transport{
		DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true,
	}}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes))
	if response.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s %s: %w", request.Method, request.URL.Path, &Refusal{response.StatusCode, fmt.Sprintf("%.500s", bytes.TrimSpace(answer))})
	}
	return answer, err
}
