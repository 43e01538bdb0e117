package harness

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The proxy's address with its credential, and the address from which it connects to others.
const (
	ProxyURL    = "http://ann:secret@127.0.0.1:3128"
	ProxySource = "127.0.0.9"
)

// StartProxy runs Debian's tinyproxy until the test ends. Only one test may do so at a time.
func StartProxy(t *testing.T) {
	t.Helper()
	requireSystem(t)
	const settings = "Listen 127.0.0.1\nPort 3128\nBasicAuth ann secret\nBind " + ProxySource + "\n"
	file := filepath.Join(t.TempDir(), "tinyproxy.conf")
	require.NoError(t, os.WriteFile(file, []byte(settings), 0o600))
	startServer(t, "127.0.0.1:3128", running.Tinyproxy, "-d", "-c", file)
}
