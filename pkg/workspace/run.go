// Package workspace does the work of sandbox-tools on a workspace volume, on Linux. It prepares a sandbox's directory, checks paths for
// links, removes directories, and promotes an agent's work into a project.
//
// Agents and people change the files meanwhile, and the process can be killed between any two system calls. So every path is entered
// one segment at a time by directory descriptors, and every command can be run again. The package refuses to follow a link, to replace
// what somebody else has changed, to read a clock, and to know Kubernetes.
//
// A promotion (promote.go) goes through these stages:
//
//	scan.go, undo.go   find the paths that may have changed
//	moves.go           finds the files that were moved to ignored paths
//	stage.go           compares each with the project, and copies new content into the promotion's own directory
//	plan.go            settles what depends on several paths, and refuses what cannot be placed
//	                   the commit point: the plan gets its name, and up to here the project is untouched
//	place.go           carries the plan out, by renames
//
// A proposal (propose.go) stops before the commit point, and keeps the staged files as a sparse copy of the work
// directory, with a manifest of its own. A review or an approval (decide.go) is then a promotion of that copy, and so
// is a push (exchange.go).
package workspace

import (
	"context"
	"encoding/json"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
)

// Run does one task on the volume that is mounted at the given path. A promotion that reaches the context's deadline before its commit
// point ends as TooLarge, and one that is cancelled there must be run again. Past that point it ignores the context.
// Only a push or a pull needs the peer.
func Run(ctx context.Context, command, volume string, taskJSON []byte, peer Peer) (task.Answer, task.Details) {
	var r result
	switch command {
	case task.CommandPrepare:
		r = decodeAndRun(ctx, volume, taskJSON, prepare)
	case task.CommandCheck:
		r = decodeAndRun(ctx, volume, taskJSON, check)
	case task.CommandRemove:
		r = decodeAndRun(ctx, volume, taskJSON, remove)
	case task.CommandPromote:
		r = decodeAndRun(ctx, volume, taskJSON, peer.promote)
	default:
		r.fail(faults.InvalidTask("there is no command %q", command))
	}
	r.fit()
	return r.Answer, r.Details
}

func decodeAndRun[T any](ctx context.Context, mountPath string, data []byte, run func(context.Context, dirfd.Volume, T) result) result {
	var t T
	if err := json.Unmarshal(data, &t); err != nil {
		return failure(faults.InvalidTask("%v", err))
	}
	return run(ctx, dirfd.Volume(mountPath), t)
}
