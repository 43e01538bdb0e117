package archive

import (
	"time"

	"golang.org/x/sys/unix"
)

// openForSearch opens a directory that need not be readable.
const openForSearch = unix.O_PATH | unix.O_DIRECTORY

func (h handle) makeFIFO() error { return unix.Mkfifoat(h.dir, h.name, 0o600) }

// fileClock returns the time that the kernel would give to a changed file. It lags by up to one tick.
func fileClock() time.Time {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &now) // awaitFileClock then waits as long as it may
	return time.Unix(now.Unix())
}
