package environment

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	tmpMode = fs.ModePerm | fs.ModeSticky
	// privateTmp is hidden so that it survives rm -rf /tmp/*.
	privateTmp = ".tmp"
)

// makeTemporaryFolder creates /tmp in an image that lacks it.
func makeTemporaryFolder(path string) error {
	err := os.Mkdir(path, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return os.Chmod(path, tmpMode)
}

// isOpenToAll reports whether any user can remove the files of others from a folder, as in an emptyDir. Ruby and
// others refuse to keep temporary files there.
func isOpenToAll(folder string) bool {
	info, err := os.Stat(folder)
	return err == nil && info.Mode()&(fs.ModeSticky|0o002) == 0o002
}

// makeSticky reports whether a folder is safe for temporary files, after it has tried to make it so. Only root can.
func makeSticky(folder string) bool {
	return !isOpenToAll(folder) || os.Chmod(folder, tmpMode) == nil
}

// temporaryFolderIn gives a command a temporary folder that programs accept. It decides for each command, because an
// earlier command or a restore may have changed the folder.
func temporaryFolderIn(tmp string, env process.Environment) process.Environment {
	if makeSticky(tmp) || env.Get("TMPDIR") != "" {
		return nil
	}
	private := filepath.Join(tmp, privateTmp)
	if os.MkdirAll(private, 0o700) != nil {
		return nil
	}
	return process.Environment{"TMPDIR=" + private}
}
