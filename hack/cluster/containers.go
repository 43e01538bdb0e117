package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moby/sys/mountinfo"
)

const cgroupFS = "/sys/fs/cgroup"

// sideCgroup is the cgroup below which a side cluster has its pods.
func sideCgroup(name string) string { return "omnia-side-" + name }

// cgroupRoot is the cgroup below which this cluster has its pods, in each hierarchy of cgroup v1 or the one of v2.
func cgroupRoot() string {
	if name := currentSide(); name != "" {
		return "/" + sideCgroup(name)
	}
	return "/"
}

// podCgroup is the cgroup in which the kubelet puts all pods.
func podCgroup() string { return filepath.Join(cgroupRoot(), "kubepods") }

// createCgroup creates a cgroup in every hierarchy, because the kubelet requires that its root exists.
func createCgroup(name string) error {
	hierarchies, err := mountinfo.GetMounts(mountinfo.FSTypeFilter("cgroup", "cgroup2"))
	if err != nil {
		return err
	}
	for _, hierarchy := range hierarchies {
		if !strings.HasPrefix(hierarchy.Mountpoint, cgroupFS) {
			continue
		}
		if err := os.MkdirAll(filepath.Join(hierarchy.Mountpoint, name), 0o755); err != nil {
			return err
		}
	}
	return nil
}

// stopContainers kills every process in a cgroup, and removes it with all below.
func stopContainers(cgroup string) error {
	roots, err := filepath.Glob(filepath.Join(cgroupFS, "*", cgroup))
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(cgroupFS, "cgroup.controllers")); err == nil { // cgroup v2 has only one hierarchy
		roots = []string{filepath.Join(cgroupFS, cgroup)}
	}
	var problem error
	empty := waitFor(10*time.Second, func() bool {
		problem = nil
		for _, root := range roots {
			problem = errors.Join(problem, removeCgroup(root))
		}
		return problem == nil
	})
	if !empty {
		return fmt.Errorf("ending containers: %w", problem)
	}
	return nil
}

// removeCgroup kills what is in a cgroup and removes it with all below. It fails while processes are still ending.
func removeCgroup(root string) error {
	var dirs []string
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if entry != nil && entry.IsDir() {
			dirs = append(dirs, path)
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.Reverse(dirs) // Children come first.
	for _, dir := range dirs {
		procs, err := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for field := range strings.FieldsSeq(string(procs)) {
			if pid, err := strconv.Atoi(field); err == nil && pid > 0 {
				_ = syscall.Kill(pid, syscall.SIGKILL) // Ended by itself in between, at worst.
			}
		}
		if err := syscall.Rmdir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("removing cgroup %s: %w", dir, err)
		}
	}
	return nil
}

// unmountBelow unmounts everything below a folder: pods' volumes and containers' file systems.
func unmountBelow(dir string) error {
	mounts, err := mountinfo.GetMounts(below(dir))
	if err != nil {
		return err
	}
	for _, mount := range slices.Backward(mounts) { // The latest, which may lie in an earlier one, comes first.
		// Lazily, because a file that is still open must not keep the cluster from ending.
		err := syscall.Unmount(mount.Mountpoint, syscall.MNT_DETACH)
		if err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("unmounting %s: %w", mount.Mountpoint, err)
		}
	}
	return nil
}

// below skips the mounts that do not lie below a folder. One on the folder itself is somebody else's.
func below(dir string) mountinfo.FilterFunc {
	return func(mount *mountinfo.Info) (skip, stop bool) {
		return !strings.HasPrefix(mount.Mountpoint, dir+"/"), false
	}
}
