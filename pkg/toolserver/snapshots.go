package toolserver

import (
	"errors"
	"fmt"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/archive"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/build"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/snapshot"
)

// stateFolder is in the pod's memory, and survives a restart of the container.
const stateFolder = "/dev/shm"

// templateFile has the settings of the sandbox's template, for Exec.
const templateFile = stateFolder + "/.sandbox-template"

// notInSnapshots has the tool server's own files, among them the claim's variables. /dev is usually a mount anyway.
// The settings of sudo and apt follow from the new sandbox's class and Connections, and not from the snapshot's.
var notInSnapshots = []string{"/dev", stateFolder, environment.SudoersFile, environment.AptSettingsOfImage}

// newSnapshots returns nil for a sandbox without snapshots.
func (o Options) newSnapshots(template snapshot.Template, builder *build.Builder) (*snapshot.Service, error) {
	switch {
	case o.Snapshots == "" && (o.AwaitSnapshot || len(o.SnapshotVolumes) > 0):
		return nil, errors.New("--await-snapshot and --snapshot-volume need --snapshots: add it, or leave them out")
	case o.Snapshots == "":
		return nil, nil
	case environment.OnlyInSandbox(stateFolder) == "":
		return nil, errors.New("--snapshots changes the root file system: run it as the first process of a container")
	}
	tree, err := archive.NewTree("/", o.SnapshotVolumes, notInSnapshots)
	if err != nil {
		return nil, fmt.Errorf("--snapshot-volume: %w: give the path at which a volume is mounted", err)
	}
	for _, volume := range o.DataVolumes {
		tree.AddDataVolume(volume.Path)
	}
	builder.Tree = tree
	config := snapshot.Config{
		Sandbox: o.Snapshots, Tree: tree, Await: o.AwaitSnapshot, StateDir: stateFolder, Template: template,
		Stage: builder, Certificates: builder.Network, RemoveStaleLocks: o.RemoveStaleLocks,
	}
	return snapshot.New(config), nil
}
