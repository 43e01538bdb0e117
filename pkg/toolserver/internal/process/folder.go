package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// pinFolder keeps the command of a user other than root away from the files that the tool server has open. A child has
// them all in /proc/self/fd until it runs its program. So the folder is opened here, and the child enters that instead
// of a path that may have become a link. The caller closes the result, which may be nil, after the start.
func pinFolder(cmd *exec.Cmd) (*os.File, error) {
	credential := cmd.SysProcAttr.Credential
	if credential == nil || credential.Uid == 0 {
		return nil, nil
	}
	user := &users.User{UID: credential.Uid, GID: credential.Gid, Groups: credential.Groups}
	defer user.Assume()()
	if err := checkProgram(cmd); err != nil {
		return nil, err
	}
	folder, err := filesystem.Locate(cmd.Dir)
	if err != nil {
		return nil, fmt.Errorf("entering cwd: %w", err)
	}
	cmd.Dir = fmt.Sprint("/proc/self/fd/", folder.Fd())
	return folder, nil
}

// checkProgram refuses a program behind a link in /proc. The start reports any other error.
func checkProgram(cmd *exec.Cmd) error {
	path := cmd.Path
	if !filepath.IsAbs(path) {
		path = cmd.Dir + "/" + path // not cleaned, because .. may follow a link
	}
	program, err := filesystem.Locate(path)
	if errors.Is(err, syscall.ELOOP) {
		return err
	}
	_ = program.Close() // it may be nil
	return nil
}
