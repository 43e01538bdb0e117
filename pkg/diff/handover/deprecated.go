package handover

import (
	"context"
	"crypto/tls"
	"io"
)

// Deprecated: Use Dial.
func Fetch(ctx context.Context, address string, own tls.Certificate, sender string) (io.ReadCloser, error) {
	conn, err := Dial(ctx, address, own, sender)
	if err != nil {
		return nil, err
	}
	return conn, nil
}
