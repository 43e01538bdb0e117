package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var now = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// claim was created by acquire, and last used, this many minutes ago.
func claim(phase v1alpha1.Phase, reason string, minutes time.Duration) *v1alpha1.SandboxClaim {
	at := &metav1.MicroTime{Time: now.Add(-minutes * time.Minute)}
	return &v1alpha1.SandboxClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: "a"},
		Spec: v1alpha1.SandboxClaimSpec{AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: "my-agent"}, SessionID: "s", Handle: "shell/default",
			ClassRef: v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: "python"}},
		Status: v1alpha1.SandboxClaimStatus{Phase: phase, SandboxName: "box", QueuedAt: at, LastUsedAt: at, Conditions: []metav1.Condition{
			{Type: v1alpha1.ConditionReady, Reason: reason, Message: "its own words"},
			{Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator},
		}},
	}
}

func facts(phase v1alpha1.Phase, reason string) Facts {
	return Facts{Claim: claim(phase, reason, 2), Runtime: &omniav1alpha1.AgentRuntime{ObjectMeta: metav1.ObjectMeta{Name: "my-agent"}}, Now: now}
}

func event(kind, message string, seconds time.Duration) corev1.Event {
	return corev1.Event{Type: kind, Reason: "Why", Message: message, LastTimestamp: metav1.Time{Time: now.Add(-seconds * time.Second)}}
}

func inGroup(c *v1alpha1.SandboxClaim) *v1alpha1.SandboxClaim {
	c.Spec.Settings = &v1alpha1.SandboxSettings{Group: &v1alpha1.SandboxGroup{}}
	return c
}

func TestClaim_NamesTheCause_AndWhatToDo(t *testing.T) {
	const queued, pending, failed, bound = v1alpha1.PhaseQueued, v1alpha1.PhasePending, v1alpha1.PhaseFailed, v1alpha1.PhaseBound
	const ceiling, noClass = v1alpha1.ReasonCeilingReached, v1alpha1.ReasonClassNotFound
	asIs := func(*Facts) {}
	for name, tt := range map[string]struct {
		facts           Facts
		change          func(*Facts)
		summary, advice string
	}{
		"queued": {facts(queued, ceiling), func(f *Facts) {
			f.Siblings = []v1alpha1.SandboxClaim{*f.Claim, *claim(queued, ceiling, 29), *claim(queued, ceiling, 1),
				*claim(queued, v1alpha1.ReasonSessionLimit, 9), *claim(bound, "", 26), *claim(bound, "", 1)}
		}, "number 2 in line: .* maxConcurrent of 10 allows. The next one ends in 4m,", "maxConcurrent of AgentRuntime my-agent"},
		"queued behind a group": {facts(queued, ceiling), func(f *Facts) {
			f.Siblings = []v1alpha1.SandboxClaim{*f.Claim, *inGroup(claim(queued, ceiling, 29))}
		}, `^Queued, number 2 in line: its own words\.$`, "maxConcurrent"},
		"queued before a group": {facts(queued, ceiling), func(f *Facts) {
			f.Siblings = []v1alpha1.SandboxClaim{*f.Claim, *inGroup(claim(queued, ceiling, 1))}
		}, "number 1 in line: .* has as many sandboxes", "maxConcurrent"},
		"queued in a group": {facts(queued, ceiling), func(f *Facts) {
			inGroup(f.Claim)
		}, `^Queued, number 1 in line: its own words\.$`, "maxConcurrent"},
		"queued, the runtime cannot be read": {facts(queued, ceiling), func(f *Facts) { f.Runtime = nil }, `^Queued \(CeilingReached\): its own words$`, "maxConcurrent"},
		"unschedulable":                      {facts(pending, v1alpha1.ReasonUnschedulable), asIs, "its own words", `SandboxClass python.\n.*kubectl delete sbx box -n agents$`},
		"crashing":                           {facts(pending, v1alpha1.ReasonCrashLoopBackOff), asIs, "CrashLoopBackOff", "kubectl sandbox logs a -n agents"},
		"no class":                           {facts(failed, noClass), asIs, "^Failed", `^Create SandboxClass python.*\n.*kubectl sandbox retry a -n agents$`},
		"the class came later":               {facts(failed, noClass), func(f *Facts) { f.Class = &v1alpha1.SandboxClassSpec{} }, "^Failed", "now exists"},
		"failed, written by hand": {facts(failed, "Other"), func(f *Facts) { f.Claim.Status.Conditions = f.Claim.Status.Conditions[:1] },
			"^Failed", `^Fix the cause.*\n.*delete the claim and create it again`},
		"no tools image": {facts(pending, v1alpha1.ReasonImagePullBackOff), func(f *Facts) {
			f.Sandbox, f.Claim.Status.Conditions[0].Message = &v1alpha1.Sandbox{Spec: v1alpha1.SandboxSpec{ToolsImage: "tools:1"}}, "pulling tools:1"
		}, "ImagePullBackOff", "^The nodes lack the server's own image tools:1"},
		"no phase": {facts("", ""), asIs, "^New", "kubectl get lease"},
		"bound":    {facts(bound, v1alpha1.ReasonSandboxReady), asIs, "^Bound", "^$"},
		"being deleted": {facts(failed, noClass), func(f *Facts) { f.Claim.DeletionTimestamp, f.Claim.Finalizers = &metav1.Time{}, []string{"a/b"} },
			"^Terminating.*a/b", "^$"},
	} {
		t.Run(name, func(t *testing.T) {
			tt.change(&tt.facts)
			got := Claim(tt.facts)
			assert.Regexp(t, tt.summary, got.Summary)
			assert.Regexp(t, tt.advice, got.Advice)
		})
	}
}

