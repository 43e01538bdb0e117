package sandboxpod

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
)

func TestOwnerOf(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	earlier := s.DeepCopy()
	earlier.UID = "earlier"
	pod := func(change func(controller *metav1.OwnerReference)) metav1.Object {
		pod := newPod(s)
		change(&pod.OwnerReferences[0])
		return pod
	}
	// taken is a pod whose only remaining owner is its Namespace.
	taken := func() metav1.Object {
		pod := newPod(s)
		pod.OwnerReferences = pod.OwnerReferences[1:]
		return pod
	}
	named := func(object metav1.Object, name string) metav1.Object {
		object.SetName(name)
		return object
	}
	labelled := func(object metav1.Object, key, value string) metav1.Object {
		object.GetLabels()[key] = value
		return object
	}
	tests := map[string]struct {
		object metav1.Object
		want   hostobjects.Owner
	}{
		"a pod: by its owner":                                           {newPod(s), hostobjects.Own},
		"a pod whose labels were changed: by its owner":                 {labelled(newPod(s), v1alpha1.LabelSandboxUID, "x"), hostobjects.Own},
		"a pod that has lost the Sandbox as an owner: by its labels":    {taken(), hostobjects.Own},
		"a pod of which only the name and one label are left: by these": {labelled(taken(), hostobjects.LabelManagedBy, "x"), hostobjects.Own},
		"a pod with the labels, and another controller: nobody's": {
			pod(func(r *metav1.OwnerReference) { r.APIVersion, r.Kind = "apps/v1", "ReplicaSet" }), hostobjects.Foreign,
		},
		"a pod of another project's Sandbox: nobody's": {
			pod(func(r *metav1.OwnerReference) { r.APIVersion = "agents.x-k8s.io/v1alpha1" }), hostobjects.Foreign,
		},
		"a pod that a later version has created: by its owner":     {pod(func(r *metav1.OwnerReference) { r.APIVersion = "sandbox.omnia/v1" }), hostobjects.Own},
		"a pod of an earlier Sandbox of the name":                  {newPod(earlier), hostobjects.Predecessor},
		"a Service: by its labels":                                 {hostobjects.Service(s), hostobjects.Own},
		"a Service of an earlier Sandbox of the name":              {hostobjects.Service(earlier), hostobjects.Predecessor},
		"a Service with neither label: nobody's":                   {labelled(labelled(hostobjects.Service(s), hostobjects.LabelManagedBy, "x"), v1alpha1.LabelSandboxUID, ""), hostobjects.Foreign},
		"a user's copy, named after the Sandbox: nobody's":         {named(hostobjects.Service(s), s.Name+"-copy"), hostobjects.Foreign},
		"a user's copy of a Service, under another name: nobody's": {named(hostobjects.Service(s), "my-copy"), hostobjects.Foreign},
		"a user's copy, under a single word: nobody's":             {named(hostobjects.Service(s), "copy"), hostobjects.Foreign},
		"a NetworkPolicy: by its labels":                           {policies.NetworkPolicy(s, "sandbox-system", nil), hostobjects.Own},
		"an EndpointSlice, which the pod owns: by its labels":      {hostobjects.EndpointSlice(s, "10.0.0.1", podOf(s, "10.1.0.1")), hostobjects.Own},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, tt.want, hostobjects.OwnerOf(s, tt.object))
			uid, sandbox := map[hostobjects.Owner]types.UID{hostobjects.Own: s.UID, hostobjects.Predecessor: earlier.UID}[tt.want], s.Name
			if tt.want == hostobjects.Foreign {
				sandbox = ""
			}
			assert.Equal(t, uid, hostobjects.SandboxUID(tt.object))
			assert.Equal(t, sandbox, hostobjects.SandboxName(tt.object))
		})
	}
}

func TestOwnerOf_LabelRemoved_StillItsOwn(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	service := hostobjects.Service(s)
	delete(service.Labels, v1alpha1.LabelSandboxUID)
	assert.Equal(t, hostobjects.Own, hostobjects.OwnerOf(s, service))
	assert.Equal(t, s.Name, hostobjects.SandboxName(service))
}

func TestRestoreOwners(t *testing.T) {
	built := newPod(fixture.BoxOf(fixture.Plain()))
	existing := built.DeepCopy()
	theirs := metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: "theirs", UID: "theirs", Controller: ptr.To(false)}
	existing.OwnerReferences = append(existing.OwnerReferences, theirs)
	assert.False(t, hostobjects.LacksOwner(built, existing))

	for i, name := range []string{"the Sandbox", "the Namespace"} {
		t.Run("it lacks "+name+": restored, and what others added stays", func(t *testing.T) {
			live := existing.DeepCopy()
			live.OwnerReferences = slices.Delete(live.OwnerReferences, i, i+1)
			assert.True(t, hostobjects.LacksOwner(built, live))
			hostobjects.RestoreOwners(built, live)
			assert.Equal(t, existing.OwnerReferences, live.OwnerReferences)
		})
	}
}
