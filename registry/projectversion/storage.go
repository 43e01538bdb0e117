// Package projectversion is the registry of ProjectVersions, with the subresources that start a promotion and relay
// its diff or files. It never opens a file: the pods of pkg/controller/internal/workspace do that.
package projectversion

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var kind = recordstore.Kind[*sandbox.ProjectVersion]{
	Kind: restutil.Kind{
		Plural: "projectversions", Singular: "projectversion",
		Empty: &sandbox.ProjectVersion{}, EmptyList: &sandbox.ProjectVersionList{},
	},
	ShortName: "pver",
	Parts: func(v *sandbox.ProjectVersion) (*metav1.ObjectMeta, any, any) {
		return &v.ObjectMeta, &v.Spec, &v.Status
	},
	ValidateUpdate: validation.ValidateProjectVersionUpdate,
	Instead:        "promote through sandboxclaims/{name}/sync, or undo or retry a version",
	Selectable: func(v *sandbox.ProjectVersion) fields.Set {
		return fields.Set{
			"spec.project": v.Spec.Project, "spec.claimRef.name": claimOf(v).Name,
			"status.phase":          string(v.Status.Phase),
			"status.proposal.state": string(ptr.Deref(v.Status.Proposal, sandbox.ProposalStatus{}).State),
		}
	},
	Columns: []metav1.TableColumnDefinition{
		restutil.NameColumn,
		{Name: "Project", Type: "string", Description: "The project's directory."},
		{Name: "Cause", Type: "string",
			Description: "What triggered it; Preview if it only reports what would change."},
		{Name: "Phase", Type: "string", Description: "Waiting, Running, Completed, Refused or Failed."},
		{Name: "Reason", Type: "string", Description: "What it waits for, or how it ended; for a proposal, its state."},
		{Name: "Added", Type: "integer", Description: "How many files are new."},
		{Name: "Changed", Type: "integer", Description: "How many files are replaced."},
		{Name: "Removed", Type: "integer", Description: "How many files are removed."},
		{Name: "Conflicts", Type: "integer", Description: "How many files were changed on both sides."},
		restutil.AgeColumn,
		{Name: "Claim", Type: "string", Priority: 1, Description: "The claim whose work it promotes."},
		{Name: "Message", Type: "string", Priority: 1, Description: "What happened, and what to do."},
	},
	Cells: func(v *sandbox.ProjectVersion, age string) []any {
		status, cause := &v.Status, string(v.Spec.Cause)
		if v.Spec.Preview && cause != string(v1alpha1.CausePull) {
			cause = "Preview"
		}
		reason := status.Reason
		if status.Proposal != nil && reason == v1alpha1.ReasonProposed {
			reason = "Proposal" + string(status.Proposal.State)
		}
		return []any{
			v.Name, v.Spec.Project, cause, restutil.PrintPhase(string(status.Phase), v.DeletionTimestamp), reason,
			status.Added, status.Changed, status.Removed, status.Conflicts, age, claimOf(v).Name, status.Message,
		}
	},
}

func claimOf(v *sandbox.ProjectVersion) sandbox.ClaimReference {
	return ptr.Deref(v.Spec.ClaimRef, sandbox.ClaimReference{})
}

// Versions serves ProjectVersions, and creates them for the actions.
type Versions struct {
	*recordstore.REST
	waits recordstore.Waits
	Surroundings
}

// Surroundings is what the actions on versions need to know. The functions are for the namespace of their context.
type Surroundings struct {
	Authorizer  authorizer.Authorizer
	Projects    func(context.Context) (workspacerules.Projects, error)
	VolumeFacts func(context.Context) (workspacerules.StorageFacts, error)
}

func New(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, clock clock.Clock,
	in Surroundings) (*Versions, error) {
	served, err := recordstore.NewREST(scheme, getter, kind)
	if err != nil {
		return nil, err
	}
	return &Versions{served, recordstore.NewWaits(clock), in}, nil
}

func (v *Versions) get(ctx context.Context, name string) (*sandbox.ProjectVersion, error) {
	obj, err := v.Get(recordstore.ByServer(ctx, v.REST), name, &metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return obj.(*sandbox.ProjectVersion), nil
}

// Close ends every wait, so that its caller asks another replica. It is called once.
func (v Versions) Close() { v.waits.Close() }
