package process

import (
	"fmt"
	"os"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"
)

// Size is that of a terminal, in characters.
type Size struct{ Columns, Rows uint16 }

// openTerminal returns the end that belongs to the child, also with an error.
func (p *Process) openTerminal(spec Spec) ([]*os.File, error) {
	blocking, childEnd, err := pty.Open()
	if err != nil {
		return nil, fmt.Errorf("opening a terminal: %w", err)
	}
	defer func() { _ = blocking.Close() }()
	childEnds := []*os.File{childEnd}
	// Only a file that does not block has deadlines.
	fd, err := unix.FcntlInt(blocking.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return childEnds, err
	}
	err = unix.SetNonblock(fd, true)
	p.input = os.NewFile(uintptr(fd), "terminal")
	p.outputs = []outputPipe{{Terminal, p.input}}
	if err != nil {
		return childEnds, err
	}
	spec.Cmd.Stdin, spec.Cmd.Stdout, spec.Cmd.Stderr = childEnd, childEnd, childEnd
	spec.Cmd.SysProcAttr.Setctty = true
	return childEnds, resize(p.input, *spec.Terminal)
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
