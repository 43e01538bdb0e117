// Package cachetrim makes the objects in the controllers' caches smaller. The caches hold six objects of each sandbox. Most of their fields are read
// by no controller, or are the same for all sandboxes of a class. A controller that reads another field must keep it here. A write does not remove
// the dropped fields, because the controllers write patches between two copies of a cached object.
package cachetrim

import (
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/interned"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
)

var stripManagedFields = cache.TransformStripManagedFields()

// Trim is a cache's transform function. It changes the object itself, which nobody else uses yet. Equal parts of objects are shared, so a cached
// object must be copied before it is changed. Informers may pass a trimmed object again, which does not change it.
func Trim(object any) (any, error) {
	switch o := object.(type) {
	case *v1alpha1.SandboxClaim:
		trimClaim(o)
	case *v1alpha1.Sandbox:
		trimSandbox(o)
	case *networkingv1.NetworkPolicy:
		trimPolicy(o)
	case *corev1.Service:
		trimService(o)
	case *corev1.Pod:
		if o.Annotations[reuse.AnnotationKey] != "" {
			trimReusablePod(o)
		} else {
			trimPod(o)
		}
	case *discoveryv1.EndpointSlice:
		trimSlice(o)
	case *corev1.PersistentVolumeClaim:
		trimVolume(o)
	case *appsv1.Deployment:
		trimDeployment(o)
	case *policyv1.PodDisruptionBudget:
		o.ObjectMeta, o.Status = trimMeta(&o.ObjectMeta), policyv1.PodDisruptionBudgetStatus{}
		if o.Spec.Size() > maxMeta {
			o.Spec = policyv1.PodDisruptionBudgetSpec{}
		}
	case *v1alpha1.AgentSession:
		trimSession(o)
	case *v1alpha1.Agent:
		o.ObjectMeta = trimMeta(&o.ObjectMeta)
	case *v1alpha1.Connection:
		o.ObjectMeta = trimMetaExcept(&o.ObjectMeta, v1alpha1.AnnotationReadyAtRest)
	case *v1alpha1.ConnectionSession:
		o.ObjectMeta, o.Spec.Sealed = trimMeta(&o.ObjectMeta), nil
	case *v1alpha1.WorkspaceDirectory:
		o.ObjectMeta = trimMeta(&o.ObjectMeta)
	case *v1alpha1.ProjectVersion:
		o.ObjectMeta, o.Status.Changes = trimMeta(&o.ObjectMeta), nil
	default:
		return stripManagedFields(object)
	}
	return object, nil
}

func trimClaim(claim *v1alpha1.SandboxClaim) {
	traceparent := claim.Annotations[v1alpha1.AnnotationTraceparent]
	claim.ObjectMeta = trimMeta(&claim.ObjectMeta)
	claim.OwnerReferences = interned.Of(claim.OwnerReferences)           // the AgentRuntime, for all its claims
	if claim.Status.BoundAt == nil && spans.IsTraceparent(traceparent) { // users can write the annotation too, with any text
		metav1.SetMetaDataAnnotation(&claim.ObjectMeta, v1alpha1.AnnotationTraceparent, traceparent)
	}
	spec, status := &claim.Spec, &claim.Status
	spec.AgentRuntimeRef = interned.Of(spec.AgentRuntimeRef)
	spec.ClassRef = interned.Of(spec.ClassRef)
	if spec.TargetPath == "" { // only a promotion records it
		spec.RequestedBy = nil
	}
	status.Addresses = interned.Of(status.Addresses)
	status.Allocation = interned.Of(status.Allocation)
	interned.Conditions(status.Conditions)
}

// trimSession keeps the finalizers however large they are, because the server's own is among them.
func trimSession(s *v1alpha1.AgentSession) {
	finalizers := s.Finalizers
	s.Labels, s.OwnerReferences = nil, nil
	needed := v1alpha1.AnnotationReadyAtRest
	if v1alpha1.ReadyCondition(s.Status.Conditions).Reason == v1alpha1.ReasonRestored {
		needed = v1alpha1.AnnotationOriginalUID
	}
	s.ObjectMeta = trimMetaExcept(&s.ObjectMeta, needed)
	if s.Finalizers = interned.Of(finalizers); s.Ended() {
		s.Spec.Input = v1alpha1.SessionInput{}
	}
	s.Status.Run, s.Status.Principal = interned.Of(s.Status.Run), interned.Of(s.Status.Principal)
	interned.Conditions(s.Status.Conditions)
}

