package snapshotapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

// ErrNoStore means that the store's Service does not exist.
var ErrNoStore = errors.New("the snapshot store is not installed: an administrator can add it with the chart's " +
	"value snapshots.enabled, or by applying this release's install.yaml")

// transport opens a connection for each order. On a reused one, a store that has gone could not be told from one that
// has started the order.
var transport = &http.Transport{
	DialContext:       (&net.Dialer{Timeout: 5 * time.Second}).DialContext,
	DisableKeepAlives: true,
}

// ErrStoreDown means that the store has accepted no connection.
var ErrStoreDown = Errorf(Busy, "the snapshot store does not respond: check the pods of Deployment %s", StoreName)

// Client gives orders to the store. Every error of its methods is an *Error.
type Client struct {
	// Address is the store's host:port.
	Address string
	// TokenFile has the server's token for Audience. It is read for each order, because the kubelet renews it.
	TokenFile string
}

// Take returns once the archive is durable. It calls progress with the bytes that have arrived.
func (c Client) Take(ctx context.Context, order Take, progress func(bytes int64)) (Archive, error) {
	last, err := c.send(ctx, TakePath, order, progress)
	return Archive{Bytes: last.Bytes, SHA256: last.SHA256, Omitted: last.Omitted}, err
}

// Restore returns once the pod has unpacked the whole archive. It calls progress with the bytes that were sent.
func (c Client) Restore(ctx context.Context, order Restore, progress func(bytes int64)) error {
	_, err := c.send(ctx, RestorePath, order, progress)
	return err
}

// Upload stores all of an archive or nothing, and returns once that is durable. It ignores the order's source.
func (c Client) Upload(ctx context.Context, order Take, archive io.Reader) (Archive, error) {
	encoded, _ := json.Marshal(order) // strings and numbers cannot fail
	last, err := c.exchange(ctx, UploadPath, http.Header{OrderHeader: {string(encoded)}}, archive, func(int64) {})
	return Archive{Bytes: last.Bytes, SHA256: last.SHA256}, err
}

// Delete removes an archive, and whatever is left of an attempt to take it.
func (c Client) Delete(ctx context.Context, key Key) error {
	_, err := c.send(ctx, DeletePath, key, func(int64) {})
	return err
}

// CauseOf returns the cause of an error of a Client; empty for any other error.
func CauseOf(err error) Cause {
	if failed, ok := errors.AsType[*Error](err); ok {
		return failed.Cause
	}
	return ""
}

func (c Client) send(ctx context.Context, path string, order any, progress func(int64)) (Report, error) {
	body, _ := json.Marshal(order) // strings and numbers cannot fail
	return c.exchange(ctx, path, http.Header{}, bytes.NewReader(body), progress)
}

func (c Client) exchange(ctx context.Context, path string, header http.Header, body io.Reader,
	progress func(int64)) (Report, error) {
	response, err := c.post(ctx, path, header, body)
	if err != nil {
		return Report{}, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return Report{}, refusal(response)
	}
	for reports := json.NewDecoder(response.Body); ; {
		var report Report
		switch err := reports.Decode(&report); {
		case err != nil:
			return Report{}, broken(ctx, err)
		case report.Error != nil:
			return Report{}, report.Error
		case report.Done:
			return report, nil
		}
		progress(report.Bytes)
	}
}

func (c Client) post(ctx context.Context, path string, header http.Header, body io.Reader) (*http.Response, error) {
	token, err := os.ReadFile(c.TokenFile)
	if err != nil {
		return nil, Errorf(StoreFailed, "the server has no token for the snapshot store: %v", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.Address+path, body)
	if err != nil {
		return nil, Errorf(StoreFailed, "the snapshot store has no valid address: %v", err)
	}
	request.Header = header
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	response, err := transport.RoundTrip(request)
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "dial" {
		return nil, ErrStoreDown
	}
	if err != nil {
		return nil, broken(ctx, err)
	}
	return response, nil
}

// refusal returns the error for an order that the store has not accepted.
func refusal(response *http.Response) *Error {
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // the status says enough without it
	cause := StoreFailed
	if response.StatusCode == http.StatusTooManyRequests || response.StatusCode == http.StatusServiceUnavailable {
		cause = Busy
	}
	return Errorf(cause, "the snapshot store answered %s: %s", response.Status, bytes.TrimSpace(text))
}

func broken(ctx context.Context, err error) *Error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return Errorf(TimedOut, "the snapshot store has not finished in time")
	}
	if failure, ok := errors.AsType[*net.OpError](err); ok {
		err = failure.Err // tenants read the message, and need not know the addresses
	}
	return Errorf(Interrupted, "the connection to the snapshot store broke: %v", err)
}
