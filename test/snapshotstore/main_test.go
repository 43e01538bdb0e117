// Package snapshotstore tests the snapshot store with real parts: SeaweedFS as S3, a file system that fills up, and a
// process that is killed. It needs no cluster. With -short it runs nothing.
package snapshotstore

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

// optionsVariable makes the test binary run a store with these options, as JSON.
const optionsVariable = "OMNIA_TEST_SNAPSHOT_STORE"

func TestMain(m *testing.M) {
	if options := os.Getenv(optionsVariable); options != "" {
		fmt.Println(serveAsChild(options))
		os.Exit(1)
	}
	flag.Parse()
	if testing.Short() {
		fmt.Println("no tests with real storage with -short")
		return
	}
	m.Run()
}

// serveAsChild serves on the two listeners that the process has inherited.
func serveAsChild(encoded string) error {
	options := snapshotstore.NewOptions()
	if err := json.Unmarshal([]byte(encoded), options); err != nil {
		return err
	}
	options.Clock = clock.RealClock{}
	orders, err := net.FileListener(os.NewFile(3, "orders"))
	if err != nil {
		return err
	}
	status, err := net.FileListener(os.NewFile(4, "status"))
	if err != nil {
		return err
	}
	return options.Serve(context.Background(), orders, status)
}

// startProcess runs a store in a process of its own. Its Stop kills it.
func startProcess(t *testing.T, storage storetest.Storage) (_ *storetest.Store, pid int) {
	t.Helper()
	options := snapshotstore.NewOptions()
	options.Kubeconfig = storetest.Kubeconfig(t)
	options.Clock = nil
	storage.Configure(options)
	encoded, err := json.Marshal(options)
	require.NoError(t, err)
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), optionsVariable+"="+string(encoded))
	var addresses []string
	for range 2 {
		listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		require.NoError(t, err)
		file, err := listener.File()
		require.NoError(t, err)
		require.NoError(t, listener.Close())
		defer func() { _ = file.Close() }()
		cmd.ExtraFiles = append(cmd.ExtraFiles, file)
		addresses = append(addresses, listener.Addr().String())
	}
	kill := start(t, cmd)
	return &storetest.Store{
		Client: storetest.NewClient(t, addresses[0], storetest.ServerToken), StatusURL: "http://" + addresses[1], Stop: kill,
	}, cmd.Process.Pid
}

// start starts a process, which is killed by the returned function or at the end of the test.
func start(t *testing.T, cmd *exec.Cmd) (kill func()) {
	t.Helper()
	log, err := os.Create(t.TempDir() + "/log")
	require.NoError(t, err)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, cmd.Start())
	require.NoError(t, log.Close())
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	})
	t.Cleanup(func() {
		kill()
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("The log of %s ends with:\n%s", cmd.Path, text[max(0, len(text)-4000):])
		}
	})
	return kill
}