func trimSandbox(s *v1alpha1.Sandbox) {
	annotations := s.Annotations
	s.ObjectMeta = trimMeta(&s.ObjectMeta)
	if traceparent := annotations[v1alpha1.AnnotationTraceparent]; s.Status.ReadyAt == nil && spans.IsTraceparent(traceparent) {
		metav1.SetMetaDataAnnotation(&s.ObjectMeta, v1alpha1.AnnotationTraceparent, traceparent)
	}
	if keep := annotations[v1alpha1.AnnotationKeep]; keep != "" {
		metav1.SetMetaDataAnnotation(&s.ObjectMeta, v1alpha1.AnnotationKeep, keep)
	}
	s.Spec.AgentRuntimeRef = interned.Of(s.Spec.AgentRuntimeRef)
	s.Spec.ClassRef = interned.Of(s.Spec.ClassRef)
	s.Spec.Class = interned.Of(s.Spec.Class)
	s.Spec.Egress, s.Spec.Agent = interned.Of(s.Spec.Egress), interned.Of(s.Spec.Agent)
	s.Status.Addresses, s.Status.Restarts = interned.Of(s.Status.Addresses), interned.Of(s.Status.Restarts)
	interned.Conditions(s.Status.Conditions)
}

// trimPolicy keeps the spec, because the controllers compare it with the spec that they want. Only the selector differs between sandboxes.
func trimPolicy(policy *networkingv1.NetworkPolicy) {
	policies.LimitPolicy(policy)
	policy.ObjectMeta = trimMeta(&policy.ObjectMeta)
	selector := policy.Spec.PodSelector
	policy.Spec.PodSelector = metav1.LabelSelector{}
	policy.Spec = interned.Of(policy.Spec)
	selector.MatchLabels = interned.Keys(selector.MatchLabels)
	policy.Spec.PodSelector = selector
}

// trimService keeps the type, the cluster IP, the selector and the ports, and all that is compared of the server's own Services.
func trimService(service *corev1.Service) {
	policies.LimitService(service)
	own := hostobjects.SandboxName(service) != "" || hostobjects.ProxyOf(service) != ""
	service.ObjectMeta = trimMeta(&service.ObjectMeta)
	spec := service.Spec
	service.Status = corev1.ServiceStatus{}
	service.Spec = corev1.ServiceSpec{Type: spec.Type, ClusterIP: spec.ClusterIP, Selector: interned.Keys(spec.Selector), Ports: spec.Ports}
	if own {
		service.Spec.Ports = interned.Of(spec.Ports)
		service.Spec.ExternalIPs, service.Spec.PublishNotReadyAddresses = first(1, spec.ExternalIPs), spec.PublishNotReadyAddresses
	}
}

// trimDeployment drops a spec that is too large, which then counts as changed by somebody.
func trimDeployment(d *appsv1.Deployment) {
	uids := d.Annotations[egressproxy.AnnotationConnections]
	d.ObjectMeta = trimMeta(&d.ObjectMeta)
	if len(uids) <= maxMeta {
		d.Annotations = map[string]string{egressproxy.AnnotationConnections: uids}
	}
	if d.Spec.Size() > maxMeta {
		d.Spec = appsv1.DeploymentSpec{Replicas: d.Spec.Replicas}
	}
}

// trimVolume keeps whether a workspace volume or a data volume is bound and shared, and of all others only the name.
func trimVolume(volume *corev1.PersistentVolumeClaim) {
	spec := volume.Spec
	access := volume.Labels[v1alpha1.LabelMount]
	volume.Labels, volume.OwnerReferences = nil, nil
	*volume = corev1.PersistentVolumeClaim{ObjectMeta: trimMeta(&volume.ObjectMeta)}
	if access != "" {
		volume.Labels = map[string]string{v1alpha1.LabelMount: access}
	}
	if access != "" || volume.Name == workspacerules.VolumeName(volume.Namespace) {
		volume.Spec = corev1.PersistentVolumeClaimSpec{
			AccessModes: spec.AccessModes, StorageClassName: spec.StorageClassName, VolumeName: spec.VolumeName,
			VolumeMode: spec.VolumeMode,
		}
	}
}

