package formats

import (
	"slices"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// guardedProject requires approval. From format 4 on, it has a pending proposal of a claim that has ended.
const guardedProject = "projects/guarded"

func (w *world) createProposal() {
	t, ctx := w.t, w.t.Context()
	files := map[string]string{".gitignore": "*.log\n", "index": "original", "gone": "removed by the proposal"}
	require.NoError(t, w.volume().Write(guardedProject, files))
	w.Create(t, &v1alpha1.SandboxProject{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "guarded"},
		Spec:       v1alpha1.SandboxProjectSpec{Path: guardedProject, RequireApproval: true, Gitignore: true, Merge: true},
	})
	sandbox, err := w.caller().Acquire(ctx, acquireSpec("proposing", "guarded/default"))
	require.NoError(t, err)
	w.run(w.claim(sandbox.Name, framework.Bound), "printf proposed >index; rm gone; printf added >new; echo >test.log")
	require.NoError(t, sandbox.ReleaseNow(ctx))
	w.awaitSandbox(sandbox.UID, "is gone", func(s *v1alpha1.Sandbox) bool { return s == nil })
}

func (r restored) approvesProposal() {
	t := r.t
	versions := stored[v1alpha1.ProjectVersion](t, r.fixture, "projectversions")
	pending := versions[slices.IndexFunc(versions, func(v v1alpha1.ProjectVersion) bool {
		return v.Status.Proposal != nil && v.Status.Proposal.State == v1alpha1.ProposalPending
	})]

	_, err := r.caller().Approve(t.Context(), pending.Name, v1alpha1.PromotionOptions{Expect: pending.Status.Digest})

	require.NoError(t, err)
	files, err := r.volume().Read(guardedProject)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{".gitignore": "*.log\n", "index": "proposed", "new": "added"}, files)
}
