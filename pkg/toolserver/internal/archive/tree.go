package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Tree is a root file system with its volumes. All other mounts are left out.
type Tree struct {
	root string
	// volumes and ignored are paths below the root.
	volumes, ignored [][]string
	// dataVolumes are absolute paths.
	dataVolumes []string
}

// AddDataVolume names a mount that no archive has, and that hides an archive's files as it hides the image's. Its path,
// as seen from the root, must have no links.
func (t *Tree) AddDataVolume(path string) {
	t.dataVolumes = append(t.dataVolumes, filepath.Join(t.root, path))
}

// NewTree takes the paths of volumes, and of files and directories that no archive has, as seen from the root. A volume
// that is among the latter is left out.
func NewTree(root string, volumes, ignored []string) (*Tree, error) {
	root, err := filepath.EvalSymlinks(root)
	if err != nil {
		return nil, err
	}
	t := &Tree{root: root}
	for _, volume := range volumes {
		// The container runtime has followed the image's links to the mount point.
		resolved, err := filepath.EvalSymlinks(filepath.Join(root, volume))
		if errors.Is(err, fs.ErrPermission) {
			resolved = filepath.Join(root, volume)
			if !t.canUnlock(resolved) {
				continue // no command can reach it either
			}
		} else if err != nil {
			return nil, err
		}
		names, isBelow := t.namesOf(resolved)
		if !isBelow {
			return nil, fmt.Errorf("%q is not below the root directory", volume)
		}
		if !slices.Contains(ignored, "/"+strings.Join(names, "/")) {
			t.volumes = append(t.volumes, names)
		}
	}
	for _, path := range ignored {
		if names, isBelow := t.namesOf(filepath.Join(root, path)); isBelow {
			t.ignored = append(t.ignored, names)
		}
	}
	return t, nil
}

// canUnlock reports whether only this user's own modes keep it from a path.
func (t *Tree) canUnlock(path string) bool {
	root, err := t.openRoot()
	if err != nil {
		return false
	}
	defer closeDirectory(root)
	names, _ := t.namesOf(path)
	_, err = statBelow(root, names)
	return err == nil
}

// namesOf splits the part of a clean path that follows the root.
func (t *Tree) namesOf(path string) (names []string, isBelow bool) {
	rest, found := strings.CutPrefix(path, strings.TrimSuffix(t.root, "/")+"/")
	if !found || rest == "" {
		return nil, false
	}
	return strings.Split(rest, "/"), true
}

// area is the part of a Tree to which a path belongs.
type area int

const (
	inImage area = iota
	inVolume
	inOtherMount
	inIgnored
	inDataVolume
)

// layout is a path at which an area begins, or which leads to one. For all other paths it is nil.
type layout struct {
	// begins is inImage if no area begins here.
	begins   area
	children map[string]*layout
}

// readLayout is called for each use, because renaming a directory moves the mounts below it.
func (t *Tree) readLayout() (*layout, error) {
	points, err := MountPoints()
	if err != nil {
		return nil, err
	}
	root := &layout{}
	for _, names := range t.ignored {
		root.add(names, inIgnored)
	}
	for _, path := range points {
		names, isBelow := t.namesOf(path)
		switch {
		case !isBelow:
		case slices.Contains(t.dataVolumes, path):
			root.add(names, inDataVolume)
		default:
			root.add(names, inOtherMount)
		}
	}
	for _, names := range t.volumes {
		root.add(names, inVolume)
	}
	return root, nil
}

var octalEscape = regexp.MustCompile(`\\[0-3][0-7][0-7]`)

// imageVolume matches the directory that containerd mounts for a Dockerfile's VOLUME. It is a part of the image for our
// purposes: it begins as a copy of the image's files, and is lost with its container.
var imageVolume = regexp.MustCompile(`/containers/[0-9a-f]{64}/volumes/[0-9a-f]{64}$`)

// gVisorTmp matches the line of the mount that gVisor adds if the image's /tmp is empty and has no volume. It is a part
// of the image for the same reasons. Linux writes a mode without the leading zero.
var gVisorTmp = regexp.MustCompile(` /tmp .* - tmpfs none \S*\bmode=01777\b`)

// MountPoints returns the paths of this process's mounts, without those that are a part of the image.
func MountPoints() ([]string, error) {
	table, err := os.ReadFile("/proc/self/mountinfo")
	return mountPoints(string(table)), err
}

// mountPoints parses the format of proc_pid_mountinfo(5), and leaves out the mounts that are a part of the image.
func mountPoints(table string) (paths []string) {
	const sourceColumn, column = 3, 4
	unescape := func(escape string) string {
		code, _ := strconv.ParseUint(escape[1:], 8, 8) // the pattern has checked it
		return string([]byte{byte(code)})
	}
	for line := range strings.Lines(table) {
		fields := strings.Split(line, " ")
		if len(fields) > column && !imageVolume.MatchString(fields[sourceColumn]) && !gVisorTmp.MatchString(line) {
			paths = append(paths, octalEscape.ReplaceAllStringFunc(fields[column], unescape))
		}
	}
	return paths
}

func (l *layout) add(names []string, begins area) {
	for _, name := range names {
		if l.children == nil {
			l.children = map[string]*layout{}
		}
		if l.children[name] == nil {
			l.children[name] = &layout{}
		}
		l = l.children[name]
	}
	l.begins = begins
}

func (l *layout) child(name string) *layout {
	if l == nil {
		return nil
	}
	return l.children[name]
}

// isBoundary reports whether another area begins here.
func (l *layout) isBoundary() bool { return l != nil && l.begins != inImage }

func (l *layout) isMount() bool { return l.isBoundary() && l.begins != inIgnored }

// areaOf returns the area of a path below l.
func (l *layout) areaOf(names []string) area {
	found := inImage
	for _, name := range names {
		l = l.child(name)
		if l.isBoundary() && found != inDataVolume { // which may have mounts of its own
			found = l.begins
		}
	}
	return found
}
