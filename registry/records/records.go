// Package records gives the server access to the registries of the kinds that only it writes. Each kind has its code
// in a package below registry/internal.
package records

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/connectionsession"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/projectversion"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxbuild"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
	"github.com/altairalabs/omnia-sandboxes/registry/workspacedirectory"
)

// The storage of each kind.
type (
	REST        = recordstore.REST
	Builds      = sandboxbuild.Builds
	Directories = workspacedirectory.Directories
	Sessions    = connectionsession.Sessions
	Snapshots   = sandboxsnapshot.Snapshots
	Versions    = projectversion.Versions
)

// The subresources of ProjectVersions, and what they need.
type (
	DiffREST     = projectversion.DiffREST
	OutcomeREST  = projectversion.OutcomeREST
	PromoteREST  = projectversion.PromoteREST
	TransferREST = projectversion.TransferREST
	Source       = projectversion.Source
	SourceFinder = projectversion.SourceFinder
	Surroundings = projectversion.Surroundings
)

// NewBuilds builds the storage of SandboxBuilds, with at most maxCount in a namespace.
func NewBuilds(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, maxCount int) (*Builds, error) {
	return sandboxbuild.New(scheme, getter, maxCount)
}

// NewDirectories builds the storage of WorkspaceDirectories, with at most limit in a namespace.
func NewDirectories(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, etcd *txn.Client,
	limit int) (*Directories, error) {
	return workspacedirectory.New(scheme, getter, etcd, limit)
}

// NewSessions builds the storage of ConnectionSessions.
func NewSessions(scheme *runtime.Scheme, getter generic.RESTOptionsGetter) (*Sessions, error) {
	return connectionsession.New(scheme, getter)
}

// NewSnapshots builds the storage of SandboxSnapshots, with at most maxCount in a namespace.
func NewSnapshots(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, clock clock.Clock,
	maxCount int) (*Snapshots, error) {
	return sandboxsnapshot.New(scheme, getter, clock, maxCount)
}

// NewVersions builds the storage of ProjectVersions.
func NewVersions(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, clock clock.Clock,
	in Surroundings) (*Versions, error) {
	return projectversion.New(scheme, getter, clock, in)
}
