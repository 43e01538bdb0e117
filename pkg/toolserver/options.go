package toolserver

import (
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/disklimit"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/nameserver"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/volumecheck"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
)

// Options are the flags of sandbox-tools serve.
type Options struct {
	// Workdir is empty for the folder in which the process has started.
	Addr, Workdir string
	// Shell runs command lines if the image has it. Otherwise /bin/sh does.
	Shell string
	// DefaultTimeout is for commands whose call sets none. Zero means a minute.
	DefaultTimeout time.Duration
	// MaxOutput limits the bytes of output in a result whose call sets no limit. Zero means that there is no such limit.
	MaxOutput int
	// MaxSaved limits the bytes of all files with saved output together.
	MaxSaved int64
	// Disk and DiskLimit are the Path and the Limit of the metrics.Disk.
	Disk      string
	DiskLimit int64
	// Services is how many sandboxes share the CPU that a sample of an evaluation reserves.
	Services int
	// GuardedDisks are the limits that the tool server enforces.
	GuardedDisks []disklimit.Limit
	// Canary and ControlHash configure a canary.Gate. Without a canary, the server serves at once.
	Canary, ControlHash string
	// Connect takes the place of that gate if it is set. The port stays closed until it has returned nil.
	Connect func() error
	// AwaitVariables refuses commands until the API server has sent the claim's variables.
	AwaitVariables bool
	// FullRoot means that the process is root with capabilities, and runs each request as the user whom it names.
	FullRoot bool
	// User and UID describe the default user with FullRoot, which is root if neither is set. Sudo lets it become root.
	User string
	UID  *uint32
	Sudo bool
	// Evaluations, with FullRoot, gives commands the variables that Docker would, lets tar unpack any archive, and
	// kills only the largest process at the memory limit.
	Evaluations bool
	// Snapshots is the UID of the Sandbox if it has snapshots. They cover the root file system and SnapshotVolumes.
	Snapshots       string
	SnapshotVolumes []string
	// AwaitSnapshot holds requests until a snapshot has been restored.
	AwaitSnapshot bool
	// RemoveStaleLocks removes pid files and the locks of X servers after each restore.
	RemoveStaleLocks bool
	// GitBaseline is the folder with a copy of a project, if that is to become a git repository.
	GitBaseline string
	// GitSameRoot gives that repository the same first commit in every sandbox.
	GitSameRoot bool
	// TrustFolder is passed to PrepareTrust, if it is set.
	TrustFolder string
	// NameServer is nil unless the sandbox has a transparent network.
	NameServer *nameserver.Config
	// Group lets the API server send the names and addresses of a group's members. It needs ReuseKey.
	Group bool
	// ReuseKey verifies the API server's orders to a pod that serves several claims in turn, or is in a group.
	ReuseKey string
	// ReuseVolumes are emptied between those claims.
	ReuseVolumes []string
	// DataVolumes are shared with other sandboxes. The tool server checks them, and then leaves them to the commands.
	DataVolumes []volumecheck.Mount
}

func (o Options) environment() environment.Config {
	return environment.Config{
		Workdir: o.Workdir, FullRoot: o.FullRoot, Sudo: o.Sudo, Evaluations: o.Evaluations, User: o.User, UID: o.UID,
		NameServer: o.NameServer,
	}
}
