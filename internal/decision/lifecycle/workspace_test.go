package lifecycle

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// offering is a class with a workspace that offers these roles, to be read only.
func offering(roles ...string) *v1alpha1.SandboxClassSpec {
	class := admission(withWorkspace).Class
	for _, role := range roles {
		class.Mounts = append(class.Mounts, v1alpha1.ClassMount{Role: role, Access: v1alpha1.MountReadOnly})
	}
	return class
}

func targeting(claim *v1alpha1.SandboxClaim) { claim.Spec.TargetPath = "shop" }

func editing(path string) func(*v1alpha1.SandboxClaim) {
	return func(claim *v1alpha1.SandboxClaim) {
		claim.Spec.Mounts = []v1alpha1.SandboxMount{{Role: "project", Path: path, MustExist: true}}
	}
}

func TestStorageOf(t *testing.T) {
	const waits, never = v1alpha1.ReasonWaitingForStorage, v1alpha1.ReasonNoWorkspaceStorage
	tests := map[string]struct {
		change func(*StorageFacts)
		reason string
		says   string // or, without a reason, where the content lies
	}{
		"not bound yet: used":             {func(*StorageFacts) {}, "", "team/agents"},
		"scoped: at the root":             {func(f *StorageFacts) { f.Scoped = true }, "", ""},
		"no Workspace: at the root":       {func(f *StorageFacts) { f.Workspaces.Items = nil }, "", ""},
		"bound without a class: used":     {func(f *StorageFacts) { f.Claim.Spec.StorageClassName, f.Claim.Spec.VolumeName = nil, "a" }, "", "team/agents"},
		"no class: awaited":               {func(f *StorageFacts) { f.Claim.Spec.StorageClassName = nil }, waits, "give the cluster a default one"},
		"being deleted: awaited":          {func(f *StorageFacts) { f.Claim.DeletionTimestamp = &metav1.Time{} }, waits, "is being deleted"},
		"two Workspaces: awaited":         {func(f *StorageFacts) { f.Workspaces.Items = slices.Repeat(f.Workspaces.Items, 2) }, waits, "only one"},
		"missing: created":                {func(f *StorageFacts) { f.Claim = nil }, waits, "is being created"},
		"missing, no Workspace: never":    {func(f *StorageFacts) { f.Claim, f.Workspaces.Items = nil, nil }, never, "Create one with spec.storage"},
		"missing, no provisioning: never": {func(f *StorageFacts) { f.Claim, f.Provision = nil, false }, never, "--provision-workspace-volumes"},
		"missing, storage disabled: never": {func(f *StorageFacts) {
			f.Claim, f.Workspaces.Items[0].Spec.Storage.Enabled = nil, ptr.To(false)
		}, never, "Set its spec.storage.enabled to true, or create the PersistentVolumeClaim workspace-agents-content there"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			facts := StorageFacts{Namespace: "agents", Provision: true, Claim: &corev1.PersistentVolumeClaim{}}
			facts.Claim.Spec.StorageClassName, facts.Claim.Spec.AccessModes = ptr.To("nfs"), []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}
			facts.Workspaces.Items = []omniav1alpha1.Workspace{{ObjectMeta: metav1.ObjectMeta{Name: "team"}, Spec: omniav1alpha1.WorkspaceSpec{
				Namespace: omniav1alpha1.WorkspaceNamespace{Name: "agents"}, Storage: &omniav1alpha1.WorkspaceStorage{},
			}}}
			tt.change(&facts)
			got := StorageOf(facts)
			assert.Equal(t, tt.reason, got.Verdict.Reason)
			assert.Equal(t, tt.reason == never, Terminal(got.Verdict.Phase))
			assert.Equal(t, tt.says == "is being created", got.CreateFor != nil)
			if tt.reason == "" {
				assert.Equal(t, &v1alpha1.WorkspaceVolume{ClaimName: "workspace-agents-content", Content: tt.says, Shared: true}, got.Volume)
			} else if assert.Nil(t, got.Volume) {
				assert.Contains(t, got.Verdict.Message, tt.says)
			}
		})
	}
}

