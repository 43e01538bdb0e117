package reuse

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
)

const request = 64 << 20

type change = func(*Facts)

func memory(bytes int64) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceMemory: *resource.NewQuantity(bytes, resource.BinarySI)}
}

// inUse returns the facts about a pod that serves its first claim, unless that is changed.
func inUse(changes ...change) Facts {
	f := Facts{Sandbox: &v1alpha1.Sandbox{}, Pod: &corev1.Pod{}, Keys: keys.Ring{{1}}, Now: time.Unix(1e9, 0)}
	f.Sandbox.Spec.Class.Reuse = true
	f.Sandbox.Spec.ClaimRef = &v1alpha1.ClaimReference{}
	f.Sandbox.Status.Phase = v1alpha1.SandboxReady
	f.Pod.ObjectMeta = metav1.ObjectMeta{Annotations: map[string]string{}, CreationTimestamp: metav1.NewTime(f.Now)}
	f.Pod.Spec.Containers = []corev1.Container{{
		Name: v1alpha1.SandboxContainer, Resources: corev1.ResourceRequirements{Limits: memory(request + 1)},
		VolumeMounts: []corev1.VolumeMount{{MountPath: "/work/"}, {MountPath: "/tools", ReadOnly: true}},
	}}
	Enable(f.Pod, f.Sandbox, f.Keys[0])
	f.Pod.Status.PodIPs = []corev1.PodIP{{IP: "10.0.0.1"}}
	runs("first", request)(&f)
	f.Sandbox.Status.Use = new(f.NextUse())
	f.Sandbox.Status.Use.Original = "files"
	for _, c := range changes {
		c(&f)
	}
	return f
}

func runs(id string, granted int64) change {
	return func(f *Facts) {
		f.Pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
			Name: v1alpha1.SandboxContainer, ContainerID: id, ImageID: "sha256:" + strings.Repeat("a", 64),
			Resources: &corev1.ResourceRequirements{Requests: memory(granted)},
			State:     corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
		}}
	}
}

func freed(f *Facts) {
	f.Sandbox.Spec.ClaimRef = nil
	f.Sandbox.Spec.Reuses++
	f.Sandbox.Status.FreedAt = &metav1.MicroTime{Time: f.Now}
}

func resized(f *Facts)  { setMemoryRequest(f.Pod, request-1) }
func otherKey(f *Facts) { f.Keys = keys.Ring{{2}} }
func cordoned(f *Facts) { f.Cordoned = true }
func unopened(f *Facts) { f.Sandbox.Status.Use = nil }
func restored(f *Facts) { f.StoreSince = f.Now.Add(time.Second) }
func retagged(f *Facts) {
	f.Pod.Status.ContainerStatuses[0].ImageID = "sha256:" + strings.Repeat("b", 64)
}

func backsOff(f *Facts) {
	waiting := &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}
	f.Pod.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: waiting}
}

func after(d time.Duration) change { return func(f *Facts) { f.Now = f.Now.Add(d) } }

func has(condition corev1.PodConditionType) change {
	return func(f *Facts) { f.Pod.Status.Conditions = []corev1.PodCondition{{Type: condition}} }
}

func TestNext(t *testing.T) {
	replaced := runs("second", request-1)
	assertNext(t, map[string]nextCase{
		"a new pod":                      {inUse(unopened), Open},
		"in use, old and cordoned":       {inUse(after(MaxAge), cordoned), Serve},
		"a crash":                        {inUse(backsOff), Wait},
		"an unplanned restart":           {inUse(runs("second", request)), Open},
		"the claim has ended":            {inUse(freed), Resize},
		"the old container runs":         {inUse(freed, resized), Wait},
		"kill 1 before the resize":       {inUse(freed, resized, runs("second", request)), Wait},
		"resized without a restart":      {inUse(freed, resized, runs("first", request-1)), Wait},
		"the resize is in progress":      {inUse(freed, resized, replaced, has(corev1.PodResizeInProgress)), Wait},
		"replaced":                       {inUse(freed, resized, replaced), Open},
		"the resize is deferred":         {inUse(freed, resized, has(corev1.PodResizePending)), NotRestarted},
		"the kubelet backs off":          {inUse(freed, resized, backsOff), NotRestarted},
		"the kubelet does nothing":       {inUse(freed, resized, after(Timeout)), NotRestarted},
		"the tool server does not clean": {inUse(freed, resized, replaced, after(Timeout)), CleaningFailed},
		"the tag has moved":              {inUse(freed, resized, replaced, retagged), Outdated},
		"free and cordoned":              {inUse(freed, cordoned), NodeCordoned},
		"the store has lost a use":       {inUse(resized, replaced), PodChanged},
		"the store may have lost all":    {inUse(unopened, restored), PodChanged},
		"the key was removed":            {inUse(otherKey, after(keyDelay)), Outdated},
		"the key may be new":             {inUse(otherKey), Wait},
	})
}

