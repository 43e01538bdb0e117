// Package attest calls the service that releases a session's token to a pod which has proved what it runs on. It judges no evidence, and imports nothing of
// Kubernetes, because sandbox-tools imports it.
package attest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// ReleasesPath is where the service has its releases.
const ReleasesPath = "/v1/releases"

// CreateRequest asks for a release.
type CreateRequest struct {
	agentapi.Grant
	// Nonce must be part of the evidence.
	Nonce string `json:"nonce"`
	// NotAfter is when the session expires.
	NotAfter time.Time `json:"notAfter"`
}

// The states of a release.
const (
	Pending  = "Pending"
	Released = "Released"
	Refused  = "Refused"
)

// Status says how a release went.
type Status struct {
	State   string `json:"state"`
	Message string `json:"message,omitempty"`
}

// FetchRequest is a pod's request for its token.
type FetchRequest struct {
	Nonce    string `json:"nonce"`
	Evidence []byte `json:"evidence"`
}

// RefusedError is the service's final answer. After any other error, ask again.
type RefusedError struct{ Message string }

func (e *RefusedError) Error() string {
	return "the attestation service refused the release: " + e.Message
}

// Client is the server's side. It never sees a session's token.
type Client struct{ service httpx.JSONService }

// New returns a client of the service at url.
func New(url, tokenFile string) *Client {
	return &Client{httpx.JSONService{Name: "the attestation service", URL: url, TokenFile: tokenFile}}
}

// Create registers a release, and gives its ID.
func (c *Client) Create(ctx context.Context, nonce string, g agentapi.Grant, notAfter time.Time) (string, error) {
	var answer struct{ ID string }
	if err := c.service.Call(ctx, http.MethodPost, ReleasesPath, CreateRequest{Grant: g, Nonce: nonce, NotAfter: notAfter}, &answer); err != nil {
		return "", refusedBy(err, http.StatusForbidden, http.StatusUnprocessableEntity)
	}
	if answer.ID == "" {
		return "", c.service.Lacks("an id")
	}
	return answer.ID, nil
}

// Released says whether the pod has got its token. A release that the service does not know counts as refused.
func (c *Client) Released(ctx context.Context, id string) (bool, error) {
	var status Status
	if err := c.service.Call(ctx, http.MethodGet, pathOf(id), nil, &status); err != nil {
		return false, refusedBy(err, http.StatusNotFound)
	}
	switch status.State {
	case Pending, Released:
		return status.State == Released, nil
	case Refused:
		return false, &RefusedError{cmp.Or(httpx.Quote(status.Message), "check its log")}
	}
	return false, c.service.Lacks("a known state")
}

// Withdraw ends a release, so that it gives no further token.
func (c *Client) Withdraw(ctx context.Context, id string) error {
	err := c.service.Call(ctx, http.MethodDelete, pathOf(id), nil, nil)
	if status, ok := errors.AsType[*httpx.StatusError](err); ok && status.Code == http.StatusNotFound {
		return nil
	}
	return err
}

// Fetch is the pod's side: it shows the evidence and gets a token. A withdrawn release is no refusal, because the pod may get another.
func Fetch(ctx context.Context, r agentapi.Release, evidence []byte) (agentapi.Token, error) {
	service := New(r.URL, "").service
	var token agentapi.Token
	if err := service.Call(ctx, http.MethodPost, pathOf(r.ID)+"/token", FetchRequest{Nonce: r.Nonce, Evidence: evidence}, &token); err != nil {
		return agentapi.Token{}, refusedBy(err, http.StatusForbidden)
	}
	if token.Token == "" || token.ExpiresAt.IsZero() {
		return agentapi.Token{}, service.Lacks("token and expiresAt")
	}
	return token, nil
}

func pathOf(id string) string { return ReleasesPath + "/" + url.PathEscape(id) }

func refusedBy(err error, codes ...int) error {
	if status, ok := errors.AsType[*httpx.StatusError](err); ok && slices.Contains(codes, status.Code) {
		return &RefusedError{status.Message}
	}
	return err
}