func TestPlaces_TheDirectoryOfANewSandbox(t *testing.T) {
	type workspace = v1alpha1.SandboxWorkspace
	tests := map[string]struct {
		claim *v1alpha1.SandboxClaim
		class *v1alpha1.SandboxClassSpec
		want  workspace
	}{
		"no mount: its own":    {acquired(), offering(), workspace{Role: "scratch"}},
		"a targetPath: a copy": {acquired(targeting), offering(), workspace{Role: "scratch", CopyFrom: "shop", MaxFiles: 1, MaxBytes: 2}},
		"session: with the access of scratch": {
			acquired(mounting("session")), offering("scratch"), workspace{Role: "session", Path: "sessions/a", ReadOnly: true}},
		"a project: in place, never a copy": {
			acquired(editing("p"), targeting), offering("project"), workspace{Role: "project", Path: "p", ReadOnly: true, MustExist: true}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			tt.want.ClaimName = "volume"
			created := Places{
				Runtime: unlimited(), Claims: claimList{tt.claim}, ToolsImage: "tools", Limits: task.Limits{Files: 1, Bytes: 2},
				Classes: Classes{tt.claim.Spec.ClassRef: tt.class}, Storage: Storage{Volume: &tt.want.WorkspaceVolume},
			}.Decide().Placements[0].Create
			require.NotNil(t, created)
			assert.Equal(t, &tt.want, created.Workspace)
			assert.Equal(t, "tools", created.ToolsImage)
		})
	}
}

func TestPlaces_NamesTheVolumeToCreate_OnlyIfAClaimOrPoolWaitsForIt(t *testing.T) {
	missing := AwaitedStorage("it is being created")
	missing.CreateFor = &omniav1alpha1.Workspace{}
	pool := poolOf(1)
	pool.Class = offering()
	for name, tt := range map[string]struct {
		places Places
		want   *omniav1alpha1.Workspace
	}{
		"a claim needs it":         {Places{Claims: claimList{waiter("a", 0)}, Classes: Classes{{}: offering()}}, missing.CreateFor},
		"a pool needs it":          {Places{Pools: []Pool{pool}}, missing.CreateFor},
		"a claim has no workspace": {Places{Claims: claimList{waiter("a", 0)}, Classes: anyClass}, nil},
		"a claim is refused":       {Places{Claims: claimList{waiter("a", 0, editing("p"))}, Classes: Classes{{}: offering()}}, nil},
	} {
		tt.places.Runtime, tt.places.Storage = unlimited(), missing
		assert.Equal(t, tt.want, tt.places.Decide().CreateVolume, name)
	}
}

func TestFits_WithAWorkspace(t *testing.T) {
	want := specFor(acquired(), offering())
	s := &v1alpha1.Sandbox{Spec: *want.DeepCopy()}
	s.Spec.Workspace.ClaimName = "volume"
	assert.True(t, Fits(s, want), "acquire names no volume")
	assert.False(t, Fits(s, specFor(acquired(targeting), offering())))
	assert.False(t, Fits(s, specFor(acquired(mounting("session")), offering())))
	want.Workspace.ClaimName = "volume"
	assert.True(t, Fits(s, want))
	want.Workspace.Content = "elsewhere"
	assert.False(t, Fits(s, want))
}

func TestPlaces_EndedSandboxes_HoldNoPlaceUnlessTooManyStay(t *testing.T) {
	for count, want := range map[int]string{maxUnremoved: "a: created", maxUnremoved + 1: "a: maxConcurrent"} {
		p := placesOf(ceilings(1, 1), waiter("a", 0))
		p.Sandboxes = slices.Repeat([]*v1alpha1.Sandbox{unremoved(sandboxFor("x"))}, count)
		assert.Equal(t, want, outcome(p.Decide().Placements))
	}
}

func TestNested(t *testing.T) {
	for name, tt := range map[string]struct {
		claim, other *v1alpha1.SandboxClaim
		refused      bool
	}{
		"inside: refused":                {acquired(editing("p/a")), holder("x", editing("p")), true},
		"around: refused":                {acquired(editing("p")), holder("x", editing("p/a")), true},
		"the same: admitted":             {acquired(editing("p")), holder("x", editing("p")), false},
		"beside scratch: admitted":       {acquired(editing("p")), holder("x"), false},
		"the other has failed: admitted": {acquired(editing("p/a")), holder("x", editing("p"), in(v1alpha1.PhaseFailed)), false},
		"it was there first: admitted":   {acquired(editing("p/a"), in(v1alpha1.PhaseQueued)), waiter("x", 1, editing("p")), false},
	} {
		verdict, refused := nested(tt.claim, []v1alpha1.SandboxClaim{*tt.claim, *tt.other})
		if assert.Equal(t, tt.refused, refused, name); refused {
			assert.Contains(t, verdict.Message, "claim x mounts: declare it again when that claim has ended")
		}
	}
}

func TestNextStep_Mounts(t *testing.T) {
	notFound := acquired(editing("p"), in(v1alpha1.PhaseFailed), because(v1alpha1.ReasonMountNotFound))
	notFound.Spec.DeclaredBy = "ada"
	assert.Equal(t, StepWithdrawMount, NextStep(AcquireFacts{Claim: notFound, OtherMount: true}))
	assert.Equal(t, RefuseFailed, NextStep(AcquireFacts{Claim: notFound, DryRun: true}))
	wasBound(notFound)
	assert.Equal(t, StepReplace, NextStep(AcquireFacts{Claim: notFound}))
	assert.Equal(t, RefuseOtherMount, NextStep(AcquireFacts{Claim: notFound, OtherMount: true}))
}