// ready is the condition that all ready pods share. It has no spare capacity, so append copies it.
var ready = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}[:1:1]

// evictable are the annotations of pods that the cluster autoscaler may evict. All of them share the map.
var evictable = map[string]string{sandboxpod.SafeToEvict: "true"}

// trimPod keeps the node, the IPs, the phase, whether the pod is ready and, if it is not, why. It also keeps restarts, whether the pod may be evicted,
// and whom a workspace pod works for.
func trimPod(pod *corev1.Pod) {
	old, mayBeEvicted := pod.Status, pod.Annotations[sandboxpod.SafeToEvict] == evictable[sandboxpod.SafeToEvict]
	onLostNode := podstate.OnLostNode(pod)
	worksFor := pod.Annotations[v1alpha1.AnnotationWorksFor]
	ofStart, otherImage := sandboxpod.StartAnnotations(pod), sandboxpod.HasOtherImage(pod)
	spec := trimPodSpec(pod)
	pod.ObjectMeta = trimMeta(&pod.ObjectMeta)
	if mayBeEvicted {
		pod.Annotations = evictable
	}
	if len(ofStart) > 0 {
		maps.Copy(ofStart, pod.Annotations)
		pod.Annotations = ofStart
	}
	if workspacepod.IsWorkspacePod(pod) {
		pod.Annotations = map[string]string{v1alpha1.AnnotationWorksFor: worksFor}
	}
	pod.Spec = spec
	pod.Status = corev1.PodStatus{Phase: corev1.PodPhase(interned.Text(string(old.Phase))), Reason: old.Reason, Message: old.Message, PodIPs: old.PodIPs}
	for _, c := range old.Conditions {
		switch {
		case c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue:
			pod.Status.Conditions = append(ready, pod.Status.Conditions...)
		case onLostNode && (c.Type == corev1.PodReady || c.Type == corev1.ContainersReady):
			pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: c.Type, Status: c.Status})
		case c.Type == corev1.PodScheduled && c.Status != corev1.ConditionTrue, c.Type == corev1.DisruptionTarget:
			pod.Status.Conditions = append(pod.Status.Conditions, c)
		}
	}
	pod.Status.InitContainerStatuses = noteworthy(old.InitContainerStatuses, false)
	isEnrolment := pod.Labels[v1alpha1.LabelEnrolment] != "" // it expires by its start
	pod.Status.ContainerStatuses = noteworthy(old.ContainerStatuses, isEnrolment || otherImage)
}

// maxTolerations is twice what a class may have, because admission adds some.
const maxTolerations = 128

// trimReusablePod also keeps what package reuse reads.
func trimReusablePod(pod *corev1.Pod) {
	old := pod.Status
	annotations := map[string]string{}
	for _, name := range []string{reuse.AnnotationKey, reuse.AnnotationImage} {
		annotations[name] = lifecycle.Clip(pod.Annotations[name], maxMeta)
	}
	var containers []corev1.Container
	for _, c := range pod.Spec.Containers {
		if c.Name == v1alpha1.SandboxContainer {
			containers = []corev1.Container{{Name: c.Name, Image: lifecycle.Clip(c.Image, maxMeta)}}
			containers[0].Resources.Requests = c.Resources.Requests
			containers[0].Resources.Limits = c.Resources.Limits
		}
	}
	tolerations := interned.Of(first(maxTolerations, pod.Spec.Tolerations))
	trimPod(pod)
	maps.Copy(annotations, pod.Annotations)
	pod.Annotations = annotations
	pod.Spec.Containers = containers
	pod.Spec.Tolerations = tolerations
	pod.Status.ContainerStatuses = noteworthy(old.ContainerStatuses, true)
	for i, status := range old.ContainerStatuses {
		pod.Status.ContainerStatuses[i].ContainerID = status.ContainerID
		pod.Status.ContainerStatuses[i].Resources = status.Resources
	}
	for _, condition := range old.Conditions {
		if condition.Type == corev1.PodResizePending || condition.Type == corev1.PodResizeInProgress {
			pod.Status.Conditions = append(pod.Status.Conditions, condition)
		}
	}
}

