//go:build !linux

package archive

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// Sandboxes run on Linux. Elsewhere, for development, this package only has to compile.

const openForSearch = unix.O_RDONLY | unix.O_DIRECTORY

func (h handle) makeFIFO() error { return errors.ErrUnsupported }

func fileClock() time.Time { return time.Now() }
