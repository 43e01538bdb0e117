package cleaning

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// layout is how an image has affected the pod's mounts. It must be the same with each later image.
type layout struct {
	// Mounts has the device and inode of each, because an image's links could lead the same path to a different one.
	Mounts map[string]string
	// Workdir is the container's working folder if the container runtime has created it inside a volume.
	Workdir string `json:",omitempty"`
}

func layoutOf(paths []string) layout {
	out := layout{Mounts: map[string]string{}}
	for _, path := range paths {
		var stat unix.Stat_t
		if mounted, _ := isMount(path); mounted && unix.Stat(path, &stat) == nil { // describe reports a failure
			out.Mounts[path] = fmt.Sprint(stat.Dev, stat.Ino)
		}
	}
	switch workdir, err := os.Getwd(); {
	case err != nil:
		out.Workdir = "removed by the cleaning"
	case slices.Contains(paths, workdir) && out.Mounts[workdir] == "":
		out.Workdir = workdir
	}
	return out
}

// hasSameMounts reports whether each path still leads to the mount that was recorded.
func (l layout) hasSameMounts() bool {
	return maps.Equal(l.Mounts, layoutOf(slices.Collect(maps.Keys(l.Mounts))).Mounts)
}

// CheckNoLinks fails if a volume has a symbolic link, which the container runtime may have followed to the WORKDIR of
// another image. It needs full root. Without that, the class chooses the working folder.
func (p Pod) CheckNoLinks(ctx context.Context) error {
	for _, volume := range p.Volumes {
		err := filepath.WalkDir(volume+"/", func(_ string, d fs.DirEntry, err error) error {
			if err != nil || d.Type() == fs.ModeSymlink {
				return fmt.Errorf("a link in %s may have moved the working folder of the next image", volume)
			}
			return context.Cause(ctx)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
