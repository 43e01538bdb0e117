package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"syscall"
)

// A side cluster is a whole cluster for one command, beside the machine's own. It has network, mount and process namespaces of its own,
// in which .cluster is another folder, so the command needs to know nothing of it. It has no route to anything outside.

const (
	// sideVariable has the side cluster's name, in the environment of all that runs in one.
	sideVariable = "OMNIA_SIDE_CLUSTER"
	// sideFolder has a folder for each side cluster, in which its logs stay.
	sideFolder = ".side-clusters"
	// sideInit is the hidden command that is the first process of a side cluster.
	sideInit = "aside-init"
)

var sideName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]*$`)

// currentSide returns the name of the side cluster in which this process runs; empty on the machine itself.
func currentSide() string { return os.Getenv(sideVariable) }

// aside runs a command on a new side cluster, and removes the cluster afterwards.
func aside(ctx context.Context, l layout, name string, with extras, command []string) error {
	switch {
	case !sideName.MatchString(name):
		return fmt.Errorf("the name %q is not valid: use lower-case letters, digits and dashes", name)
	case len(command) == 0:
		return errors.New("no command: write it after --")
	case currentSide() != "":
		return errors.New("a side cluster cannot have one of its own")
	}
	if _, err := os.Stat(l.bin(pauseTar)); err != nil {
		return fmt.Errorf("the cluster's programs are missing: run `go run ./hack/cluster build` first (%w)", err)
	}
	if _, err := os.Stat(l.bin(coreDNS)); with.dns && err != nil {
		return fmt.Errorf("the program coredns is missing: run `go run ./hack/cluster build --dns` first (%w)", err)
	}
	unlock, err := lock(lockName + "-" + name)
	if err != nil {
		return fmt.Errorf("the side cluster %s is in use: choose another name (%w)", name, err)
	}
	defer unlock()
	dir := filepath.Join(l.root, sideFolder, name)
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(filepath.Join(dir, "bin"), 0o755), createCgroup(sideCgroup(name))); err != nil {
		return fmt.Errorf("preparing the side cluster %s: %w", name, err)
	}
	sysctls := readSysctls() // the kubelet changes some that no namespace confines
	if err = runSideInit(ctx, name, with, command); err != nil {
		err = fmt.Errorf("on the side cluster %s, whose logs are in %s: %w", name, dir, err)
	}
	return errors.Join(err, stopContainers(sideCgroup(name)), stopContainers(secondCgroup(name)), writeSysctls(withoutNetwork(sysctls)),
		os.RemoveAll(filepath.Join(dir, "state")), os.RemoveAll(filepath.Join(dir, "images")))
}

// runSideInit runs the first process of a side cluster. When that ends, the kernel kills all others and drops their mounts and interfaces.
func runSideInit(ctx context.Context, name string, with extras, command []string) error {
	runtime.LockOSThread() // Pdeathsig is sent when the thread ends
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(ctx, "/proc/self/exe", slices.Concat([]string{sideInit}, with.args(), []string{"--"}, command)...)
	cmd.Env = append(os.Environ(), sideVariable+"="+name)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	return cmd.Run()
}

// beSideInit sets the namespaces up, starts the cluster, and runs the command.
func beSideInit(l layout, with extras, command []string) error {
	if os.Getpid() != 1 {
		return errors.New("only the command aside runs this")
	}
	if err := mountSide(l); err != nil {
		return err
	}
	if err := runCommand("ip", "link", "set", "lo", "up"); err != nil {
		return err
	}
	if err := runAndReap("/proc/self/exe", append([]string{"up", "--fake-nodes=2"}, with.args()...)...); err != nil {
		return err
	}
	return runAndReap(command[0], command[1:]...)
}

// mountSide gives the side cluster its own view of everything that a cluster writes to or learns the machine from.
func mountSide(l layout) error {
	dir := filepath.Join(l.root, sideFolder, currentSide())
	cgroups := filepath.Join(machineDir, "cgroup")
	for _, m := range []struct {
		source, target, kind string
		flags                uintptr
	}{
		{"proc", "/proc", "proc", 0},
		{l.dir("bin"), filepath.Join(dir, "bin"), "", syscall.MS_BIND},
		{dir, l.dir(), "", syscall.MS_BIND | syscall.MS_REC},
		{"tmpfs", "/run", "tmpfs", 0},
		{"tmpfs", "/var/lib/cni", "tmpfs", 0},
		{"tmpfs", "/var/lib/kubelet", "tmpfs", 0},
		{"tmpfs", "/var/log/containers", "tmpfs", 0},
		// A new sysfs shows the interfaces of this network namespace, but hides the cgroups that are mounted below the old one.
		{cgroupFS, cgroups, "", syscall.MS_BIND | syscall.MS_REC},
		{"sysfs", "/sys", "sysfs", 0},
		{cgroups, cgroupFS, "", syscall.MS_MOVE},
		{"", "/", "", syscall.MS_SHARED | syscall.MS_REC}, // as the kubelet expects; nothing propagates to the machine
	} {
		if err := os.MkdirAll(m.target, 0o755); err != nil {
			return err
		}
		if err := syscall.Mount(m.source, m.target, m.kind, m.flags, ""); err != nil {
			return fmt.Errorf("mounting %s for the side cluster: %w", m.target, err)
		}
	}
	return nil
}

// runAndReap runs a program. Meanwhile it reaps orphans, as the first process must: the cluster's programs outlive whoever started them.
func runAndReap(program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return fmt.Errorf("waiting for %s: %w", program, err)
		case pid == cmd.Process.Pid && status.ExitStatus() == 0:
			return nil
		case pid == cmd.Process.Pid:
			return fmt.Errorf("%s failed", program)
		}
	}
}
