// Package toolserver runs the real sandbox-tools as the first process of a container with real limits, and under
// gVisor. It needs root, and no cluster. Whatever a test exhausts belongs to a cgroup or a user of its own.
package toolserver

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

var runsc = flag.String("runsc", "", "run the tool server under this program of gVisor, as make test-gvisor does")

// program is the path of sandbox-tools.
var program string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "sandbox-tools-")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	program = filepath.Join(dir, "sandbox-tools")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "./cmd/sandbox-tools")
	build.Dir = "../.."
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	if output, err := build.CombinedOutput(); err != nil {
		panic(fmt.Sprintf("building sandbox-tools: %v\n%s", err, output))
	}
	m.Run()
}
