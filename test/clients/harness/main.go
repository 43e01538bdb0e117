// Package harness runs the whole product without a cluster, for tests that drive it with real clients.
//
// sandbox-apiserver with its controllers and its etcd, the snapshot store and sandbox-gateway run in the test's
// process. Each sandbox is a real sandbox-tools process. Only Kubernetes is replaced, by the packages kubeapi and
// kubelet.
//
// The tests run in network, mount and PID namespaces of their own. So no client can reach another host, and no process
// or temporary file outlives them. That needs root with CAP_SYS_ADMIN and CAP_NET_ADMIN; otherwise they are skipped.
package harness

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// programsVariable passes the installed programs to the process that runs the tests.
	programsVariable = "OMNIA_HARNESS_PROGRAMS"
	// tempDir is covered by a new tmpfs. /tmp cannot be, because it holds the test binary.
	tempDir = "/dev/shm"
)

// programs holds the paths of what is built or installed while the network can still be reached.
type programs struct {
	Root, Kubectl, Nginx, Tinyproxy string
	// Node and DataPython come from conda-forge. They are empty on a machine without micromamba.
	Node, DataPython string
	// NewestPython does too.
	NewestPython string
}

// bin returns a path in the folder of the product's programs.
func (p programs) bin(name string) string { return filepath.Join(p.Root, "bin", "programs", name) }

// logFile is where the server, the gateway and the sandboxes log.
func (p programs) logFile() string { return filepath.Join(p.Root, "bin", "harness.log") }

// Main runs a package's tests and returns their exit code. Call it from TestMain. With -short it runs none.
func Main(m *testing.M) int {
	flag.Parse()
	if testing.Short() {
		fmt.Println("no tests of the whole system with -short")
		return 0
	}
	run := runIsolated
	if os.Getenv(programsVariable) != "" {
		run = runTests
	}
	code, err := run(m)
	if err != nil {
		fmt.Println("harness:", err)
		return 1
	}
	return code
}

// runIsolated installs the programs, and runs the test binary again in new namespaces.
func runIsolated(m *testing.M) (int, error) {
	if err := isolated("true").Run(); errors.Is(err, syscall.EPERM) {
		return m.Run(), nil // NewNamespace skips each test
	}
	installed, err := install(context.Background())
	if err != nil {
		return 0, err
	}
	encoded, err := json.Marshal(installed)
	if err != nil {
		return 0, err
	}
	// The tests spend much of their time waiting, so more of them run at once than there are cores.
	cmd := isolated("/proc/self/exe", append([]string{"-test.parallel=8"}, os.Args[1:]...)...)
	cmd.Env = append(os.Environ(), programsVariable+"="+string(encoded), "TMPDIR="+tempDir)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	runtime.LockOSThread() // Pdeathsig is sent when the thread that started the child exits
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 0, err
	}
	return cmd.ProcessState.ExitCode(), nil
}

func isolated(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWPID,
		// With this flag in Unshareflags, Go also keeps new mounts from propagating to the machine.
		Unshareflags: unix.CLONE_NEWNS,
		Pdeathsig:    syscall.SIGKILL,
	}
	return cmd
}

func install(ctx context.Context) (programs, error) {
	workspace, err := exec.CommandContext(ctx, "go", "list", "-m", "-f={{.Dir}}",
		"github.com/altairalabs/omnia-sandboxes").Output()
	if err != nil {
		return programs{}, fmt.Errorf("finding the repository: %w", err)
	}
	p := programs{Root: strings.TrimSpace(string(workspace))}
	var group errgroup.Group
	for _, name := range []string{"sandbox-tools", "kubectl-sandbox"} {
		group.Go(func() error {
			_, err := image.Built(ctx, p.Root, "./cmd/"+name)
			return err
		})
	}
	group.Go(func() error {
		script := filepath.Join(p.Root, "hack/install-packages.sh")
		if output, err := exec.CommandContext(ctx, script).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", script, err, output)
		}
		return nil
	})
	group.Go(func() (err error) {
		p.Kubectl, err = findKubectl(ctx, p.Root)
		return err
	})
	p.Nginx = filepath.Join(p.Root, "bin/debian/bin/nginx")
	p.Tinyproxy = filepath.Join(p.Root, "bin/debian/bin/tinyproxy")
	group.Go(func() error {
		return errors.Join(image.UnpackDebianProgram(ctx, "nginx", p.Nginx),
			image.UnpackDebianProgram(ctx, "tinyproxy-bin", p.Tinyproxy))
	})
	group.Go(func() error {
		repository := &framework.Cluster{Root: p.Root}
		node, err := repository.InstallE2BClients(ctx)
		if errors.Is(err, framework.ErrNoMicromamba) {
			return nil
		}
		if err != nil {
			return err
		}
		p.Node = node
		if p.NewestPython, err = repository.InstallNewestPython(ctx); err != nil {
			return err
		}
		p.DataPython, err = repository.InstallDataPython(ctx)
		return err
	})
	err = group.Wait()
	return p, err
}

// findKubectl returns the local cluster's kubectl. It builds one if that cluster has never been started.
func findKubectl(ctx context.Context, root string) (string, error) {
	existing := filepath.Join(root, ".cluster", "bin", "kubectl")
	if _, err := os.Stat(existing); err == nil {
		return existing, nil
	}
	cmd := exec.CommandContext(ctx, "go", "tool", "-n", "kubectl")
	cmd.Dir = filepath.Join(root, "hack/tools/kubernetes")
	cmd.Env = append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0", "GOFLAGS=-trimpath")
	cmd.Stderr = os.Stderr
	path, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("building kubectl: %w", err)
	}
	return strings.TrimSpace(string(path)), nil
}

// runTests runs in the new namespaces. It stops nothing at the end: when this process exits, the kernel kills all
// others and frees the files.
func runTests(m *testing.M) (int, error) {
	if os.Getpid() != 1 {
		return 0, fmt.Errorf("%s is set outside the tests' namespaces: unset it", programsVariable)
	}
	var installed programs
	if err := json.Unmarshal([]byte(os.Getenv(programsVariable)), &installed); err != nil {
		return 0, err
	}
	unix.Umask(0o022)
	err := errors.Join(
		unix.Mount("proc", "/proc", "proc", 0, ""),
		unix.Mount("tmpfs", tempDir, "tmpfs", 0, "size=4g"),
		netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}))
	if err != nil {
		return 0, fmt.Errorf("setting up the tests' namespaces: %w", err)
	}
	if running, err = startSystem(context.Background(), installed); err != nil {
		return 0, fmt.Errorf("%w (see %s)", err, installed.logFile())
	}
	code := m.Run()
	if code != 0 {
		fmt.Println("The log of the server, the gateway and the sandboxes is", installed.logFile())
	}
	return code, nil
}
