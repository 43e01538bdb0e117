package records

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/pkg/etcd"
	"github.com/altairalabs/omnia-sandboxes/pkg/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/waittest"
	"github.com/altairalabs/omnia-sandboxes/registry/registrytest"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// patience is how long a test waits for something before it fails.
const patience = waittest.Patience

var server *etcd.Server

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

// replica has both registries on a real etcd.
type replica struct {
	t           *testing.T
	clock       *clocktesting.FakeClock
	directories *Directories
	versions    *Versions
	projects    lifecycle.Projects
}

func newReplica(t *testing.T, store *registrytest.Store) *replica {
	t.Helper()
	r := &replica{t: t, clock: clocktesting.NewFakeClock(time.Unix(1e9, 0))}
	client, err := txn.Connect(t.Context(), store.Config)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, client.Close()) })
	r.directories, err = NewDirectories(store.Scheme, store, client, 10)
	require.NoError(t, err)
	t.Cleanup(r.directories.Destroy)
	r.versions, err = NewVersions(store.Scheme, store, r.clock, Surroundings{
		Projects: func(context.Context) (lifecycle.Projects, error) { return r.projects, nil },
	})
	require.NoError(t, err)
	t.Cleanup(r.versions.Destroy)
	require.Eventually(t, func() bool { return r.directories.ReadinessCheck() == nil && r.versions.ReadinessCheck() == nil }, patience, time.Millisecond)
	return r
}

func alone(t *testing.T) *replica { return newReplica(t, registrytest.NewStore(server)) }

// admin is the context of a request by somebody who has every right, and even the server's own name.
func (r *replica) admin() context.Context {
	return request.WithUser(request.WithNamespace(r.t.Context(), "agents"), &user.DefaultInfo{Name: user.APIServerUser, Groups: []string{user.SystemPrivilegedGroup}})
}

func (r *replica) create(in *REST, obj runtime.Object) runtime.Object {
	r.t.Helper()
	created, err := in.Create(in.own(r.admin()), obj, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	require.NoError(r.t, err)
	return created
}

func change[T runtime.Object](ctx context.Context, in *REST, name string, edit func(T)) error {
	_, _, err := in.Update(ctx, name, rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next := old.DeepCopyObject().(T)
		edit(next)
		return next, nil
	}), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return err
}

func requireRefused(t *testing.T, err error, code int32, reason metav1.StatusReason, says string) {
	t.Helper()
	var status apierrors.APIStatus
	require.ErrorAs(t, err, &status)
	require.Equal(t, []any{code, reason}, []any{status.Status().Code, status.Status().Reason}, "%v", err)
	require.ErrorContains(t, err, says)
}

