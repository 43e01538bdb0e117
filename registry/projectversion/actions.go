package projectversion

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// Undo gives projectversions/{name}/undo: a promotion whose changes are those of the version, backwards.
func (v *Versions) Undo() *PromoteREST {
	return v.actionOn("undo", func(version *v1alpha1.ProjectVersion) (v1alpha1.ProjectVersionSpec, error) {
		if !workspacerules.Undoable(version) || version.DeletionTimestamp != nil {
			return v1alpha1.ProjectVersionSpec{}, refuse(v1alpha1.StatusReasonNotUndoable, version.Name,
				"%s: name a Completed version that has changed files", standing(version))
		}
		return following(version, v1alpha1.CauseUndo), nil
	})
}

// Retry gives projectversions/{name}/retry: another promotion of the same directory, whose claim may have ended.
func (v *Versions) Retry() *PromoteREST {
	return v.actionOn("retry", func(version *v1alpha1.ProjectVersion) (v1alpha1.ProjectVersionSpec, error) {
		if !workspacerules.Retriable(version) || version.DeletionTimestamp != nil {
			return v1alpha1.ProjectVersionSpec{}, refuse(v1alpha1.StatusReasonNotRetriable, version.Name,
				"%s: name a promotion of a sandbox's work that Failed, "+
					"was Refused or is PartlyPromoted; to repeat a preview or an undo, request it again", standing(version))
		}
		spec := following(version, v1alpha1.CauseRetry)
		spec.Directory, spec.ClaimRef, spec.RequestedBy = version.Spec.Directory, version.Spec.ClaimRef, version.Spec.RequestedBy
		spec.AgentRuntime = version.Spec.AgentRuntime
		spec.Exclude = version.Spec.Exclude // what was meant to stay out does, unless the retry says something else
		return spec, nil
	})
}

func following(version *v1alpha1.ProjectVersion, cause v1alpha1.PromotionCause) v1alpha1.ProjectVersionSpec {
	return v1alpha1.ProjectVersionSpec{
		Project: version.Spec.Project, Volume: version.Spec.Volume, Cause: cause, Of: &v1alpha1.VersionReference{Name: version.Name, UID: version.UID},
	}
}

func standing(version *v1alpha1.ProjectVersion) string {
	return fmt.Sprintf("ProjectVersion %s is %s (%s)", version.Name, restutil.PrintPhase(string(version.Status.Phase), version.DeletionTimestamp), version.Status.Message)
}

func (v *Versions) actionOn(subresource string,
	describe func(*v1alpha1.ProjectVersion) (v1alpha1.ProjectVersionSpec, error)) *PromoteREST {
	return v.Action(subresource, func(ctx context.Context, name string, uid types.UID) (Source, error) {
		hub, err := v.get(ctx, name)
		if err != nil {
			return Source{}, err
		}
		if uid != "" && uid != hub.UID {
			return Source{}, apierrors.NewConflict(v.DefaultQualifiedResource, name, errors.New("its UID does not match spec.uid: read it again"))
		}
		version := restutil.Convert(hub, v1alpha1.Convert_sandbox_ProjectVersion_To_v1alpha1_ProjectVersion)
		return Source{UID: hub.UID, Describe: func() (v1alpha1.ProjectVersionSpec, error) {
			return describe(version)
		}}, nil
	})
}