func TestClaim_Details(t *testing.T) {
	f := facts(v1alpha1.PhaseBound, v1alpha1.ReasonSandboxReady)
	f.Claim.Status.Conditions = append(f.Claim.Status.Conditions,
		metav1.Condition{Type: v1alpha1.ConditionEgressResolved, Status: metav1.ConditionFalse, Message: "no mirror"},
		metav1.Condition{Type: v1alpha1.ConditionIsolationWeakened, Status: metav1.ConditionTrue, Message: "by open"})
	f.Sandbox = &v1alpha1.Sandbox{Status: v1alpha1.SandboxStatus{PodName: "box-0", NodeName: "n"}}
	f.Claim.Spec.Connections = []v1alpha1.ConnectionBinding{{Connection: "tracker"}}
	f.Class = &v1alpha1.SandboxClassSpec{Image: "python", Egress: &v1alpha1.Egress{DNS: true, AllowedServices: []v1alpha1.AllowedService{{Name: "mirror", Ports: []int32{443}}}}}
	f.Events = []corev1.Event{event("Warning", "d", 9), event("Warning", "a", 2), event("Normal", "fine", 1), event("Warning", "c", 4), event("Warning", "b", 4)}
	assert.Equal(t, []Detail{
		{"For", "AgentRuntime my-agent, session s, handle shell/default"}, {"Class", "SandboxClass python"}, {"Image", "python"},
		{"May reach", "Service agents/mirror on ports [443], the cluster's DNS, the hosts of Connection tracker"}, {"Pod", "box-0, on node n"}, {"Expires", "in 28m"},
		{"Warning", "EgressUnresolved: no mirror"}, {"Warning", "IsolationWeakened: by open"},
		{"Warning", "2s ago, Why: a"}, {"Warning", "4s ago, Why: b"}, {"Warning", "4s ago, Why: c"},
	}, Claim(f).Details)
}

func TestProgress_QuotesTheKubelet_UnlessTheClaimKnowsMore(t *testing.T) {
	for reason, want := range map[string]string{
		v1alpha1.ReasonPodNotReady: "Pending: Pulling image", v1alpha1.ReasonCrashLoopBackOff: "Pending (CrashLoopBackOff): its own words",
	} {
		f := facts(v1alpha1.PhasePending, reason)
		f.Events = []corev1.Event{event("Normal", "Pulling image", 1), event("Normal", "Scheduled", 2), event("Warning", "Error: ErrImagePull", 0),
			{Reason: "MissingClusterDNS", LastTimestamp: metav1.Time{Time: now}}}
		assert.Equal(t, want, Progress(f))
	}
}

