// Package handover carries a diff from a workspace pod to the server, over TLS in which each side pins the other's key.
//
// The pod has neither a token nor a Secret. It learns the fingerprint of the server's key from its task, and publishes the fingerprint of its
// own key, which exists only in its memory, in its log. Both fingerprints may be read by anybody.
package handover

import (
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

	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
)

const (
	// Port is where a workspace pod offers a diff.
	Port = 7084
	// Patience is how long it waits for the server. The namespace's other promotions wait meanwhile.
	Patience = 90 * time.Second
	// transferTimeout bounds one connection.
	transferTimeout = 20 * time.Second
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
	ctx, done := context.WithCancel(ctx)
	defer done()
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go func() { // A stranger who connects and stays silent must not hold up the server.
			if send(tls.Server(conn, pinned(own, recipient)), changes) == nil {
				done()
			}
		}()
	}
}

func send(conn *tls.Conn, changes *diff.Diff) error {
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(transferTimeout)); err != nil {
		return err
	}
	if err := json.NewEncoder(conn).Encode(changes); err != nil {
		return err
	}
	if err := conn.CloseWrite(); err != nil {
		return err
	}
	// The pod's network ends with this process, so wait until the server has read everything and hangs up.
	_, err := io.Copy(io.Discard, conn)
	return err
}

// Fetch connects to a pod that has the sender's key, and returns the diff as a stream of JSON.
func Fetch(ctx context.Context, address string, own tls.Certificate, sender string) (io.ReadCloser, error) {
	// A short timeout, because the network plugin drops packets until it knows the new pod. The caller tries again.
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 2 * time.Second}, Config: pinned(own, sender)}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("connecting to the workspace pod: %w", err)
	}
	if err := conn.SetDeadline(time.Now().Add(transferTimeout)); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}
