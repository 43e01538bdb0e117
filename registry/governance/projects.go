package governance

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// maxProjects is how many SandboxProjects a namespace may have. Each promotion reads all of them.
const maxProjects = 200

var projects = kind[*sandbox.SandboxProject]{
	Kind: restutil.Kind{
		Plural: "sandboxprojects", Singular: "sandboxproject",
		Empty: &sandbox.SandboxProject{}, EmptyList: &sandbox.SandboxProjectList{},
	},
	namespaced: true,
	spec:       func(p *sandbox.SandboxProject) any { return &p.Spec }, validate: validateProject,
	columns: []metav1.TableColumnDefinition{
		{Name: "Path", Type: "string", Description: "The project's directory."},
		{Name: "Approval", Type: "boolean", Description: "Whether changes require approval."},
		{Name: "Gitignore", Type: "boolean", Description: "Whether its .gitignore files apply."},
		{Name: "Merge", Type: "boolean", Description: "Whether text files are merged."},
	},
	cells: func(p *sandbox.SandboxProject) []any {
		return []any{p.Spec.Path, p.Spec.RequireApproval, p.Spec.Gitignore, p.Spec.Merge}
	},
}

func validateProject(project *sandbox.SandboxProject) field.ErrorList {
	if errs := validation.ValidateSandboxProject(project); len(errs) > 0 {
		return errs
	}
	if err := mounts.CheckPath(project.Spec.Path); err != nil {
		return field.ErrorList{field.Forbidden(field.NewPath("spec", "path"),
			fmt.Sprintf("%v: choose another, such as projects/%s", err, project.Name))}
	}
	return nil
}

// Projects serves SandboxProjects.
type Projects struct{ *genericregistry.Store }

// NewProjects builds the storage.
func NewProjects(scheme *runtime.Scheme, getter generic.RESTOptionsGetter) (*Projects, error) {
	store, err := projects.newStore(scheme, getter)
	if err != nil {
		return nil, err
	}
	p := &Projects{store}
	store.BeginCreate = p.beginCreate
	return p, nil
}

func (p *Projects) beginCreate(ctx context.Context, obj runtime.Object,
	_ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	others, err := p.All(ctx)
	if len(others) >= maxProjects {
		err = tooMany(p.Store, obj, maxProjects, "SandboxProjects")
	}
	return func(context.Context, bool) {}, err
}

// All returns the projects of the namespace of ctx, including any that were stored just before the call.
func (p *Projects) All(ctx context.Context) (workspacerules.Projects, error) {
	list, err := p.List(access.ForResource(ctx, p.DefaultQualifiedResource), &internalversion.ListOptions{})
	if err != nil {
		return nil, err
	}
	var out v1alpha1.SandboxProjectList
	err = v1alpha1.Convert_sandbox_SandboxProjectList_To_v1alpha1_SandboxProjectList(list.(*sandbox.SandboxProjectList),
		&out, nil)
	return out.Items, err
}
