package poduse

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	// dialTimeout is short, because a network plugin may drop the first packets to a new pod.
	dialTimeout = 250 * time.Millisecond
	// presentTimeout allows for a sandbox whose commands use all of its CPU.
	presentTimeout = 10 * time.Second
	// maxHeader bounds what is read from a pod, which may be hostile.
	maxHeader = 1 << 10
)

// ErrRefused means that the container for which an ID was issued has ended.
var ErrRefused = errors.New("the sandbox's container has ended")

type idKey struct{}

// WithID returns a context whose connections present this ID. It is empty for a pod that demands none.
func WithID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, idKey{}, id)
}

// DialFunc is the DialContext of a net.Dialer.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Presenting returns a dial function that presents the ID of its context, if there is one. A transport that uses it
// must not share connections between claims.
func Presenting(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		id, _ := ctx.Value(idKey{}).(string)
		if err != nil || id == "" {
			return conn, err
		}
		response, err := present(ctx, conn, id)
		if err == nil && response.StatusCode != http.StatusNoContent {
			err = ErrRefused
		}
		if err != nil {
			_ = conn.Close()
			return nil, err
		}
		return conn, nil
	}
}

func present(ctx context.Context, conn net.Conn, id string) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, presentTimeout)
	defer cancel()
	response, _, err := exchange(ctx, conn, http.MethodHead, http.Header{idHeader: {id}}, nil)
	return response, err
}

// Send gives an order to the tool server at an address. It may be repeated. Between learning the container's nonce and
// sending the order, it calls stillDue. If that reads the store, no order can reach the container of a later use.
func Send(ctx context.Context, address string, key ed25519.PrivateKey, order Order,
	stillDue func() error) (Report, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return Report{}, err
	}
	defer func() { _ = conn.Close() }()
	response, err := present(ctx, conn, "")
	if err != nil {
		return Report{}, err
	}
	if err := stillDue(); err != nil {
		return Report{}, err
	}
	order.Nonce = response.Header.Get(nonceHeader)
	body, _ := json.Marshal(order) // strings and numbers cannot fail
	header := http.Header{signatureHeader: {hex.EncodeToString(ed25519.Sign(key, body))}}
	response, body, err = exchange(ctx, conn, http.MethodPut, header, body)
	if err != nil {
		return Report{}, err
	}
	var report Report
	if response.StatusCode != http.StatusOK || json.Unmarshal(body, &report) != nil {
		return Report{}, fmt.Errorf("the tool server did not accept the order (status %d)", response.StatusCode)
	}
	return report, nil
}

// exchange makes one request, and returns the response with its body.
func exchange(ctx context.Context, conn net.Conn, method string, header http.Header,
	body []byte) (*http.Response, []byte, error) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	request, err := http.NewRequestWithContext(ctx, method, "http://sandbox"+path, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	request.Header = header
	if err := request.Write(conn); err != nil {
		return nil, nil, err
	}
	limited := &io.LimitedReader{R: conn, N: maxHeader}
	response, err := http.ReadResponse(bufio.NewReader(limited), request)
	if err != nil {
		return nil, nil, err
	}
	limited.N += maxMessage
	body, err = io.ReadAll(response.Body)
	return response, body, err
}
