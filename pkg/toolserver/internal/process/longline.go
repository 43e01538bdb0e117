package process

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const (
	// maxArgument is the most bytes that Linux accepts in one argument or variable, if a page has 4 KiB.
	maxArgument = 128<<10 - 1
	// listedBytes is how much of a longer command line a Description keeps.
	listedBytes = 1 << 10

	// readLine takes the place of a longer command line. It needs no other program and no file, and leaves the shell its
	// input, $0 and arguments.
	readLine = ". /dev/fd/3"
	// closeLine precedes that line, so that its programs do not inherit the pipe. The shell has opened its own copy by
	// then. There is no line break, so that line numbers stay right.
	closeLine = "exec 3<&-; "
)

// posixShells are the programs that are known to understand readLine.
var posixShells = []string{"sh", "bash", "dash", "ash", "zsh"}

// lineIndex returns the position of the command line in arguments such as "bash -l -c LINE"; zero if there is none.
func lineIndex(args []string) int {
	if !slices.Contains(posixShells, filepath.Base(args[0])) {
		return 0
	}
	takesLine := false
	for i := 1; i < len(args); i++ {
		arg := args[i]
		isOption := len(arg) <= maxArgument && (strings.HasPrefix(arg, "-") || strings.HasPrefix(arg, "+"))
		switch {
		case !isOption && takesLine:
			return i
		case !isOption:
			return 0 // a script, which gets the other arguments
		case strings.HasPrefix(arg, "--"):
		case strings.Contains(arg, "n"):
			return 0 // the shell would check the syntax of readLine, and not read the line
		default:
			takesLine = takesLine || strings.Contains(arg, "c")
			if strings.ContainsAny(arg, "oO") { // as in -o pipefail
				i++
			}
		}
	}
	return 0
}

// pipeLongLine has a shell read its command line from a pipe, if the line is too long for an argument. It returns the
// end that belongs to the child, or nil.
func (p *Process) pipeLongLine(cmd *exec.Cmd) (*os.File, error) {
	i := lineIndex(cmd.Args)
	line := cmd.Args[i]
	// A line with a zero byte is left for os/exec to refuse, as it does a short one.
	if i == 0 || len(line) <= maxArgument || strings.Contains(line, "\x00") {
		return nil, nil
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd.Args = slices.Clone(cmd.Args)
	cmd.Args[i] = readLine
	cmd.ExtraFiles = []*os.File{reader}
	p.line = writer
	go func() {
		_, _ = io.WriteString(writer, closeLine+line) // the shell need not read it all
		_ = writer.Close()
	}()
	return reader, nil
}

// pipeStartup has bash run a script before its command line. It returns the end that belongs to the child, or nil.
func pipeStartup(cmd *exec.Cmd, script string) (*os.File, error) {
	if script == "" {
		return nil, nil
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer func() { _ = writer.Close() }()
	restore := "unset BASH_ENV"
	if own, isSet := Environment(cmd.Env).lookup("BASH_ENV"); isSet {
		cmd.Env = append(cmd.Env, "SANDBOX_BASH_ENV="+own)
		restore = "BASH_ENV=$SANDBOX_BASH_ENV; unset SANDBOX_BASH_ENV"
	}
	cmd.ExtraFiles = append(cmd.ExtraFiles, reader)
	fd := syscall.Stderr + len(cmd.ExtraFiles)
	cmd.Env = append(cmd.Env, fmt.Sprint("BASH_ENV=/dev/fd/", fd))
	_, _ = fmt.Fprintf(writer, "exec %d<&-; %s\n%s", fd, restore, script) // it fits into the empty pipe
	return reader, nil
}

// explainTooLong adds to the kernel's E2BIG which argument or variable has caused it.
func explainTooLong(cmd *exec.Cmd, err error) error {
	total := 0
	for i, text := range slices.Concat(cmd.Args, cmd.Env) {
		total += len(text)
		if len(text) <= maxArgument {
			continue
		}
		what := fmt.Sprintf("argument %d", i)
		if i >= len(cmd.Args) {
			name, _, _ := strings.Cut(text, "=")
			what = fmt.Sprintf("the variable %.100q", name)
		}
		return fmt.Errorf("%s has %d bytes, and Linux allows %d: %w", what, len(text), maxArgument, err)
	}
	return fmt.Errorf("the arguments and variables have %d bytes together, more than Linux allows: %w", total, err)
}

// abridged returns the description with only the beginning of a long command line, which could have megabytes.
func (d Description) abridged() Description {
	d.Args = slices.Clone(d.Args)
	for i, arg := range d.Args {
		if len(arg) > maxArgument {
			beginning := strings.ToValidUTF8(arg[:listedBytes], "")
			d.Args[i] = fmt.Sprintf("%s[... %d bytes are left out]", beginning, len(arg)-len(beginning))
		}
	}
	return d
}
