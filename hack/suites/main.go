// Command suites runs the suites of `make test` or `make test-full` by the plans in plan.go, and ends with a table of
// their results and times. It writes each suite's output to test-results/<suite>.log, and prints it if the suite fails.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

const results = "test-results"

func main() {
	runFull := flag.Bool("full", false, "run the suites of make test-full")
	flag.Parse()
	chosen := quick
	if *runFull {
		chosen = full
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r := &runner{out: os.Stdout, now: time.Now, execute: execute}
	if !r.run(ctx, chosen) {
		os.Exit(1)
	}
}

// execute runs a suite, and returns its output.
func execute(ctx context.Context, s suite) (string, error) {
	if err := os.MkdirAll(results, 0o755); err != nil {
		return "", err
	}
	log, err := os.Create(filepath.Join(results, s.target+".log"))
	if err != nil {
		return "", err
	}
	defer func() { _ = log.Close() }()
	command := s.command()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	// make and go do not pass a signal on to their children, so the whole group gets it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	failure := cmd.Run()
	output, err := os.ReadFile(log.Name())
	if err != nil {
		return "", fmt.Errorf("reading the output: %w", err)
	}
	return string(output), failure
}
