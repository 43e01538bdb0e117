// Package accounting describes the record that each claim leaves when it ends. The registry of claims makes the record,
// pkg/apiserver/internal/endings publishes it as a log line and an Event, and kubectl sandbox why reads the Event.
package accounting

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/jsonlog"
)

const (
	// EventReason is the reason of the Event that has a Record in its annotation v1alpha1.AnnotationRecord.
	EventReason = "Ended"
	// MaxName limits the name of a user or an image, in bytes.
	MaxName = 512

	logName    = "claims"
	maxMessage = 512
)

// Record describes a claim that has ended. Operators' scripts read its fields: see docs/reference/telemetry.md.
type Record struct {
	Log       string    `json:"log"`
	Namespace string    `json:"namespace"`
	Claim     string    `json:"claim"`
	UID       types.UID `json:"uid"`
	Runtime   string    `json:"runtime,omitempty"`
	Session   string    `json:"session"`
	Handle    string    `json:"handle,omitempty"`
	CreatedBy string    `json:"createdBy,omitempty"`
	Key       string    `json:"key,omitempty"`
	Class     string    `json:"class"`
	Image     string    `json:"image,omitempty"`
	Limits    Size      `json:"limits,omitzero"`
	Requests  Size      `json:"requests,omitzero"`

	CreatedAt  time.Time `json:"createdAt"`
	BoundAt    time.Time `json:"boundAt,omitzero"`
	LastUsedAt time.Time `json:"lastUsedAt,omitzero"`
	EndedAt    time.Time `json:"endedAt"`

	Cause   string `json:"cause"`
	Message string `json:"message"`
	EndedBy string `json:"endedBy,omitempty"`
	Failure string `json:"failure,omitempty"`
	// Recovered marks a record that was made afterwards, from the claim's last state.
	Recovered bool `json:"recovered,omitempty"`
}

// Size has numbers instead of quantities, so that jq can add them.
type Size struct {
	CPU         float64 `json:"cpu,omitempty"`
	MemoryBytes int64   `json:"memoryBytes,omitempty"`
	DiskBytes   int64   `json:"diskBytes,omitempty"`
}

func sizeOf(list corev1.ResourceList) Size {
	return Size{
		CPU:         float64(list.Cpu().MilliValue()) / 1000,
		MemoryBytes: list.Memory().Value(),
		DiskBytes:   list.StorageEphemeral().Value(),
	}
}

// Reserved returns the requests of a pod with these resources. Kubernetes takes the limit for a missing request.
func Reserved(resources corev1.ResourceRequirements) Size {
	list := corev1.ResourceList{}
	maps.Copy(list, resources.Limits)
	maps.Copy(list, resources.Requests)
	return sizeOf(list)
}

// NewRecord describes a claim that ends now. endedBy is the user whose request ends it; empty for the server.
func NewRecord(claim *v1alpha1.SandboxClaim, cause Cause, endedBy string, now time.Time) Record {
	status := &claim.Status
	r := Record{
		Log: logName, Namespace: claim.Namespace, Claim: claim.Name, UID: claim.UID,
		Runtime: claim.RuntimeName(), Session: claim.Spec.SessionID, Handle: claim.Spec.Handle,
		CreatedBy: status.CreatedBy, Key: status.KeyName, Class: claim.Spec.ClassRef.Name,
		CreatedAt: inSeconds(claim.CreationTimestamp.Time), BoundAt: inSeconds(timeOf(status.BoundAt)),
		LastUsedAt: inSeconds(timeOf(status.LastUsedAt)), EndedAt: inSeconds(now),
		Cause: cause.Reason, Message: cause.Message, EndedBy: jsonlog.Clip(endedBy, MaxName),
	}
	if allocation := status.Allocation; allocation != nil {
		r.Image = allocation.Image
		r.Limits = sizeOf(allocation.Resources.Limits)
		r.Requests = Reserved(allocation.Resources)
	} else if asked := claim.Spec.Settings; asked != nil {
		r.Image = asked.Image
		r.Limits = sizeOf(corev1.ResourceList{
			corev1.ResourceCPU:              ptr.Deref(asked.CPU, resource.Quantity{}),
			corev1.ResourceMemory:           ptr.Deref(asked.Memory, resource.Quantity{}),
			corev1.ResourceEphemeralStorage: ptr.Deref(asked.Disk, resource.Quantity{}),
		})
	}
	r.Image = jsonlog.Clip(r.Image, MaxName)
	if ready := v1alpha1.ReadyCondition(status.Conditions); status.Phase == v1alpha1.PhaseFailed {
		r.Failure = jsonlog.Clip(ready.Reason+": "+ready.Message, maxMessage)
	}
	return r
}

// Recover describes a claim that was deleted without a record. It ends at the last time that the claim itself shows.
func Recover(claim *v1alpha1.SandboxClaim) Record {
	status := &claim.Status
	times := []time.Time{
		claim.CreationTimestamp.Time, ptr.Deref(claim.DeletionTimestamp, metav1.Time{}).Time,
		timeOf(status.LastUsedAt), timeOf(status.ReleasedAt), ptr.Deref(status.Stop, v1alpha1.Stop{}).At.Time,
	}
	cause := Because(Unknown, "it was deleted for a reason that no server has recorded")
	if status.ReleaseAt != nil || status.Stop != nil && !status.Stop.Suspend {
		cause = Because(Released, "it had been released")
	}
	r := NewRecord(claim, cause, "", slices.MaxFunc(times, time.Time.Compare))
	r.Recovered = true
	return r
}

// Summary returns one sentence about the end.
func (r Record) Summary() string {
	return "claim " + r.Claim + " has ended (" + r.Cause + "), because " + r.Message
}

func timeOf(at *metav1.MicroTime) time.Time { return ptr.Deref(at, metav1.MicroTime{}).Time }

// inSeconds returns a time in the only form that jq's fromdate reads.
func inSeconds(at time.Time) time.Time { return at.UTC().Truncate(time.Second) }
