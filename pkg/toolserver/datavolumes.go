package toolserver

import (
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/volumecheck"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/archive"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// checkDataVolumes runs before anything is written or cleaned.
func (o Options) checkDataVolumes() error {
	if len(o.DataVolumes) == 0 {
		return nil
	}
	points, err := archive.MountPoints()
	if err != nil {
		return err
	}
	container := volumecheck.Container{
		MountPoints: points,
		OwnFolders:  slices.Concat([]string{environment.ToolsPath, "/etc", "/run", "/tmp"}, o.ReuseVolumes, o.SnapshotVolumes),
	}
	var commandUser *users.User // nil is the tool server's own
	if o.FullRoot {
		commandUser = environment.ImageUsers.Expect(o.User, o.UID)
		if err := commandUser.Check(); err != nil {
			return err
		}
		container.Home = "/home/" + commandUser.Name
	}
	container.MayWrite = func(folder string) bool {
		defer commandUser.Assume()()
		return filesystem.Writable(folder) && filesystem.Searchable(folder)
	}
	return container.Check(o.DataVolumes)
}

// outsideDataVolumes returns those of the folders that the tool server may change.
func (o Options) outsideDataVolumes(folders []string) []string {
	return slices.DeleteFunc(slices.Clone(folders), func(folder string) bool {
		return slices.ContainsFunc(o.DataVolumes, func(volume volumecheck.Mount) bool { return volume.Contains(folder) })
	})
}
