package front

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
)

// The providers turn an errno into an exit code, which a fault of the tool server must not become.
func TestStartErrno_NamesOnlyWhatTheRequestHasCaused(t *testing.T) {
	for errno, want := range map[syscall.Errno]string{
		syscall.ENOENT: "ENOENT", syscall.ENOEXEC: "ENOEXEC", syscall.EMFILE: "", syscall.ENOMEM: "",
	} {
		err := startError(&exec.Cmd{Path: "/bin/program"}, os.NewSyscallError("fork/exec", errno))
		assert.Equal(t, want, startErrno(err), errno)
	}
}
