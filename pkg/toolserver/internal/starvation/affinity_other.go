//go:build !linux

package starvation

func affinity() func(cpu int) bool { return func(int) bool { return true } }
