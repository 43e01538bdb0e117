package setup

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// maxNoteBytes is the API server's limit on an Event's note.
const maxNoteBytes = 1024

// Values of an Event's action.
const (
	ActionReconcile = "Reconcile"
	ActionRepair    = "Repair"
	ActionDelete    = "Delete"
)

// Events records Events in the host cluster.
type Events struct{ Recorder events.EventRecorder }

// Event has the fields of an Event. Related may be nil.
type Event struct {
	Regarding, Related *corev1.ObjectReference
	Type               string
	Reason, Action     string
	Note               string
}

// Record records an Event, unless Regarding is nil.
func (e Events) Record(event Event) {
	if event.Regarding == nil {
		return
	}
	var related runtime.Object // not event.Related itself: an interface with a nil pointer is not nil
	if event.Related != nil {
		related = event.Related
	}
	e.Recorder.Eventf(event.Regarding, related, event.Type, event.Reason, event.Action, "%s", lifecycle.Clip(event.Note, maxNoteBytes))
}

// Ref refers to an object of our own group. The recorder cannot do so itself, because the host's scheme does not have the group.
func Ref(object metav1.Object) *corev1.ObjectReference {
	return &corev1.ObjectReference{
		APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: reflect.TypeOf(object).Elem().Name(),
		Namespace: object.GetNamespace(), Name: object.GetName(), UID: object.GetUID(),
	}
}

// BoundClaimRef refers to the claim that a Sandbox is bound to; nil if there is none.
func BoundClaimRef(s *v1alpha1.Sandbox) *corev1.ObjectReference {
	if s.Spec.ClaimRef == nil {
		return nil
	}
	return &corev1.ObjectReference{
		APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: s.Spec.ClaimRef.Kind,
		Namespace: s.Namespace, Name: s.Spec.ClaimRef.Name, UID: s.Spec.ClaimRef.UID,
	}
}

// RuntimeRef refers to an AgentRuntime; nil if there is none.
func RuntimeRef(agent *omniav1alpha1.AgentRuntime) *corev1.ObjectReference {
	if agent == nil {
		return nil
	}
	return &corev1.ObjectReference{
		APIVersion: omniav1alpha1.SchemeGroupVersion.String(), Kind: "AgentRuntime",
		Namespace: agent.Namespace, Name: agent.Name, UID: agent.UID,
	}
}
