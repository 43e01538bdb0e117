// Package records gives the server access to the registries of the kinds that only it writes. Each kind has its code
// in a package below registry/internal.
package records

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/registry/internal/builds"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/connectionsessions"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/directories"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/projectversions"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/snapshots"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// The storage of each kind.
type (
	REST        = recordstore.REST
	Builds      = builds.Builds
	Directories = directories.Directories
	Sessions    = connectionsessions.Sessions
	Snapshots   = snapshots.Snapshots
	Versions    = projectversions.Versions
)

// The subresources of ProjectVersions, and what they need.
type (
	DiffREST     = projectversions.DiffREST
	OutcomeREST  = projectversions.OutcomeREST
	PromoteREST  = projectversions.PromoteREST
	TransferREST = projectversions.TransferREST
	Source       = projectversions.Source
	SourceFinder = projectversions.SourceFinder
	Surroundings = projectversions.Surroundings
)

// NewBuilds builds the storage of SandboxBuilds, with at most maxCount in a namespace.
func NewBuilds(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, maxCount int) (*Builds, error) {
	return builds.New(scheme, getter, maxCount)
}

// NewDirectories builds the storage of WorkspaceDirectories, with at most limit in a namespace.
func NewDirectories(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, etcd *txn.Client,
	limit int) (*Directories, error) {
	return directories.New(scheme, getter, etcd, limit)
}

// NewSessions builds the storage of ConnectionSessions.
func NewSessions(scheme *runtime.Scheme, getter generic.RESTOptionsGetter) (*Sessions, error) {
	return connectionsessions.New(scheme, getter)
}

// NewSnapshots builds the storage of SandboxSnapshots, with at most maxCount in a namespace.
func NewSnapshots(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, clock clock.Clock,
	maxCount int) (*Snapshots, error) {
	return snapshots.New(scheme, getter, clock, maxCount)
}

// NewVersions builds the storage of ProjectVersions.
func NewVersions(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, clock clock.Clock,
	in Surroundings) (*Versions, error) {
	return projectversions.New(scheme, getter, clock, in)
}
