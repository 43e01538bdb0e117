package options

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Workspaces are the options of workspaces, mounts and promotions. The help of their flags describes them.
type Workspaces struct {
	setup.Workspaces
	MountRoles     string
	Issuer, JWKS   string
	MaxDirectories int
	MaxBytes       resource.QuantityValue
}

func DefaultWorkspaces() Workspaces {
	return Workspaces{
		MountRoles: mounts.DefaultRoles, MaxDirectories: 10_000, MaxBytes: resource.QuantityValue{Quantity: resource.MustParse("10Gi")},
		Workspaces: setup.Workspaces{
			Provision: true, SessionRetention: 168 * time.Hour, VersionsKept: 10, MaxPods: 10, Limits: task.Limits{Files: 200_000, Changes: 20_000},
			CheckInterval: 4 * time.Minute, // which leaves its pod a minute, so that a link ends a claim within five
		},
	}
}

func (o *Workspaces) AddFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&o.Provision, "provision-workspace-volumes", o.Provision, "Create the PersistentVolumeClaim of a Workspace with storage when a sandbox first needs it.")
	fs.StringVar(&o.StorageClass, "workspace-storage-class", o.StorageClass,
		"StorageClass of the workspace volumes that the server creates, unless the Workspace names one. If unset, the cluster's default.")
	fs.BoolVar(&o.ContentScoped, "workspace-content-scoped", o.ContentScoped,
		"Keep a workspace's content at the root of its volume instead of at <workspace>/<namespace>/. Changing this flag does not move existing files.")
	fs.StringVar(&o.MountRoles, "sandbox-mount-roles", o.MountRoles, "Mount roles that an acquire may declare: a JSON list of {name, path, mustExist, minRole}.")
	fs.DurationVar(&o.CheckInterval, "mount-check-interval", o.CheckInterval, "How often the directories of declared mounts are checked for symbolic links.")
	fs.StringVar(&o.Issuer, "delegation-issuer", o.Issuer,
		"Issuer of the delegation tokens that name the user of a declared mount. If unset, the user is the caller.")
	fs.StringVar(&o.JWKS, "delegation-jwks", o.JWKS, "URL of the signing keys (JWKS) of --delegation-issuer.")
	fs.DurationVar(&o.SessionRetention, "session-retention", o.SessionRetention,
		"How long a session's WorkspaceDirectory and files are kept after its last claim, if there is no session-api to ask whether the session still exists. "+
			"Ended AgentSessions are kept for the same time.")
	fs.DurationVar(&o.SuspensionRetention, "suspension-retention", o.SuspensionRetention,
		"How long a suspended sandbox is kept. The default is 30 days, or --session-retention if that is longer.")
	fs.IntVar(&o.MaxDirectories, "max-workspace-directories", o.MaxDirectories, "How many WorkspaceDirectories a namespace may have.")
	fs.IntVar(&o.VersionsKept, "project-versions-kept", o.VersionsKept, "How many promotions of a project can be undone.")
	fs.Int64Var(&o.Limits.Files, "project-max-files", o.Limits.Files, "Maximum number of files in a project that is copied or compared.")
	fs.Var(&o.MaxBytes, "project-max-bytes", "Maximum size of a project that is copied or compared.")
	fs.Int64Var(&o.Limits.Changes, "promotion-max-files", o.Limits.Changes, "How many files one promotion may change.")
	fs.IntVar(&o.MaxPods, "max-workspace-pods", o.MaxPods, "How many of the pods that check, remove and promote files may run in the cluster at once.")
}

func (o *Workspaces) Roles() (mounts.Roles, error) {
	roles, err := mounts.ParseRoles(o.MountRoles)
	if err != nil {
		return nil, fmt.Errorf("reading --sandbox-mount-roles: %w", err)
	}
	return roles, nil
}

func (o *Workspaces) Validate() []error {
	var errs []error
	if _, err := o.Roles(); err != nil {
		errs = append(errs, err)
	}
	if (o.Issuer == "") != (o.JWKS == "") {
		errs = append(errs, errors.New("only one of --delegation-issuer and --delegation-jwks is set: give both or neither"))
	}
	if o.JWKS != "" && !isURL(o.JWKS) {
		errs = append(errs, fmt.Errorf("--delegation-jwks is %q: give a URL that begins with https:// or http://", o.JWKS))
	}
	positive := map[string]bool{
		"suspension-retention": o.SuspensionRetention >= 0,
		"mount-check-interval": o.CheckInterval > 0, "session-retention": o.SessionRetention > 0, "max-workspace-directories": o.MaxDirectories > 0,
		"project-versions-kept": o.VersionsKept > 0, "project-max-files": o.Limits.Files > 0, "project-max-bytes": o.MaxBytes.Sign() > 0,
		"promotion-max-files": o.Limits.Changes > 0, "max-workspace-pods": o.MaxPods > 0,
	}
	for _, flag := range slices.Sorted(maps.Keys(positive)) {
		if !positive[flag] {
			errs = append(errs, fmt.Errorf("--%s must be positive", flag))
		}
	}
	if err := units.CheckSize(o.MaxBytes.Quantity, resource.MustParse("1Ki")); err != nil && o.MaxBytes.Sign() > 0 {
		errs = append(errs, fmt.Errorf("--project-max-bytes is %s, which %w", &o.MaxBytes, err))
	}
	return errs
}

// ForControllers gives what the controllers need of the options.
func (o *Workspaces) ForControllers() setup.Workspaces {
	out := o.Workspaces
	out.Limits.Bytes = o.MaxBytes.Value()
	return out
}