func TestRecords_OthersThanTheServer_WriteOnlyMetadata(t *testing.T) {
	type directory = sandbox.WorkspaceDirectory
	type version = sandbox.ProjectVersion
	r, meta := alone(t), metav1.ObjectMeta{Name: "a"}
	ctx, directories, versions := r.admin(), r.directories.REST, r.versions.REST
	for in, tt := range map[*REST]struct {
		obj  runtime.Object
		says string
	}{
		directories: {&directory{ObjectMeta: meta}, "only the server can write workspacedirectories: declare a mount through"},
		versions:    {&version{ObjectMeta: meta}, "only the server can write projectversions: promote through"},
	} {
		_, err := in.Create(ctx, tt.obj.DeepCopyObject(), rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
		requireRefused(t, err, 403, "Forbidden", tt.says)
		_, _, err = in.Update(ctx, "a", rest.DefaultUpdatedObjectInfo(tt.obj), nil, nil, true, &metav1.UpdateOptions{}) // as an apply creates
		requireRefused(t, err, 403, "Forbidden", tt.says)
		r.create(in, tt.obj)
		require.NoError(t, change(ctx, in, "a", func(obj runtime.Object) { obj.(metav1.Object).SetLabels(map[string]string{"a": "b"}) }))
	}
	for _, err := range []error{
		change(ctx, directories, "a", func(d *directory) { d.Spec.SessionPath = "projects" }),
		change(ctx, directories, "a", func(d *directory) { d.Status.Previous = &sandbox.PreviousMount{} }),
		change(ctx, versions, "a", func(v *version) { v.Spec.Directory = "sessions/another" }),
		change(ctx, versions, "a", func(v *version) { v.Status.Phase = sandbox.PromotionCompleted }),
	} {
		requireRefused(t, err, 403, "Forbidden", "only the server can write")
	}
}

// rows gives the table of what a field selector selects, without the ages.
func (r *replica) rows(in *REST, selector string) (out []string) {
	r.t.Helper()
	list, err := in.List(r.admin(), &internalversion.ListOptions{FieldSelector: fields.ParseSelectorOrDie(selector)})
	require.NoError(r.t, err)
	table, err := in.ConvertToTable(r.admin(), list, &metav1.TableOptions{})
	require.NoError(r.t, err)
	age := slices.IndexFunc(table.ColumnDefinitions, func(c metav1.TableColumnDefinition) bool { return c.Name == "Age" })
	for _, row := range table.Rows {
		require.Len(r.t, row.Cells, len(table.ColumnDefinitions))
		out = append(out, strings.Join(strings.Fields(fmt.Sprintln(slices.Delete(row.Cells, age, age+1)...)), " "))
	}
	return out
}

func TestDirectories_AreSelectedAndPrinted(t *testing.T) {
	r := alone(t)
	in := r.directories.REST
	r.create(in, &sandbox.WorkspaceDirectory{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: sandbox.WorkspaceDirectorySpec{
		AgentRuntimeRef: sandbox.AgentRuntimeReference{Name: "agent"}, SessionID: "s", Handle: "shell/default", DeclaredBy: "ann",
		Mount: sandbox.SandboxMount{Role: "project", ID: "x", Path: "projects/x"},
	}})
	r.create(in, &sandbox.WorkspaceDirectory{
		ObjectMeta: metav1.ObjectMeta{Name: "b"},
		Spec:       sandbox.WorkspaceDirectorySpec{Mount: sandbox.SandboxMount{Role: "session"}, SessionPath: "sessions/b"},
		Status:     sandbox.WorkspaceDirectoryStatus{EndedAt: &metav1.MicroTime{Time: r.clock.Now()}},
	})
	for _, selector := range []string{"spec.agentRuntimeRef.name=agent", "spec.sessionID=s"} {
		assert.Equal(t, []string{"a agent s shell/default project x Claimed projects/x ann"}, r.rows(in, selector), selector)
	}
	assert.Equal(t, []string{"b session Ended sessions/b"}, r.rows(in, "metadata.name=b,metadata.namespace=agents"))
}

func TestVersions_AreSelectedAndPrinted(t *testing.T) {
	r := alone(t)
	in := r.versions.REST
	r.create(in, &sandbox.ProjectVersion{
		ObjectMeta: metav1.ObjectMeta{Name: "a"},
		Spec:       sandbox.ProjectVersionSpec{Project: "projects/x", Cause: sandbox.CauseIdle, ClaimRef: &sandbox.ClaimReference{Name: "claim"}},
		Status:     sandbox.ProjectVersionStatus{Phase: "Completed", Reason: "Promoted", Message: "done", Added: 1, Changed: 2, Removed: 3, Conflicts: 4},
	})
	preview := &sandbox.ProjectVersion{ObjectMeta: metav1.ObjectMeta{Name: "b"}}
	preview.Spec.Preview, preview.Status.Phase = true, sandbox.PromotionWaiting
	r.create(in, preview)
	for _, selector := range []string{"spec.project=projects/x", "spec.claimRef.name=claim", "status.phase=Completed"} {
		assert.Equal(t, []string{"a projects/x Idle Completed Promoted 1 2 3 4 claim done"}, r.rows(in, selector), selector)
	}
	assert.Equal(t, []string{"b Preview Waiting 0 0 0 0"}, r.rows(in, "metadata.name=b"))
}
