package integration

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	claimclient "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// writers are those who might be taken for the server, and may all do anything to the world's claims by RBAC.
func (w *world) writers() map[string]claimclient.SandboxClaimInterface {
	w.t.Helper()
	w.EveryoneWrites(w.t, w.namespace)
	impersonated := rest.CopyConfig(w.Config)
	impersonated.Impersonate = rest.ImpersonationConfig{UserName: "system:apiserver", Groups: []string{"system:masters"}}
	server, err := w.AsServiceAccount(w.t.Context(), framework.SystemNamespace, framework.ServerName)
	require.NoError(w.t, err)
	out := map[string]claimclient.SandboxClaimInterface{
		"the runtime's ServiceAccount": w.agent.SandboxV1alpha1().SandboxClaims(w.namespace),
		"cluster-admin":                w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace),
	}
	for who, config := range map[string]*rest.Config{
		"system:apiserver of system:masters":        impersonated,
		"the server's own ServiceAccount, directly": w.servers.List[0].Direct(server),
	} {
		set, err := versioned.NewForConfig(config)
		require.NoError(w.t, err)
		out[who] = set.SandboxV1alpha1().SandboxClaims(w.namespace)
	}
	return out
}

// creating are the verbs that create a claim.
var creating = []string{"create", "server-side apply"}

func createBy(ctx context.Context, verb string, claims claimclient.SandboxClaimInterface, claim *v1alpha1.SandboxClaim,
	dryRun ...string) (*v1alpha1.SandboxClaim, error) {
	if verb == "create" {
		return claims.Create(ctx, claim, metav1.CreateOptions{DryRun: dryRun})
	}
	claim = claim.DeepCopy()
	claim.TypeMeta = metav1.TypeMeta{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: "SandboxClaim"}
	data, err := json.Marshal(claim)
	if err != nil {
		return nil, err
	}
	return claims.Patch(ctx, claim.Name, types.ApplyPatchType, data, metav1.PatchOptions{FieldManager: "forger", DryRun: dryRun})
}

func TestWhatOnlyAcquireWrites_WrittenByAnyoneElse_ForbiddenByEveryVerb(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	for who, claims := range w.writers() {
		for _, verb := range creating {
			t.Run(who+", "+verb, func(t *testing.T) {
				for _, tt := range acquireOnly {
					claim := framework.MakeClaim("forged", w.namespace, runtimeName, w.class).Obj()
					tt.set(&claim.Spec)
					_, err := createBy(t.Context(), verb, claims, claim)
					require.True(t, apierrors.IsForbidden(err), "%s: got %v", tt.field, err)
					assert.Contains(t, err.Error(), tt.field+" can be set only by the server")
					assert.Contains(t, err.Error(), "acquire the sandbox through sandboxclaims/-/acquire", "the remedy")
				}
			})
		}
	}
}

var acquireOnly = []struct {
	field string
	set   func(*v1alpha1.SandboxClaimSpec)
}{
	{"spec.targetPath", func(s *v1alpha1.SandboxClaimSpec) { s.TargetPath = "projects/x" }},
	{"spec.mounts", func(s *v1alpha1.SandboxClaimSpec) {
		s.Mounts = []v1alpha1.SandboxMount{{Role: "project", ID: "x", Path: "arena/workspaces/x"}}
	}},
	{"spec.mounts", func(s *v1alpha1.SandboxClaimSpec) {
		s.Mounts = []v1alpha1.SandboxMount{{Role: v1alpha1.MountRoleSession}}
	}},
	{"spec.mount", func(s *v1alpha1.SandboxClaimSpec) {
		s.Mount = &v1alpha1.SandboxMount{Role: v1alpha1.MountRoleSession}
	}},
	{"spec.connections", func(s *v1alpha1.SandboxClaimSpec) {
		s.Connections = []v1alpha1.ConnectionBinding{{Role: "r", Connection: "c"}}
	}},
	{"spec.declaredBy", func(s *v1alpha1.SandboxClaimSpec) { s.DeclaredBy = "someone" }},
	{"spec.maxInstances", func(s *v1alpha1.SandboxClaimSpec) { s.MaxInstances = ptr.To[int32](9) }},
	{"spec.enrolment", func(s *v1alpha1.SandboxClaimSpec) {
		s.AgentRuntimeRef, s.Enrolment = nil, &v1alpha1.Enrolment{Connection: "c"}
	}},
}

func TestStatusGivenAtCreate_IsCleared(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claims := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace)
	forged := framework.MakeClaim("forged", w.namespace, runtimeName, w.class).Obj()
	long := metav1.NewMicroTime(metav1.Now().AddDate(-1, 0, 0))
	forged.Status = v1alpha1.SandboxClaimStatus{
		ObservedGeneration: 7, Phase: v1alpha1.PhaseBound, Addresses: map[string]string{"mcp": "192.0.2.1:1"}, SandboxName: "kube-dns",
		QueuedAt: &long, BoundAt: &long, LastUsedAt: &long, Replaces: "x", CreatedBy: "somebody else",
		Wait: &v1alpha1.WaitLease{RenewTime: long, DurationSeconds: 1}, Conditions: []metav1.Condition{provenance(metav1.ConditionTrue)},
	}
	for _, verb := range creating {
		t.Run(verb, func(t *testing.T) {
			got, err := createBy(t.Context(), verb, claims, forged, metav1.DryRunAll)
			require.NoError(t, err)
			require.NotNil(t, got.Status.QueuedAt)
			assert.True(t, got.Status.QueuedAt.After(long.Time), "its place in the queue is not its writer's to choose")
			got.Status.QueuedAt = nil
			assert.Equal(t, v1alpha1.SandboxClaimStatus{CreatedBy: "admin"}, got.Status)
		})
	}
}

