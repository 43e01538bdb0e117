//go:build !linux

package process

// Sandboxes run on Linux. Elsewhere, for development, a command is killed with its process group.

func markNextChild() mark { return 0 }

func unmarkSelf() {}

func markOf(int) mark { return 0 }

func callMarkOf(int) mark { return 0 }

func markResource() int { return 0 }
