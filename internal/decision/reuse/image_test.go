package reuse

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// wantsB returns the facts about a pod of the image a, whose next claim has asked for b.
func wantsB(changes ...change) Facts {
	bind := func(f *Facts) {
		f.Pod.Annotations[AnnotationImage] = "a"
		f.Pod.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = resource.MustParse("50m")
		f.Sandbox.Status.Use.CPURequest = 50
		f.Sandbox.Status.Use.Image = "a"
		f.Sandbox.Spec.ClaimRef = &v1alpha1.ClaimReference{}
		f.Sandbox.Spec.Class.Image = "b"
	}
	return inUse(append([]change{freed, bind}, changes...)...)
}

func hasB(f *Facts)      { SetImage(f.Pod, "b") }
func usedSince(f *Facts) { f.Sandbox.Status.Use.CPURequest -= 2 }
func lowered(f *Facts)   { LowerRequest(f.Pod, f.Sandbox) }

func grants(id string, memory int64, cpu string) change {
	return func(f *Facts) {
		runs(id, memory)(f)
		f.Pod.Status.ContainerStatuses[0].Resources.Requests[corev1.ResourceCPU] = resource.MustParse(cpu)
	}
}

func classWithCPU(cpu string) change {
	return func(f *Facts) {
		f.Sandbox.Spec.Class.Resources.Limits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu)}
	}
}

func TestAtClaimEnd_AtTheLowestCPURequest_DiscardsThePod(t *testing.T) {
	for cpu, lowest := range map[string]int64{"2": 1975, "50m": 25, "11m": 6, "4m": 3} {
		f := inUse(classWithCPU(cpu))
		f.Sandbox.Spec.Class.Image = "a"
		f.Sandbox.Status.Use.Image, f.Sandbox.Status.Use.CPURequest = "a", lowest+1
		f.Pod.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = resource.MustParse(fmt.Sprint(lowest+1, "m"))
		assert.Nil(t, f.AtClaimEnd(), cpu)
		f.Sandbox.Status.Use.CPURequest--
		assert.Equal(t, LimitReached, f.AtClaimEnd().Reason, cpu)
	}
}

func TestNext_WithAnotherImage(t *testing.T) {
	unconfirmed, confirmed := grants("second", request, "50m"), grants("second", request, "49m")
	restarted := grants("second", request-1, "50m")
	assertNext(t, map[string]nextCase{
		"the claim was waiting":      {wantsB(), ChangeImage},
		"the pod was never used":     {wantsB(func(f *Facts) { f.Sandbox.Spec.Reuses = 0 }), ChangeImage},
		"the leader died in between": {wantsB(hasB), ImageNotChanged},
		"the cache shows an older b": {wantsB(hasB, lowered, confirmed, usedSince), ImageNotChanged},
		"kill 1 before the change":   {wantsB(hasB, lowered, unconfirmed), Wait},
		"the old container survives": {wantsB(hasB, lowered, grants("first", request, "49m")), Wait},
		"confirmed":                  {wantsB(hasB, lowered, confirmed), Open},
		"restarted before the claim": {wantsB(resized, restarted), ChangeImage},
		"that confirms no image":     {wantsB(resized, restarted, hasB, lowered), Wait},
		"restarted twice":            {wantsB(resized, hasB, lowered, grants("third", request-1, "49m")), Open},
		"a slow pull":                {wantsB(hasB, lowered, after(Timeout)), Wait},
		"an endless pull":            {wantsB(hasB, lowered, after(PullTimeout)), ImageNotChanged},
		"never confirmed":            {wantsB(hasB, lowered, unconfirmed, retagged, after(Timeout)), ImageNotChanged},
		"the image does not start":   {wantsB(hasB, lowered, backsOff), ImageNotChanged},
		"a third image":              {wantsB(func(f *Facts) { SetImage(f.Pod, "c") }), PodChanged},
	})
}

func TestEnable_OffersOtherImages_OnlyWithRootAndAsTheSpecSays(t *testing.T) {
	offered := func(root bool, pinned, admittedCPU string) string {
		f := inUse(classWithCPU("50m"))
		f.Sandbox.Spec.Class.Image = "a"
		f.Sandbox.Spec.Class.FullRoot = root
		f.Pod.Annotations[AnnotationPinned] = pinned
		Enable(f.Pod, f.Sandbox, f.Keys[0])
		f.Pod.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = resource.MustParse(admittedCPU)
		return f.NextUse().Image
	}
	assert.Equal(t, "a", offered(true, "", "50m"))
	assert.Empty(t, offered(false, "", "50m"))
	assert.Empty(t, offered(true, "true", "50m"))
	assert.Empty(t, offered(true, "", "10m"))
}

func TestCheckImageChange_WithAWebhook(t *testing.T) {
	pod := func(asked, admitted string) *corev1.Pod {
		pod := inUse().Pod
		SetImage(pod, asked)
		pod.Spec.Containers[0].Image = admitted
		return pod
	}
	assert.Nil(t, CheckImageChange(pod("a", "mirror/a"), pod("b", "mirror/b")))
	assert.NotNil(t, CheckImageChange(pod("a", "mirror/a"), pod("b", "b")))
	assert.NotNil(t, CheckImageChange(pod("a", "a"), pod("b", "a")))
}

func TestCheckResize_WithAWebhookThatRestoresARequest_DiscardsThePod(t *testing.T) {
	for name, resize := range map[string]change{"memory": resized, "CPU": lowered} {
		asked := ContainerOf(wantsB(resize).Pod)
		assert.Nil(t, CheckResize(asked, asked), name)
		assert.NotNil(t, CheckResize(asked, ContainerOf(wantsB().Pod)), name)
	}
}
