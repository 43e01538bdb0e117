package scenario

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
)

// program is a client in another language. It does what each line of its input says, and then prints a line. So its own start is not timed.
type program struct {
	cmd    *exec.Cmd
	input  io.WriteCloser
	output *bufio.Reader
}

// startProgram starts a client of the gateway with further variables, and waits until it is ready.
func (n installed) startProgram(ctx context.Context, env []string, args ...string) (*program, error) {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = n.Root, os.Stderr
	cmd.Env = slices.Concat(os.Environ(), []string{
		"no_proxy=*", "PYTHONDONTWRITEBYTECODE=1", "PYTHONPATH=" + filepath.Join(n.Root, "bin", "python"),
		"OMNIA_SANDBOX_GATEWAY=http://" + n.gateway + ":8080", "OMNIA_SANDBOX_TOKEN=" + n.caller.Token,
		"OMNIA_SANDBOX_NAMESPACE=" + n.namespace,
	}, env)
	input, ofInput := cmd.StdinPipe()
	output, ofOutput := cmd.StdoutPipe()
	if err := errors.Join(ofInput, ofOutput, cmd.Start()); err != nil {
		return nil, err
	}
	p := &program{cmd, input, bufio.NewReader(output)}
	if _, err := p.output.ReadString('\n'); err != nil {
		return nil, fmt.Errorf("starting %s: %w", args, errors.Join(err, p.close()))
	}
	return p, nil
}

// ask sends a line, and returns the one that answers it.
func (p *program) ask(words ...string) (answer string, _ error) {
	_, err := fmt.Fprintln(p.input, strings.Join(words, " "))
	if err == nil {
		answer, err = p.output.ReadString('\n')
	}
	if err != nil {
		return "", fmt.Errorf("%s, at %s: %w", p.cmd.Args[1], words, err)
	}
	return strings.TrimSpace(answer), nil
}

func (p *program) do(words ...string) error {
	_, err := p.ask(words...)
	return err
}

func (p *program) timed(name string, words ...string) measure.Path {
	return measure.Timed(name, func(context.Context, int) error { return p.do(words...) })
}

func (p *program) close() error { return errors.Join(p.input.Close(), p.cmd.Wait()) }
