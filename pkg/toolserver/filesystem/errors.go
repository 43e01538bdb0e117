package filesystem

import (
	"errors"
	"fmt"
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
		folder := f.Workdir
		if !Writable(folder) {
			folder = f.Home
		}
		return fmt.Errorf("%w: check the mode, or use a path below %s", err, folder)
	case syscall.ENOTEMPTY:
		return fmt.Errorf("%w: set recursive to remove it with its content", err)
	case syscall.E2BIG:
		return fmt.Errorf("%w: pass long text through stdin or write_file", err)
	default:
		return err
	}
}
