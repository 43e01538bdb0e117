package browsersession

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
	"path/filepath"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/agentapi"
)

// The calls of the pod endpoint. After 429 and 503 a pod asks again.
const (
	// ViewPath answers a GET of an enrolment's pod with a View.
	ViewPath = "/v1/enrolments/self/view"
	// StorePath takes a State from an enrolment's pod by PUT, once.
	StorePath = "/v1/enrolments/self/session"
)

// FetchPath answers a GET of a sandbox that is not ready yet with the State of one of its Connections, or with 404 if there is none any more.
func FetchPath(connection string) string { return "/v1/connections/" + connection + "/session" }

// The folder in which the browser of an enrolment finds its grant, and the files in it beside agentapi.TokenFile and agentapi.CAFile.
const (
	GrantDir            = "/var/run/omnia/enrolment"
	ViewCertificateFile = "view.crt"
	ViewKeyFile         = "view.key"
)

// The beginnings of the termination messages that a claim quotes.
const (
	BridgeFailed = "browser-bridge failed: "
	FetchFailed  = "session-fetch failed: "
)

// View has the certificate and the key of an enrolment's view, as PEM.
type View struct {
	Certificate []byte `json:"certificate"`
	Key         []byte `json:"key"`
}

const (
	// patience is how long a call is tried again. It is shorter than the grace of an enrolment's pod.
	patience   = time.Minute
	retryPause = 300 * time.Millisecond
)

// Identity is how a pod and the pod endpoint know each other.
type Identity struct{ token, ca []byte }

// ReadIdentity reads a token, and the certificate authority that lies beside it.
func ReadIdentity(tokenFile string) (Identity, error) {
	token, tokenErr := os.ReadFile(tokenFile)
	ca, caErr := os.ReadFile(filepath.Join(filepath.Dir(tokenFile), agentapi.CAFile))
	return Identity{bytes.TrimSpace(token), ca}, errors.Join(tokenErr, caErr)
}

// Refusal is an answer of the pod endpoint that is no success.
type Refusal struct {
	Code    int
	Message string
}

func (r *Refusal) Error() string { return fmt.Sprintf("the server answered %d: %s", r.Code, r.Message) }

// Call calls the pod endpoint, and asks again while that does not answer, or says so.
func (id Identity) Call(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		answer, err := id.callOnce(ctx, method, url, body)
		refusal, refused := errors.AsType[*Refusal](err)
		if err == nil || refused && refusal.Code != http.StatusTooManyRequests && refusal.Code != http.StatusServiceUnavailable {
			return answer, err
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

func (id Identity) callOnce(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(context.WithoutCancel(ctx), method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+string(id.token))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(id.ca)
	direct := &http.Transport{DialContext: (&net.Dialer{Timeout: 2 * time.Second}).DialContext, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: direct, Timeout: 10 * time.Second}).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(io.LimitReader(response.Body, MaxBytes))
	if response.StatusCode/100 != 2 {
		return nil, &Refusal{response.StatusCode, fmt.Sprintf("%.500s", bytes.TrimSpace(answer))}
	}
	return answer, err
}

// Fetch writes the session of a Connection to a file. server is the URL of the pod endpoint.
func (id Identity) Fetch(ctx context.Context, server, connection, file string) error {
	state, err := id.Call(ctx, http.MethodGet, server+FetchPath(connection), nil)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	// The init container of a later start must not follow a link that the sandbox has left there.
	if err := os.Remove(file); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.WriteFile(file, state, 0o600)
}

// WriteGrant fills the folder of an enrolment's browser.
func (id Identity) WriteGrant(ctx context.Context, server, folder string) error {
	answer, err := id.Call(ctx, http.MethodGet, server+ViewPath, nil)
	if err != nil {
		return err
	}
	var view View
	if json.Unmarshal(answer, &view) != nil { // the decoder's error could quote the key
		return errors.New("the server's answer has no certificate for the view")
	}
	write := func(name string, data []byte) error { return os.WriteFile(filepath.Join(folder, name), data, 0o600) }
	return errors.Join(write(agentapi.TokenFile, id.token), write(agentapi.CAFile, id.ca), write(ViewCertificateFile, view.Certificate), write(ViewKeyFile, view.Key))
}
