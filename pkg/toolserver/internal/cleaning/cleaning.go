// Package cleaning restores the parts of a pod that outlive its containers, so that a later claim finds nothing of an
// earlier one. It must run while the container has no other process. It runs no program, follows no link in a volume,
// and fails unless the result equals what was recorded in the new pod.
package cleaning

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
)

var errChanged = errors.New("the pod's mounts, addresses or working folder have changed since it started")

// Pod names what outlives a container.
type Pod struct {
	// Volumes are the mount points of the writable volumes.
	Volumes []string
	// Files may be mounted by the container runtime. One that is not belongs to the container.
	Files []string
	// Port is the tool server's.
	Port int
}

// NewPod adds what container runtimes give every pod to its own volumes.
func NewPod(volumes []string, port int) Pod {
	volumes = append([]string{"/dev/shm", "/dev/mqueue"}, volumes...)
	slices.Sort(volumes)
	return Pod{
		Volumes: slices.Compact(volumes),
		Files:   []string{"/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/run/.containerenv"},
		Port:    port,
	}
}

// original is the state of a new pod.
type original struct {
	// Addresses are in /etc/hosts, so that cannot be restored once they have changed.
	Addresses []string
	// Entries has the files, the volumes, and the folders that the container runtime has created in them, by path.
	Entries map[string]entry
	Layout  layout
}

// Record describes a pod that no claim has used. It fails if the pod could not be cleaned.
func (p Pod) Record() (string, error) {
	paths, err := p.paths()
	if err != nil {
		return "", err
	}
	return record(paths, layoutOf(paths))
}

func record(paths []string, of layout) (_ string, err error) {
	state := original{Layout: of}
	state.Entries = map[string]entry{}
	for _, path := range paths {
		if state.Entries[path], err = describe(path); err != nil {
			return "", fmt.Errorf("reading %s: %w", path, err)
		}
	}
	if state.Addresses, err = addresses(); err != nil {
		return "", err
	}
	if _, err := listIPC(); err != nil {
		return "", err
	}
	encoded, err := json.Marshal(state)
	if len(encoded) > poduse.MaxOriginal {
		return "", errors.New("the pod's files in /etc are too large to be kept")
	}
	return string(encoded), err
}

// Restore returns the pod to what Record has described. Its errors contain no name that the earlier claim has chosen.
func (p Pod) Restore(ctx context.Context, recorded string, otherImage bool) error {
	var state original
	if err := json.Unmarshal([]byte(recorded), &state); err != nil {
		return err
	}
	if otherImage && !state.Layout.hasSameMounts() { // its links could lead the cleaning into a data volume
		return errChanged
	}
	if err := freePorts(ctx, p.Port); err != nil {
		return err
	}
	if err := removeIPC(); err != nil {
		return err
	}
	isOriginal := func(path string) bool {
		_, found := state.Entries[path]
		return found
	}
	for _, path := range slices.Sorted(maps.Keys(state.Entries)) { // parents first
		if err := state.Entries[path].restore(ctx, path, isOriginal); err != nil {
			return fmt.Errorf("restoring %s: %w", path, err)
		}
	}
	paths, pathsErr := p.paths()
	if otherImage { // Some runtimes may number each container's devices anew, and can still reuse a pod for one image.
		state.Layout = layoutOf(paths)
	}
	if now, err := record(paths, state.Layout); err != nil || pathsErr != nil || now != recorded {
		return errChanged
	}
	return nil
}

// paths returns the mounted files, the volumes and their folders, without links.
func (p Pod) paths() ([]string, error) {
	var paths []string
	for _, file := range p.Files {
		switch path, mounted, err := resolveMount(file); {
		case mounted:
			paths = append(paths, path)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
	}
	for _, volume := range p.Volumes {
		root, mounted, err := resolveMount(volume)
		if err != nil {
			return nil, err
		}
		if !mounted || slices.Contains(paths, root) {
			return nil, fmt.Errorf("%s is not a mount of its own", volume)
		}
		folders, err := foldersOf(root)
		if err != nil {
			return nil, err
		}
		paths = append(paths, folders...)
	}
	return paths, nil
}

// foldersOf refuses a volume with a mount in it. A claim could put a link in the way of that mount, and so have its
// own files mounted over the next container's tool server.
func foldersOf(root string) (folders []string, _ error) {
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		mounted, err := isMount(path)
		if mounted && path != root {
			return fmt.Errorf("%s is mounted inside the volume %s: give them separate paths", path, root)
		}
		if d.IsDir() {
			folders = append(folders, path)
		}
		return err
	})
	return folders, err
}

// resolveMount follows the image's links, as the container runtime has.
func resolveMount(path string) (resolved string, mounted bool, err error) {
	if resolved, err = filepath.EvalSymlinks(path); err != nil {
		return "", false, err
	}
	mounted, err = isMount(resolved)
	return resolved, mounted, err
}
