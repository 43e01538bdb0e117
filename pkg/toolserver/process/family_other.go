//go:build !linux

package process

import "syscall"

// Sandboxes run on Linux. Elsewhere, for development, a command is killed with its process group.

type mark struct{}

func markNextChild() mark { return mark{} }

func killFamily(leader int, _ mark) { _ = syscall.Kill(-leader, syscall.SIGKILL) }