// anImageVolume stands for the volumes of all pods that have one.
var anImageVolume = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Image: &corev1.ImageVolumeSource{}}}}

// trimPodSpec keeps the node and the gates, and of a pod that is not ready, what its node needs for an image volume.
func trimPodSpec(pod *corev1.Pod) corev1.PodSpec {
	spec := corev1.PodSpec{NodeName: interned.Text(pod.Spec.NodeName), SchedulingGates: first(maxListed, pod.Spec.SchedulingGates)}
	if sandboxpod.HasImageVolume(pod) && !hostobjects.PodReady(pod) {
		spec.Volumes, spec.HostUsers = anImageVolume, pod.Spec.HostUsers
	}
	return spec
}

func noteworthy(containers []corev1.ContainerStatus, all bool) (out []corev1.ContainerStatus) {
	for _, c := range containers {
		if all || !c.Ready || c.RestartCount > 0 || podstate.LetStartUnisolated(c) {
			out = append(out, corev1.ContainerStatus{
				Name: c.Name, Ready: c.Ready, RestartCount: c.RestartCount, State: c.State, LastTerminationState: c.LastTerminationState,
				ImageID: interned.Text(c.ImageID),
			})
		}
	}
	return out
}

// maxListed is one more than the endpoints, and the ports, that a sandbox's EndpointSlice can have. More need not be kept of others.
const maxListed = 9

// trimSlice keeps the fields by which the controllers compare EndpointSlices.
func trimSlice(slice *discoveryv1.EndpointSlice) {
	slice.Endpoints, slice.Ports = first(maxListed, slice.Endpoints), first(maxListed, slice.Ports)
	limitMeta(&slice.ObjectMeta)
	labels := slice.Labels
	slice.Labels = nil
	slice.ObjectMeta = trimMeta(&slice.ObjectMeta)
	slice.Labels = interned.Keys(labels)
	slice.Ports = interned.Of(slice.Ports)
}

// first returns a copy of a list if it is longer than this, so that the rest does not stay in memory.
func first[T any](n int, list []T) []T {
	if len(list) <= n {
		return list
	}
	return slices.Clone(list[:n])
}

// maxMeta is how many bytes the labels of an object may have, its owners, and its finalizers. Those of the server's own objects have some hundred.
const maxMeta = 8 << 10

// limitMeta drops labels, owners and finalizers that are too large. Without its labels, a sandbox's object counts as changed by somebody.
func limitMeta(m *metav1.ObjectMeta) {
	if (&metav1.ObjectMeta{Labels: m.Labels}).Size() > maxMeta {
		m.Labels = nil
	}
	if (&metav1.ObjectMeta{OwnerReferences: m.OwnerReferences}).Size() > maxMeta {
		m.OwnerReferences = nil
	}
	if (&metav1.ObjectMeta{Finalizers: m.Finalizers}).Size() > maxMeta {
		m.Finalizers = nil
	}
}

// trimMetaExcept is trimMeta, but keeps one annotation if its value is short.
func trimMetaExcept(m *metav1.ObjectMeta, annotation string) metav1.ObjectMeta {
	const maxValue = 64
	out := trimMeta(m)
	if value := m.Annotations[annotation]; value != "" && len(value) <= maxValue {
		out.Annotations = map[string]string{annotation: value}
	}
	return out
}

// trimMeta drops the annotations and the managed fields.
func trimMeta(m *metav1.ObjectMeta) metav1.ObjectMeta {
	limitMeta(m)
	return metav1.ObjectMeta{
		Namespace: interned.Text(m.Namespace), Name: m.Name, UID: m.UID, ResourceVersion: m.ResourceVersion, Generation: m.Generation,
		CreationTimestamp: m.CreationTimestamp, DeletionTimestamp: m.DeletionTimestamp,
		Labels: interned.Labels(m.Labels), OwnerReferences: interned.Owners(m.OwnerReferences), Finalizers: interned.Of(m.Finalizers),
	}
}
