// Package usage tells a receiver for how long a session ran. It remembers nothing: the session's status says whether a report is still due.
package usage

import (
	"context"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
)

// Audience is that of the token by which the receiver knows the server.
const Audience = "omnia-usage"

// Report is what the receiver gets for one session.
type Report struct {
	Namespace        string    `json:"namespace"`
	Session          string    `json:"session"`
	Agent            string    `json:"agent"`
	User             string    `json:"user"`
	Tier             string    `json:"tier"`
	ReadyAt          time.Time `json:"readyAt"`
	FinishedAt       time.Time `json:"finishedAt"`
	SuspendedSeconds int64     `json:"suspendedSeconds"`
}

// Client calls one receiver.
type Client struct{ service httpx.JSONService }

// New returns a client that posts to exactly this URL.
func New(url, tokenFile string) *Client {
	return &Client{httpx.JSONService{Name: "the usage receiver", URL: url, TokenFile: tokenFile}}
}

// Send posts a report. A report that is sent again must have the same key.
func (c *Client) Send(ctx context.Context, idempotencyKey string, r Report) error {
	service := c.service
	service.Header = http.Header{"Idempotency-Key": {idempotencyKey}}
	return service.Call(ctx, http.MethodPost, "", r, nil)
}