func TestClaim_FailsForItsWorkspace_SaysWhatToDo(t *testing.T) {
	for reason, advice := range map[string]string{
		v1alpha1.ReasonWaitingForStorage:     "kubectl describe pvc workspace-agents-content -n agents",
		v1alpha1.ReasonNoWorkspaceStorage:    "Give the namespace a workspace volume",
		v1alpha1.ReasonWorkspaceNotSupported: "a class that has filesystem.workspace",
		v1alpha1.ReasonMountNotGranted:       "run --mount",
		v1alpha1.ReasonMountNotPermitted:     "role project to spec.mounts of SandboxClass python",
		v1alpha1.ReasonMountNotFound:         "mustExist of the role project",
		v1alpha1.ReasonInvalidMount:          "replace it with a directory",
		v1alpha1.ReasonVolumeNotWritable:     "writable by user 65532",
		v1alpha1.ReasonVolumeFull:            "kubectl edit pvc workspace-agents-content -n agents",
		v1alpha1.ReasonTooLarge:              "--project-max-files",
	} {
		f := facts(v1alpha1.PhaseFailed, reason)
		f.Claim.Spec.Mounts = []v1alpha1.SandboxMount{{Role: "project", ID: "shop"}}
		assert.Contains(t, Claim(f).Advice, advice)
	}
	f := facts(v1alpha1.PhaseFailed, v1alpha1.ReasonMountNotPermitted)
	f.Claim.Spec.Mounts = []v1alpha1.SandboxMount{{Role: "session"}}
	assert.Contains(t, Claim(f).Advice, "Add the role scratch", "a class cannot list the role session")
}

func TestClaim_PromotionFailed_ShowsWhy(t *testing.T) {
	f := facts(v1alpha1.PhaseBound, v1alpha1.ReasonSandboxReady)
	f.Claim.Spec.Mounts, f.Claim.Spec.TargetPath = []v1alpha1.SandboxMount{{Role: "session"}}, "projects/shop"
	f.Claim.Status.VolumeSubPath, f.Claim.Status.LastSyncedVersion, f.Claim.Status.SyncError = "sessions/a", "shop-1", "no space left"
	assert.Subset(t, Claim(f).Details, []Detail{{"Mount", "session"}, {"Files", "sessions/a, on the workspace volume"},
		{"Project", "projects/shop, last promoted as shop-1"}, {"Warning", "the last promotion failed: no space left"}})
	assert.Contains(t, Claim(f).Advice, "kubectl sandbox sync --preview a -n agents")
}

func TestClaim_WithSuspendIdle_SaysWhenItSleeps_AndHowToWakeIt(t *testing.T) {
	f := facts(v1alpha1.PhaseBound, v1alpha1.ReasonSandboxReady)
	f.Class, f.Claim.Status.BoundAt = &v1alpha1.SandboxClassSpec{SuspendIdle: true}, f.Claim.Status.QueuedAt
	assert.Contains(t, Claim(f).Details, Detail{"Suspends", "in 28m"})

	f.Claim, f.Sandbox = claim(v1alpha1.PhasePending, v1alpha1.ReasonSuspended, 2), &v1alpha1.Sandbox{}
	f.Sandbox.Spec.OperatingMode, f.Sandbox.Status.Phase = v1alpha1.OperatingSuspended, v1alpha1.SandboxSuspended
	got := Claim(f)
	assert.Equal(t, Detail{"Pod", "none, while it is suspended"}, got.Details[len(got.Details)-1])
	assert.Contains(t, got.Advice, "To resume it, acquire it")
}

func TestClaim_Unschedulable_NamesTheRequests_AndQuotesTheSchedulerOnce(t *testing.T) {
	f := facts(v1alpha1.PhasePending, v1alpha1.ReasonUnschedulable)
	f.Class = &v1alpha1.SandboxClassSpec{Resources: corev1.ResourceRequirements{
		Requests: corev1.ResourceList{"cpu": resource.MustParse("500")},
		Limits:   corev1.ResourceList{"cpu": resource.MustParse("600"), "memory": resource.MustParse("1Gi")},
	}}
	f.Events = []corev1.Event{{Type: corev1.EventTypeWarning, Message: "its own words"}}
	details := Claim(f).Details
	assert.Contains(t, details, Detail{"Requests", "cpu 500, memory 1Gi"})
	for _, detail := range details {
		assert.NotContains(t, detail.Text, "its own words")
	}
}