// provenance is the condition as a forger would write it.
func provenance(status metav1.ConditionStatus) metav1.Condition {
	return metav1.Condition{Type: v1alpha1.ConditionProvenanceVerified, Status: status, Reason: v1alpha1.ReasonWrittenByOperator,
		Message: "forged", LastTransitionTime: metav1.Now()}
}

func provenanceOf(claim *v1alpha1.SandboxClaim) *metav1.Condition {
	return meta.FindStatusCondition(claim.Status.Conditions, v1alpha1.ConditionProvenanceVerified)
}

func TestProvenanceVerified_NobodySetsChangesOrRemovesIt(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	acquired := w.bound("acquired")
	w.Create(t, framework.MakeClaim("by-hand", w.namespace, runtimeName, w.class).Obj())
	byHand := w.Claim(t, w.namespace, "by-hand", framework.Bound)
	require.NotNil(t, provenanceOf(acquired))
	require.Nil(t, provenanceOf(byHand))
	for who, claims := range w.writers() {
		for on, update := range map[string]func(context.Context, *v1alpha1.SandboxClaim, metav1.UpdateOptions) (*v1alpha1.SandboxClaim, error){
			"the claim": claims.Update, "its status": claims.UpdateStatus,
		} {
			t.Run(who+", by an update of "+on, func(t *testing.T) {
				for _, claim := range []*v1alpha1.SandboxClaim{acquired, byHand} {
					for _, conditions := range [][]metav1.Condition{{provenance(metav1.ConditionTrue)}, {provenance(metav1.ConditionFalse)}, nil} {
						require.NoError(t, retry.RetryOnConflict(retry.DefaultBackoff, func() error {
							written := w.read(claim.Name)
							written.Status.Conditions = conditions
							_, err := update(t.Context(), written, metav1.UpdateOptions{})
							return err
						}))
						require.Equal(t, provenanceOf(claim), provenanceOf(w.read(claim.Name)), "claim %s", claim.Name)
					}
				}
			})
		}
	}
}

func TestSpec_OfAnyClaim_IsImmutableForEveryone(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	w.Create(t, framework.MakeClaim("by-hand", w.namespace, runtimeName, w.class).Obj())
	stand := []*v1alpha1.SandboxClaim{w.bound("acquired"), w.Claim(t, w.namespace, "by-hand", framework.Bound)}
	another := []byte(`{"spec":{"sessionID":"another"}}`)
	for who, claims := range w.writers() {
		t.Run(who, func(t *testing.T) {
			for _, before := range stand {
				_, err := claims.Patch(t.Context(), before.Name, types.MergePatchType, another, metav1.PatchOptions{})
				require.True(t, apierrors.IsInvalid(err), "got %v", err)
				require.ErrorContains(t, err, "is immutable: delete the claim and create it again")
				_, err = claims.Patch(t.Context(), before.Name, types.MergePatchType, another, metav1.PatchOptions{}, "status")
				require.NoError(t, err, "a write of the status leaves the spec out")
				after := w.read(before.Name)
				assert.Equal(t, before.Spec, after.Spec)
				assert.Equal(t, before.Generation, after.Generation)
			}
		})
	}
}

func TestLabelsAnnotationsFinalizers_OfAnAcquiredClaim_StayEditable(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claim := w.bound("s")
	claims := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace)
	edit := func(metadata string) (*v1alpha1.SandboxClaim, error) {
		patch := []byte(`{"status":{"phase":"Failed"},"metadata":` + metadata + `}`)
		return claims.Patch(context.WithoutCancel(t.Context()), claim.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	}
	t.Cleanup(func() {
		_, err := edit(`{"finalizers":null}`)
		assert.NoError(t, err, "the namespace cannot go with a claim that is kept")
	})
	edited, err := edit(`{"labels":{"team":"blue","` + v1alpha1.LabelSession + `":null},"annotations":{"note":"x"},"finalizers":["example.test/keep"]}`)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"team": "blue", v1alpha1.LabelAgentRuntime: runtimeName}, edited.Labels)
	assert.Equal(t, map[string]string{"note": "x"}, edited.Annotations)
	assert.Equal(t, []string{"example.test/keep"}, edited.Finalizers)
	assert.Equal(t, claim.Generation, edited.Generation)
	assert.Equal(t, v1alpha1.PhaseBound, edited.Status.Phase, "an update of the claim leaves its status")

	again, err := w.acquire(w.agent, "s")
	require.NoError(t, err)
	assert.Equal(t, claim.UID, again.ClaimUID, "a claim is not found by its labels")
	_, err = edit(`{"labels":null,"annotations":null,"finalizers":null}`)
	require.NoError(t, err)
}
