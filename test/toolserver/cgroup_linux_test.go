package toolserver

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

const cgroupRoot = "/sys/fs/cgroup"

// execInCgroup defines a shell function that takes a container's root folder and a command. It replaces the shell with
// that command in the cgroup from newCgroup, if there is one, and mounts the cgroup as runc does. The tmpfs is needed
// because the kernel does not mount cgroup2 directly on top of itself.
const execInCgroup = `exec_in_cgroup() {
	target=$1/sys/fs/cgroup/$V1_CONTROLLER
	shift
	[ -n "$CGROUP" ] || exec "$@"
	mkdir -p "$target"
	echo 0 >"$CGROUP/cgroup.procs"
	if [ -n "$V1_CONTROLLER" ]; then
		[ "$V1_CONTROLLER" = pids ] || mount --bind -o ro "$CGROUP" "$target"
		exec "$@"
	fi
	mount -t tmpfs -o ro tmpfs "$target"
	exec unshare --cgroup sh -ec 'mount -t cgroup2 -o ro,nosuid,nodev,noexec cgroup "$0"; exec "$@"' "$target" "$@"
}`

func hasCgroupV2() bool {
	_, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.controllers"))
	return err == nil
}

// newCgroup creates a container's cgroup with the kubelet's settings, and returns the variables for execInCgroup.
func newCgroup(t *testing.T, limit limits) []string {
	if !hasCgroupV2() {
		return newCgroupV1(t, limit)
	}
	const controllers = "+cpu +memory +pids"
	write(t, cgroupRoot, "cgroup.subtree_control", controllers)
	pod := newChildCgroup(t, cgroupRoot)
	write(t, pod, "cgroup.subtree_control", controllers)
	setLimit(t, pod, "pids.max", limit.pids)
	container := newChildCgroup(t, pod)
	for _, cgroup := range []string{pod, container} {
		setLimit(t, cgroup, "memory.max", limit.memoryMiB<<20)
		setLimit(t, cgroup, "cpu.max", limit.cpuQuota())
	}
	write(t, container, "memory.oom.group", "1")
	if _, err := os.Stat(filepath.Join(container, "memory.swap.max")); err == nil {
		write(t, container, "memory.swap.max", "0")
	}
	return []string{"CGROUP=" + container}
}

func newCgroupV1(t *testing.T, limit limits) []string {
	controller := "pids"
	switch {
	case limit.memoryMiB > 0:
		controller = "memory"
	case limit.cpuPercent > 0:
		controller = "cpu"
	}
	cgroup := newChildCgroup(t, filepath.Join(cgroupRoot, controller))
	setLimit(t, cgroup, "pids.max", limit.pids)
	setLimit(t, cgroup, "cpu.cfs_quota_us", limit.cpuQuota())
	setLimit(t, cgroup, "memory.limit_in_bytes", limit.memoryMiB<<20)
	if controller == "memory" {
		write(t, cgroup, "memory.swappiness", "0")
	}
	return []string{"CGROUP=" + cgroup, "V1_CONTROLLER=" + controller}
}

func newChildCgroup(t *testing.T, parent string) string {
	dir := filepath.Join(parent, "sandbox-tools-test-"+rand.Text())
	require.NoError(t, os.Mkdir(dir, 0o755))
	t.Cleanup(func() {
		assert.Eventually(t, func() bool { return os.Remove(dir) == nil }, waittest.Patience, tick, "removing %s", dir)
	})
	return dir
}

func setLimit(t *testing.T, cgroup, file string, limit int) {
	if limit > 0 {
		write(t, cgroup, file, strconv.Itoa(limit))
	}
}

// cpuQuota is in microseconds for each default period of 100 ms.
func (l limits) cpuQuota() int { return l.cpuPercent * 1000 }
