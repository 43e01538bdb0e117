// Package kubectl runs the user's own kubectl, and passes flags on to it.
package kubectl

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericiooptions"
)

// Runner runs kubectl.
type Runner struct {
	Streams genericiooptions.IOStreams
	Execute func(*exec.Cmd) error
}

// Run runs a kubectl command that writes to the Runner's streams.
func (r Runner) Run(cmd *cobra.Command, in io.Reader, verb string, args ...string) error {
	child := Command(cmd, verb, args...)
	child.Stdin, child.Stdout, child.Stderr = in, r.Streams.Out, r.Streams.ErrOut
	return r.RunCommand(child)
}

// Command prepares a kubectl command, with the global flags that the plugin was given.
func Command(cmd *cobra.Command, verb string, args ...string) *exec.Cmd {
	program := cmp.Or(os.Getenv("KUBECTL_PATH"), "kubectl") // kubectl tells its plugins where it is
	child := exec.CommandContext(cmd.Context(), program,
		slices.Concat([]string{verb}, GivenFlags(cmd.InheritedFlags()), args)...)
	child.Cancel = func() error { return child.Process.Signal(syscall.SIGTERM) } // so that it can restore the terminal
	child.WaitDelay = time.Second
	return child
}

// RunCommand runs what Command has prepared.
func (r Runner) RunCommand(child *exec.Cmd) error {
	err := r.Execute(child)
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("%w: this command needs kubectl, so put it on the PATH", err)
	}
	return err
}

// GivenFlags returns the flags of a set that were given on the command line.
func GivenFlags(flags *pflag.FlagSet) (args []string) {
	flags.VisitAll(func(flag *pflag.Flag) {
		if !flag.Changed {
			return
		}
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			args = append(args, "--"+flag.Name+"="+value)
		}
	})
	return args
}
