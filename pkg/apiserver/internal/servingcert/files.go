package servingcert

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/moby/sys/atomicwriter"
	corev1 "k8s.io/api/core/v1"
)

// pair is a certificate with its key.
type pair struct{ cert, key []byte }

// usable says whether both exist and belong together.
func (p pair) usable() bool {
	_, err := tls.X509KeyPair(p.cert, p.key)
	return err == nil
}

func (p pair) equal(other pair) bool {
	return bytes.Equal(p.cert, other.cert) && bytes.Equal(p.key, other.key)
}

// Files is the folder of the certificate and key that the server serves. The server reloads them when they change.
type Files string

// CertFile is the certificate's path.
func (f Files) CertFile() string { return filepath.Join(string(f), corev1.TLSCertKey) }

// KeyFile is the key's path.
func (f Files) KeyFile() string { return filepath.Join(string(f), corev1.TLSPrivateKeyKey) }

// read returns the served pair, which is empty if there are no files.
func (f Files) read() (pair, error) {
	var out pair
	for path, into := range map[string]*[]byte{f.CertFile(): &out.cert, f.KeyFile(): &out.key} {
		content, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return pair{}, fmt.Errorf("reading the served certificate: %w", err)
		}
		*into = content
	}
	return out, nil
}

// write replaces the served pair. The server uses the old pair until both files belong together again.
func (f Files) write(p pair) error {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return fmt.Errorf("creating the folder of the serving certificate: %w", err)
	}
	if err := atomicwriter.WriteFile(f.KeyFile(), p.key, 0o600); err != nil {
		return fmt.Errorf("writing the serving certificate's key: %w", err)
	}
	if err := atomicwriter.WriteFile(f.CertFile(), p.cert, 0o600); err != nil {
		return fmt.Errorf("writing the serving certificate: %w", err)
	}
	return nil
}
