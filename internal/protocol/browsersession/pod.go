package browsersession

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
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
	tryTimeout = 10 * time.Second
	retryPause = 300 * time.Millisecond
)

// Call calls the pod endpoint, and asks again while that does not answer, or says so.
func Call(ctx context.Context, id agentapi.Identity, method, url string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		try, end := context.WithTimeout(context.WithoutCancel(ctx), tryTimeout) // so that the last error says more than that the time is over
		answer, err := id.Call(try, method, url, body)
		end()
		refusal, refused := errors.AsType[*agentapi.Refusal](err)
		if err == nil || refused && refusal.Code != http.StatusTooManyRequests && refusal.Code != http.StatusServiceUnavailable {
			return answer, err
		}
		if await.Timer(ctx, time.After(retryPause)) != nil {
			return nil, err
		}
	}
}

// Fetch writes the session of a Connection to a file. server is the URL of the pod endpoint.
func Fetch(ctx context.Context, id agentapi.Identity, server, connection, file string) error {
	state, err := Call(ctx, id, http.MethodGet, server+FetchPath(connection), nil)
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
func WriteGrant(ctx context.Context, id agentapi.Identity, server, folder string) error {
	answer, err := Call(ctx, id, http.MethodGet, server+ViewPath, nil)
	if err != nil {
		return err
	}
	var view View
	if json.Unmarshal(answer, &view) != nil { // the decoder's error could quote the key
		return errors.New("the server's answer has no certificate for the view")
	}
	write := func(name string, data []byte) error { return os.WriteFile(filepath.Join(folder, name), data, 0o600) }
	return errors.Join(write(agentapi.TokenFile, id.Token), write(agentapi.CAFile, id.CA), write(ViewCertificateFile, view.Certificate), write(ViewKeyFile, view.Key))
}
