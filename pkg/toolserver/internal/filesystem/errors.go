package filesystem

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
)

// RequestError is a request that cannot succeed as it stands, and says what to change.
type RequestError struct {
	message string
	cause   error
}

func (e RequestError) Error() string { return e.message }

// Unwrap returns the equivalent error of the kernel, if there is one.
func (e RequestError) Unwrap() error { return e.cause }

func refuse(format string, args ...any) error { return refuseAs(nil, format, args...) }

func refuseAs(cause error, format string, args ...any) error {
	return RequestError{message: fmt.Sprintf(format, args...), cause: cause}
}

// WithRemedy adds what to do to the errors of the kernel that callers commonly meet. Released packages recognise a
// missing file by the first of these sentences.
func (f *Files) WithRemedy(err error) error {
	errno, _ := errors.AsType[syscall.Errno](err)
	switch errno {
	case syscall.ENOENT, syscall.ENOTDIR:
		return fmt.Errorf("%w: list_files shows what exists", err)
	case syscall.EACCES, syscall.EROFS:
		return f.WithWritableFolders(err)
	case syscall.ENOTEMPTY:
		if _, explained := errors.AsType[RequestError](err); explained {
			return err
		}
		return fmt.Errorf("%w: set recursive to remove it with its content", err)
	case syscall.E2BIG:
		return fmt.Errorf("%w: pass long text through stdin or write_file", err)
	default:
		return err
	}
}

// WithWritableFolders names the folders that may be written, if an error says that a path may not. Released packages
// recognise the beginning of the sentence.
func (f *Files) WithWritableFolders(err error) error {
	if !errors.Is(err, syscall.EACCES) && !errors.Is(err, syscall.EROFS) {
		return err
	}
	defer awaitTurn(f.User).end()
	folders := f.writableFolders(string(ReadSettings("/proc/self/mounts")))
	if len(folders) == 0 {
		return fmt.Errorf("%w: check the mode, or use a path below a writable volume", err)
	}
	return fmt.Errorf("%w: check the mode, or use a path below %s", err, strings.Join(folders, " or "))
}

// writableFolders looks at the usual folders, and at the volumes in a table of mounts.
func (f *Files) writableFolders(mounts string) []string {
	candidates := []string{f.Workdir, f.Home, os.TempDir()}
	for line := range strings.Lines(mounts) {
		if fields := strings.Fields(line); len(fields) > 1 {
			candidates = append(candidates, strings.ReplaceAll(fields[1], `\040`, " "))
		}
	}
	var folders []string
	for _, path := range candidates {
		contains := func(folder string) bool { return strings.HasPrefix(path+"/", folder+"/") }
		ofSystem := path == "/" || slices.ContainsFunc([]string{"/dev", "/proc", "/sys"}, contains)
		if !ofSystem && !slices.ContainsFunc(folders, contains) && Writable(path) && checkFolder(path, "") == nil {
			folders = append(folders, path)
		}
	}
	return folders
}