func TestAssess_Workspace(t *testing.T) {
	prepare := func(reason string) Observed {
		return Observed{Pod: PodObserved{PrepareReason: reason, PrepareFailure: "what to do"}}
	}
	for reason, seen := range map[string]Observed{
		v1alpha1.ReasonMountNotFound:     prepare(task.ReasonMountNotFound),
		v1alpha1.ReasonInvalidMount:      prepare(task.ReasonInvalidMount),
		v1alpha1.ReasonVolumeFull:        prepare(task.ReasonVolumeFull),
		v1alpha1.ReasonVolumeNotWritable: prepare(task.ReasonVolumeNotWritable),
		v1alpha1.ReasonTooLarge:          prepare(task.ReasonTooLarge),
		v1alpha1.ReasonPrepareFailed:     prepare(task.ReasonFileError),
		v1alpha1.ReasonSandboxRejected:   {Obstacle: Rejected("what to do")},
		v1alpha1.ReasonErrImageNeverPull: {Pod: PodObserved{WaitingReason: "ErrImageNeverPull", WaitingMessage: "what to do"}},
	} {
		for holdsWork, want := range map[bool]string{false: "Failed " + reason, true: "Pending PodNotReady"} {
			seen.HoldsWork = holdsWork
			got := Assess(seen)
			assert.Equal(t, want, string(got.Phase)+" "+got.Reason)
			assert.Contains(t, got.Message, "what to do")
		}
	}
	unbound := PodObserved{Unschedulable: "0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims."}
	assert.Equal(t, v1alpha1.ReasonWaitingForStorage, Assess(Observed{Pod: unbound}).Reason)
}

func TestSweep(t *testing.T) {
	const week = 168 * time.Hour
	type status = v1alpha1.WorkspaceDirectoryStatus
	missed := func(count int32, ago time.Duration) *v1alpha1.SessionMissing {
		return &v1alpha1.SessionMissing{Count: count, LastTime: *at(-ago)}
	}
	for name, tt := range map[string]struct {
		session SessionState
		status  status
		count   int32
		deleted bool
	}{
		"unknowable, retained: stays":    {SessionUnknowable, status{EndedAt: at(1 - week)}, 0, false},
		"unknowable for a week: goes":    {SessionUnknowable, status{EndedAt: at(-week)}, 0, true},
		"unknowable, held lately: stays": {SessionUnknowable, status{EndedAt: at(-week), HeldAt: at(1 - week)}, 0, false},
		"held: counted anew":             {SessionHeld, status{EndedAt: at(-week), Missing: missed(3, week)}, 0, false},
		"no answer: stays":               {SessionUnanswered, status{EndedAt: at(-week), Missing: missed(3, week)}, 3, false},
		"missing once: stays":            {SessionMissing, status{EndedAt: at(-week)}, 1, false},
		"missing within the hour: stays": {SessionMissing, status{EndedAt: at(-week), Missing: missed(2, time.Hour-1)}, 2, false},
		"missing three times: goes":      {SessionMissing, status{EndedAt: at(1 - week), Missing: missed(2, time.Hour)}, 3, true},
		"doubtful, retained: stays":      {SessionDoubtful, status{EndedAt: at(1 - week), Missing: missed(3, time.Hour)}, 3, false},
		"doubtful for a week: goes":      {SessionDoubtful, status{EndedAt: at(-week), Missing: missed(3, time.Hour)}, 3, true},
	} {
		assert.Equal(t, tt.deleted, Sweep{Session: tt.session, Retention: week, Now: now}.Decide(&tt.status), name)
		assert.Equal(t, tt.count, ptr.Deref(tt.status.Missing, v1alpha1.SessionMissing{}).Count, name)
	}
}

func TestSweep_AWeekWithoutAnswers_UsesUpNoRetention(t *testing.T) {
	const week = 168 * time.Hour
	status := v1alpha1.WorkspaceDirectoryStatus{EndedAt: at(-week)}
	assert.False(t, Sweep{Session: SessionUnanswered, Retention: week, Now: now}.Decide(&status))
	assert.False(t, Sweep{Session: SessionUnknowable, Retention: week, Now: now.Add(time.Hour)}.Decide(&status))
}

func TestPermits_AClassWithoutMounts_OffersScratchAndSession(t *testing.T) {
	for role, want := range map[string]bool{v1alpha1.MountRoleScratch: true, v1alpha1.MountRoleSession: true, "project": false} {
		assert.Equal(t, want, permits(&v1alpha1.SandboxClassSpec{}, role), role)
	}
}
