// Command launcher runs Chromium so that it does not notice changes to the machine's network interfaces.
//
// Chromium aborts requests with ERR_NETWORK_CHANGED when any interface gains or loses an address, as happens whenever a
// pod starts or stops beside it. No flag turns that off. Without a netlink socket, it assumes that it is always online.
package main

import (
	"fmt"
	"log"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// chromium is the browser's path. The linker sets it, so that the launcher takes the same arguments as the browser.
var chromium string

// A filter applies to one thread, and so does the signal that ends the browser with its parent. Only the main thread
// has that signal.
func init() { runtime.LockOSThread() }

func main() {
	if err := denyNetlink(); err != nil {
		log.Fatal(err)
	}
	err := unix.Exec(chromium, append([]string{chromium}, os.Args[1:]...), os.Environ())
	log.Fatalf("starting %s: %v", chromium, err)
}

// denyNetlink makes socket(AF_NETLINK, ...) fail in this thread and in the programs that it runs.
func denyNetlink() error {
	const (
		load    = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		compare = unix.BPF_JMP | unix.BPF_JEQ
		// These are offsets into the kernel's struct seccomp_data.
		callNumber    = 0
		firstArgument = 16
	)
	filter := []unix.SockFilter{
		{Code: load, K: callNumber},
		{Code: compare, K: unix.SYS_SOCKET, Jf: 3}, // Jf is how many instructions to skip if the values differ
		{Code: load, K: firstArgument},
		{Code: compare, K: unix.AF_NETLINK, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("setting no_new_privs: %w", err)
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		return fmt.Errorf("installing the seccomp filter: %w", errno)
	}
	return nil
}