func TestNext_AfterALargeLayer_DiscardsThePod_UnlessItsClaimGoesOn(t *testing.T) {
	exit := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: poduse.ExitLargeLayer}}
	stopped := func(f *Facts) { f.Pod.Status.ContainerStatuses[0].State = exit }
	followsIt := func(f *Facts) { f.Pod.Status.ContainerStatuses[0].LastTerminationState = exit }
	assertNext(t, map[string]nextCase{
		"stopped":              {inUse(freed, resized, stopped), LayerTooLarge},
		"replaced":             {inUse(freed, resized, runs("second", request-1), followsIt), LayerTooLarge},
		"with another image":   {wantsB(hasB, lowered, grants("second", request, "49m"), followsIt), LayerTooLarge},
		"an unplanned restart": {inUse(runs("second", request), followsIt), Open},
	})
}

func TestPod_ResizedBySomebodyElse_ServesNoFurtherClaim(t *testing.T) {
	reopened := func(f *Facts) { f.Sandbox.Status.Use = new(f.NextUse()) }
	inPool := func(f *Facts) { f.Sandbox.Spec.ClaimRef = nil }
	unrecorded := func(f *Facts) { f.Sandbox.Status.Use.MemoryLimit = 0 }
	other := resource.MustParse("7")
	for name, resize := range map[string]change{
		"memory limit": func(f *Facts) { f.Pod.Spec.Containers[0].Resources.Limits[corev1.ResourceMemory] = other },
		"CPU limit":    func(f *Facts) { f.Pod.Spec.Containers[0].Resources.Limits[corev1.ResourceCPU] = other },
		"CPU request":  func(f *Facts) { f.Pod.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = other },
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, unexpectedSize, inUse(resize, runs("second", request), reopened).AtClaimEnd())
			assertNext(t, map[string]nextCase{
				"in use":                {inUse(resize), Serve},
				"in a pool":             {inUse(inPool, resize), PodChanged},
				"being cleaned":         {inUse(freed, resize), PodChanged},
				"by a webhook":          {inUse(unopened, resize, reopened, inPool), Serve},
				"of an earlier release": {inUse(unrecorded, inPool), Serve},
			})
		})
	}
}

func TestCount_BeginsAgainWithEachPod(t *testing.T) {
	f := inUse(freed, freed, freed)
	assert.EqualValues(t, 3, Count(f.Sandbox))
	unopened(&f)
	assert.Zero(t, Count(f.Sandbox))
	for want := range int32(2) {
		f.Sandbox.Status.Use = new(f.NextUse())
		assert.Equal(t, want, Count(f.Sandbox))
		freed(&f)
	}
}

type nextCase struct {
	facts Facts
	want  any // a Step or a Reason
}

func assertNext(t *testing.T, cases map[string]nextCase) {
	for name, tt := range cases {
		if step, why := tt.facts.Next(); why != nil {
			assert.Equal(t, tt.want, why.Reason, name)
		} else {
			assert.Equal(t, tt.want, step, name)
		}
	}
}

func TestAtClaimEnd(t *testing.T) {
	used := func(times int32) change {
		return func(f *Facts) { f.Sandbox.Spec.Reuses, f.Sandbox.Status.Use.Number = times-1, times-1 }
	}
	assert.Nil(t, inUse(used(MaxUses-1)).AtClaimEnd())
	for want, changes := range map[Reason][]change{
		NotReady:     {unopened, backsOff, runs("second", request), func(f *Facts) { f.Pod = &corev1.Pod{} }},
		LimitReached: {used(MaxUses), after(MaxAge)},
		NodeCordoned: {cordoned},
		Outdated: {
			restored,
			func(f *Facts) { f.ToolsImage = "newer" },
			func(f *Facts) { f.Keys = keys.Ring{{2}, {1}} },
			func(f *Facts) { f.Pod.Annotations[AnnotationPinned] = "true" },
		},
		PodChanged: {
			func(f *Facts) { f.Pod.Spec.EphemeralContainers = make([]corev1.EphemeralContainer, 1) },
			func(f *Facts) { f.Pod.Spec.Containers = append(f.Pod.Spec.Containers, corev1.Container{}) },
			func(f *Facts) { f.Pod.Spec.ShareProcessNamespace = new(true) },
			func(f *Facts) { f.Pod.Spec.Containers[0].VolumeMounts[1].ReadOnly = false },
		},
	} {
		for i, c := range changes {
			assert.Equal(t, want, ptr.Deref(inUse(c).AtClaimEnd(), Discard{}).Reason, "change %d", i)
		}
	}
}

func TestID_DiffersByUseAndContainer_AndSurvivesANewKey(t *testing.T) {
	id := func(changes ...change) string {
		f := inUse(changes...)
		return ID(new(f.NextUse()), func() keys.Ring { return f.Keys })
	}
	assert.Len(t, sets.New(id(), id(freed), id(runs("second", request))), 3)
	assert.Equal(t, id(), id(func(f *Facts) { f.Keys = keys.Ring{{2}, {1}} }))
}

func TestReusable_NotWithABrowserSession(t *testing.T) {
	s := inUse().Sandbox
	s.Spec.Egress = &v1alpha1.SandboxEgress{}
	assert.True(t, s.Reusable())
	s.Spec.Egress.Sessions = make([]v1alpha1.BoundSession, 1)
	assert.False(t, s.Reusable())
}
