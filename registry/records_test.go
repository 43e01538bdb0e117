package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore/recordtest"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
	"github.com/altairalabs/omnia-sandboxes/registry/projectversion"
	"github.com/altairalabs/omnia-sandboxes/registry/workspacedirectory"
)

// newRecords returns two kinds of records on a real etcd.
func newRecords(t *testing.T) (directories, versions *recordstore.REST) {
	t.Helper()
	store := registrytest.NewStore(server)
	client, err := txn.Connect(t.Context(), store.Config)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, client.Close()) })
	d, err := workspacedirectory.New(store.Scheme, store, client, 10)
	require.NoError(t, err)
	v, err := projectversion.New(store.Scheme, store, clock.RealClock{}, projectversion.Surroundings{})
	require.NoError(t, err)
	for _, kind := range []*recordstore.REST{d.REST, v.REST} {
		t.Cleanup(kind.Destroy)
		require.Eventually(t, func() bool { return kind.ReadinessCheck() == nil }, waittest.Patience, time.Millisecond)
	}
	return d.REST, v.REST
}

func TestRecords_OthersThanTheServer_WriteOnlyMetadata(t *testing.T) {
	type directory = sandbox.WorkspaceDirectory
	type version = sandbox.ProjectVersion
	ctx, meta := recordtest.Admin(t), metav1.ObjectMeta{Name: "a"}
	directories, versions := newRecords(t)
	for in, tt := range map[*recordstore.REST]struct {
		obj  runtime.Object
		says string
	}{
		directories: {&directory{ObjectMeta: meta}, "only the server can write workspacedirectories: declare a mount through"},
		versions:    {&version{ObjectMeta: meta}, "only the server can write projectversions: promote through"},
	} {
		_, err := in.Create(ctx, tt.obj.DeepCopyObject(), rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
		recordtest.RequireRefused(t, err, 403, "Forbidden", tt.says)
		_, _, err = in.Update(ctx, "a", rest.DefaultUpdatedObjectInfo(tt.obj), nil, nil, true, &metav1.UpdateOptions{}) // as an apply creates
		recordtest.RequireRefused(t, err, 403, "Forbidden", tt.says)
		recordtest.Create(t, in, tt.obj)
		require.NoError(t, recordtest.Change(ctx, in, "a", func(obj runtime.Object) { obj.(metav1.Object).SetLabels(map[string]string{"a": "b"}) }))
	}
	for _, err := range []error{
		recordtest.Change(ctx, directories, "a", func(d *directory) { d.Spec.SessionPath = "projects" }),
		recordtest.Change(ctx, directories, "a", func(d *directory) { d.Status.Previous = &sandbox.PreviousMount{} }),
		recordtest.Change(ctx, versions, "a", func(v *version) { v.Spec.Directory = "sessions/another" }),
		recordtest.Change(ctx, versions, "a", func(v *version) { v.Status.Phase = sandbox.PromotionCompleted }),
	} {
		recordtest.RequireRefused(t, err, 403, "Forbidden", "only the server can write")
	}
}

// rows gives the table of what a field selector selects, without the ages.
func rows(t *testing.T, in *recordstore.REST, selector string) (out []string) {
	t.Helper()
	list, err := in.List(recordtest.Admin(t),
		&internalversion.ListOptions{FieldSelector: fields.ParseSelectorOrDie(selector)})
	require.NoError(t, err)
	table, err := in.ConvertToTable(recordtest.Admin(t), list, &metav1.TableOptions{})
	require.NoError(t, err)
	age := slices.IndexFunc(table.ColumnDefinitions, func(c metav1.TableColumnDefinition) bool { return c.Name == "Age" })
	for _, row := range table.Rows {
		require.Len(t, row.Cells, len(table.ColumnDefinitions))
		out = append(out, strings.Join(strings.Fields(fmt.Sprintln(slices.Delete(row.Cells, age, age+1)...)), " "))
	}
	return out
}

func TestDirectories_AreSelectedAndPrinted(t *testing.T) {
	in, _ := newRecords(t)
	recordtest.Create(t, in,
		&sandbox.WorkspaceDirectory{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: sandbox.WorkspaceDirectorySpec{
			AgentRuntimeRef: sandbox.AgentRuntimeReference{Name: "agent"}, SessionID: "s", Handle: "shell/default", DeclaredBy: "ann",
			Mount: sandbox.SandboxMount{Role: "project", ID: "x", Path: "projects/x"},
		}})
	recordtest.Create(t, in, &sandbox.WorkspaceDirectory{
		ObjectMeta: metav1.ObjectMeta{Name: "b"},
		Spec:       sandbox.WorkspaceDirectorySpec{Mount: sandbox.SandboxMount{Role: "session"}, SessionPath: "sessions/b"},
		Status:     sandbox.WorkspaceDirectoryStatus{EndedAt: &metav1.MicroTime{Time: time.Unix(1e9, 0)}},
	})
	for _, selector := range []string{"spec.agentRuntimeRef.name=agent", "spec.sessionID=s"} {
		assert.Equal(t, []string{"a agent s shell/default project x Claimed projects/x ann"}, rows(t, in, selector),
			selector)
	}
	assert.Equal(t, []string{"b session Ended sessions/b"}, rows(t, in, "metadata.name=b,metadata.namespace=agents"))
}

func TestVersions_AreSelectedAndPrinted(t *testing.T) {
	_, in := newRecords(t)
	recordtest.Create(t, in, &sandbox.ProjectVersion{
		ObjectMeta: metav1.ObjectMeta{Name: "a"},
		Spec:       sandbox.ProjectVersionSpec{Project: "projects/x", Cause: sandbox.CauseIdle, ClaimRef: &sandbox.ClaimReference{Name: "claim"}},
		Status:     sandbox.ProjectVersionStatus{Phase: "Completed", Reason: "Promoted", Message: "done", Added: 1, Changed: 2, Removed: 3, Conflicts: 4},
	})
	preview := &sandbox.ProjectVersion{ObjectMeta: metav1.ObjectMeta{Name: "b"}}
	preview.Spec.Preview, preview.Status.Phase = true, sandbox.PromotionWaiting
	recordtest.Create(t, in, preview)
	for _, selector := range []string{"spec.project=projects/x", "spec.claimRef.name=claim", "status.phase=Completed"} {
		assert.Equal(t, []string{"a projects/x Idle Completed Promoted 1 2 3 4 claim done"}, rows(t, in, selector),
			selector)
	}
	assert.Equal(t, []string{"b Preview Waiting 0 0 0 0"}, rows(t, in, "metadata.name=b"))
}
