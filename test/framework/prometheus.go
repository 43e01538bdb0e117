package framework

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// StartPrometheus runs Debian's Prometheus until the test ends, and gives its URL without waiting for it. Its data and its log lie
// beside the config file. A failed test shows the end of the log.
func StartPrometheus(t testing.TB, c *Cluster, configFile string) string {
	t.Helper()
	binary, err := c.DebianProgram(t.Context(), "prometheus", "prometheus")
	require.NoError(t, err)
	port, err := FreePort("127.0.0.1")
	require.NoError(t, err)
	address, log := fmt.Sprintf("127.0.0.1:%d", port), filepath.Join(filepath.Dir(configFile), "prometheus.log")
	p, err := spawn(log, binary, "--config.file="+configFile, "--storage.tsdb.path=data", "--web.listen-address="+address)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("end of Prometheus' log:\n%s", tail(log))
		}
		require.NoError(t, p.signal(syscall.SIGKILL, killGrace))
	})
	return "http://" + address
}
