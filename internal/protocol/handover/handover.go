// Package handover connects a workspace pod and the server, for a diff or for the files of a push or a pull. It uses
// TLS in which each side pins the other's key.
//
// The pod has neither a token nor a Secret. It learns the fingerprint of the server's key from its task, and publishes the fingerprint of its
// own key, which exists only in its memory, in its log. Both fingerprints may be read by anybody.
//
// This connection exists so that the content of files never enters an API object or a log.
package handover

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

const (
	// Port is where a workspace pod listens.
	Port = 7084
	// Patience is how long it waits for the server. The namespace's other promotions wait meanwhile.
	Patience = 90 * time.Second
	// Timeout bounds a handshake, and the transfer of a diff.
	Timeout = 20 * time.Second
)

// NewCertificate returns a certificate with a random key, for a pod.
func NewCertificate() tls.Certificate {
	var seal keys.Seal
	_, _ = rand.Read(seal[:]) // it never fails
	return seal.DiffCertificate("")
}

// Fingerprint identifies the key of a certificate from NewCertificate or keys.Seal.DiffCertificate.
func Fingerprint(certificate tls.Certificate) string {
	return keys.Fingerprint(&certificate.PrivateKey.(*ecdsa.PrivateKey).PublicKey)
}

// pinned configures either end of a connection whose other end must have the key with this fingerprint.
func pinned(own tls.Certificate, peer string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}, SessionTicketsDisabled: true,
		InsecureSkipVerify: true, ClientAuth: tls.RequireAnyClientCert, // VerifyConnection replaces both checks
		VerifyConnection: func(state tls.ConnectionState) error {
			if key, ok := state.PeerCertificates[0].PublicKey.(*ecdsa.PublicKey); !ok || keys.Fingerprint(key) != peer {
				return errors.New("the other side does not have the expected key")
			}
			return nil
		},
	}
}

// Offer sends a diff to the holder of the recipient's key. It closes the listener and returns when that is done, or when ctx ends.
func Offer(ctx context.Context, listener net.Listener, own tls.Certificate, recipient string, changes *diff.Diff) {
	serve(ctx, listener, pinned(own, recipient), func(conn *tls.Conn) bool {
		err := json.NewEncoder(conn).Encode(changes)
		return errors.Join(err, Conn{conn}.Close()) == nil
	})
}

// Accept returns the first connection from the holder of the peer's key, without a deadline. It closes the listener.
func Accept(ctx context.Context, listener net.Listener, own tls.Certificate, peer string) (Conn, error) {
	accepted := make(chan *tls.Conn, 1)
	serve(ctx, listener, pinned(own, peer), func(conn *tls.Conn) bool {
		select {
		case accepted <- conn:
		default:
			_ = conn.Close()
		}
		return true
	})
	select {
	case conn := <-accepted:
		return Conn{conn}, conn.SetDeadline(time.Time{})
	default:
		return Conn{}, cmp.Or(ctx.Err(), net.ErrClosed)
	}
}

// serve passes the peer's connections to use, until that reports success or ctx ends.
func serve(ctx context.Context, listener net.Listener, config *tls.Config, use func(*tls.Conn) bool) {
	ctx, done := context.WithCancel(ctx)
	defer done()
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	for {
		plain, err := listener.Accept()
		if err != nil {
			return
		}
		go func() { // A stranger who connects and stays silent must not hold up the server.
			conn := tls.Server(plain, config)
			if conn.SetDeadline(time.Now().Add(Timeout)) != nil || conn.HandshakeContext(ctx) != nil {
				_ = conn.Close()
			} else if use(conn) {
				done()
			}
		}()
	}
}

// Conn is the pod's end of a connection.
type Conn struct{ *tls.Conn }

// Close waits until the server has read everything and hangs up, because the pod's network ends with its process.
func (c Conn) Close() error {
	defer func() { _ = c.Conn.Close() }()
	if err := cmp.Or(c.SetDeadline(time.Now().Add(Timeout)), c.CloseWrite()); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, c.Conn)
	return err
}

// Dial connects to a pod that has the given key. The connection's deadline is Timeout from now.
func Dial(ctx context.Context, address string, own tls.Certificate, pod string) (*tls.Conn, error) {
	// A short timeout, because the network plugin drops packets until it knows the new pod. The caller tries again.
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 2 * time.Second}, Config: pinned(own, pod)}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("connecting to the workspace pod: %w", err)
	}
	if err := conn.SetDeadline(time.Now().Add(Timeout)); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn.(*tls.Conn), nil
}
