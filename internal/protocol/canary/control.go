package canary

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// A control asks for /healthz. A tool server that serves answers as it answers the kubelet. A Gate switches protocols, and sends pings, which the
// control echoes. When it has its verdict it hangs up, and the control asks again.
const (
	healthPath      = "/healthz"
	controlProtocol = "sandbox-control"
	secretHeader    = "Omnia-Control-Secret" //nolint:gosec // the name of a header
	canaryHeader    = "Omnia-Control-Canary"

	ping = '?'

	// maxAnswer bounds all that is read from a pod, which may be hostile.
	maxAnswer = 16 << 10
	// maxHeader is too small for many fields, each of which takes far more memory than its size.
	maxHeader = 1 << 10
)

// dialTimeout is short, because a plugin may drop the first packets to a new pod, and the kernel repeats one only after
// a second. Only tests change it.
var dialTimeout = 250 * time.Millisecond

// Control is a replica of the server, as it proves to a Gate that its canary is up and that packets pass between the two.
type Control struct {
	// CanaryHost and CanaryPort are where this replica's canary listens. The host is empty if it listens on all addresses.
	CanaryHost, CanaryPort string
}

// Await returns nil as soon as the tool server at host:port serves. It tries again until ctx ends.
func (c Control) Await(ctx context.Context, address, secret string) error {
	for began := time.Now(); ; {
		err := c.ask(ctx, address, secret)
		if err == nil || pauseSince(ctx, began) != nil {
			return err
		}
	}
}

func (c Control) ask(ctx context.Context, address, secret string) error {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	own, _, _ := net.SplitHostPort(conn.LocalAddr().String())
	canary := net.JoinHostPort(cmp.Or(c.CanaryHost, own), c.CanaryPort)

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+healthPath, nil)
	if err != nil {
		return err
	}
	request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {controlProtocol}, secretHeader: {secret}, canaryHeader: {canary}}
	if err := request.Write(conn); err != nil {
		return err
	}
	limited := &io.LimitedReader{R: conn, N: maxHeader}
	from := bufio.NewReader(limited)
	answer, err := http.ReadResponse(from, request) //nolint:bodyclose // the connection is closed
	switch {
	case err != nil:
		return err
	case answer.StatusCode == http.StatusOK:
		return nil
	case answer.StatusCode != http.StatusSwitchingProtocols:
		return fmt.Errorf("%s answered %d", healthPath, answer.StatusCode)
	}
	limited.N += maxAnswer - maxHeader
	return echo(ctx, from, conn, At(canary))
}

// echo answers each ping once it has reached the canary itself. It returns why it has stopped.
func echo(ctx context.Context, from io.ByteReader, to io.Writer, canary Port) error {
	for {
		said, err := from.ReadByte()
		if err != nil {
			return err
		}
		if !canary.within(ctx, silence) {
			return errors.New("this replica's canary is not accepting connections")
		}
		if _, err := to.Write([]byte{said}); err != nil {
			return err
		}
	}
}
