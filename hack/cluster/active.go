package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
)

// active records, where every clone finds it, which clone's cluster this machine has.
type active struct {
	// Root is the clone's folder.
	Root string `json:"root"`
	// Sysctls are the kernel settings from before, to be put back.
	Sysctls map[string]string `json:"sysctls"`
}

func activeFile() string { return filepath.Join(machineDir, "active.json") }

// readActive gives the record, or an empty one if the machine has no cluster.
func readActive() (active, error) {
	var a active
	data, err := os.ReadFile(activeFile())
	if errors.Is(err, fs.ErrNotExist) {
		return a, nil
	}
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(data, &a); err != nil {
		return a, fmt.Errorf("reading %s: %w (remove it and run down again)", activeFile(), err)
	}
	return a, nil
}

func (a active) write() error {
	data, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(activeFile(), append(data, '\n'), 0o644)
}

// lockName is a Unix socket's name in the kernel. No file of the lock is left, and the kernel frees it if the launcher dies.
const lockName = "@omnia-cluster"

// alone makes a command refuse to run while another one changes this machine's cluster.
func alone(do action) action {
	return func(ctx context.Context, l layout, args []string) error {
		unlock, err := lock(lockName)
		if err != nil {
			return fmt.Errorf("another `hack/cluster` command is at work on this machine: wait for it (%w)", err)
		}
		defer unlock()
		return do(ctx, l, args)
	}
}

func lock(name string) (unlock func(), err error) {
	listener, err := net.Listen("unix", name)
	return func() { _ = listener.Close() }, err
}
