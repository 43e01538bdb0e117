package process

import (
	"fmt"
	"os"
	"syscall"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"
)

// Size is that of a terminal, in characters.
type Size struct{ Columns, Rows uint16 }

func openTerminal(spec Spec) (ends, error) {
	blocking, ofChild, err := pty.Open()
	if err != nil {
		return ends{}, fmt.Errorf("opening a terminal: %w", err)
	}
	defer func() { _ = blocking.Close() }()
	e := ends{ofChild: []*os.File{ofChild}}
	// Only a file that does not block has deadlines.
	fd, err := unix.FcntlInt(blocking.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return e, err
	}
	err = unix.SetNonblock(fd, true)
	e.input = os.NewFile(uintptr(fd), "terminal")
	e.outputs = map[Stream]*os.File{Terminal: e.input}
	if err != nil {
		return e, err
	}
	spec.Cmd.Stdin, spec.Cmd.Stdout, spec.Cmd.Stderr = ofChild, ofChild, ofChild
	spec.Cmd.SysProcAttr = &syscall.SysProcAttr{Setctty: true}
	return e, resize(e.input, *spec.Terminal)
}

// Resize changes the size of the process's terminal.
func (p *Process) Resize(size Size) error {
	if !p.terminal {
		return fmt.Errorf("resizing process %d: %w", p.PID, ErrNoTerminal)
	}
	if err := p.checkAlive(); err != nil {
		return err
	}
	return resize(p.input, size)
}

func resize(terminal *os.File, size Size) error {
	raw, err := terminal.SyscallConn()
	if err != nil {
		return err
	}
	var ofIoctl error
	if err := raw.Control(func(fd uintptr) {
		ofIoctl = unix.IoctlSetWinsize(int(fd), unix.TIOCSWINSZ, &unix.Winsize{Col: size.Columns, Row: size.Rows})
	}); err != nil {
		return err
	}
	return ofIoctl
}
