// Package explain says in plain words what a claim or a session waits for, and what a person can do about it. It is pure: it refuses to read the cluster or the
// clock, and to decide how the words are laid out. They may quote a sandbox, so whoever shows them must escape them.
package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/groups"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
)

// maxWarnings is how many Warning Events are told.
const maxWarnings = 3

// Facts are what is known about a claim. Whatever does not exist, or could not be read, is nil.
type Facts struct {
	Claim    *v1alpha1.SandboxClaim
	Sandbox  *v1alpha1.Sandbox
	Class    *v1alpha1.SandboxClassSpec // the Sandbox's copy, or without a Sandbox the copy that it would get now
	Runtime  *omniav1alpha1.AgentRuntime
	Siblings []v1alpha1.SandboxClaim // all claims of the runtime
	Events   []corev1.Event          // of the Sandbox's pod
	Discards []corev1.Event          // about the runtime's pods that were not reused
	Now      time.Time
	// ClassChanged is true if the class is known to differ from the Sandbox's copy.
	ClassChanged bool
}

// Explanation is what a person is told about a claim or a session.
type Explanation struct {
	Summary string   `json:"summary"`
	Details []Detail `json:"details"`
	// Advice is what to do; empty if nothing needs to be done.
	Advice string `json:"advice,omitempty"`
}

// Detail is a fact about one topic.
type Detail struct {
	Topic string `json:"topic"`
	Text  string `json:"text"`
}

// Claim explains a claim.
func Claim(f Facts) Explanation {
	return Explanation{Summary: f.summary(), Details: f.details(), Advice: f.advice()}
}

// Progress is one line for whoever waits for the claim. While a pod merely starts, its last Event says more than the claim does.
func Progress(f Facts) string {
	starts := f.reason() == v1alpha1.ReasonCreating || f.reason() == v1alpha1.ReasonPodNotReady
	if events := lifecycle.UsefulEvents(f.Events); starts && len(events) > 0 {
		return fmt.Sprintf("%s: %s", f.Claim.Status.Phase, events[0].Message)
	}
	return f.summary()
}

func (f Facts) reason() string { return v1alpha1.ReadyCondition(f.Claim.Status.Conditions).Reason }

func (f Facts) summary() string {
	switch status := &f.Claim.Status; {
	case f.Claim.DeletionTimestamp != nil:
		return terminating(f.Claim)
	case status.Phase == "":
		return "New: the server has not processed it yet"
	case lifecycle.WaitsForCapacity(f.Claim) && f.Runtime != nil:
		return fmt.Sprintf("Queued, number %d in line: %s.%s",
			scheduling.PositionInQueue(f.Claim, f.Siblings), f.queueCause(), f.nextInQueue())
	default:
		return fmt.Sprintf("%s (%s): %s", status.Phase, f.reason(), v1alpha1.ReadyCondition(status.Conditions).Message)
	}
}

func (f Facts) queueCause() string {
	if scheduling.WaitsWithGroup(f.Claim, f.Siblings) {
		return v1alpha1.ReadyCondition(f.Claim.Status.Conditions).Message
	}
	return fmt.Sprintf("AgentRuntime %s has as many sandboxes as its maxConcurrent of %d allows",
		f.Runtime.Name, f.Runtime.MaxConcurrent())
}

// nextInQueue says when the first of the runtime's Bound claims ends; nothing if none will.
func (f Facts) nextInQueue() string {
	var soonest time.Duration
	for i := range f.Siblings {
		_, left := lifecycle.Expire(&f.Siblings[i], f.Runtime, f.Now)
		if f.Siblings[i].Status.Phase == v1alpha1.PhaseBound && left > 0 {
			soonest = min(cmp.Or(soonest, left), left)
		}
	}
	if soonest == 0 {
		return ""
	}
	return fmt.Sprintf(" The next one ends in %s, unless it is used again.", duration.HumanDuration(soonest))
}

func (f Facts) details() (out []Detail) {
	add := func(topic, format string, args ...any) {
		out = append(out, Detail{topic, fmt.Sprintf(format, args...)})
	}
	spec, status := &f.Claim.Spec, &f.Claim.Status
	if spec.Enrolment != nil {
		add("For", "the person with the pseudonym %s, who signs in to Connection %s", spec.RequestedBy.Subject, spec.Enrolment.Connection)
	} else {
		add("For", "AgentRuntime %s, session %s, handle %s", f.Claim.RuntimeName(), spec.SessionID, cmp.Or(spec.Handle, "<none>"))
	}
	if f.ClassChanged {
		add("Class", "%s, which has changed since this sandbox was created", f.class())
	} else {
		add("Class", "%s", f.class())
	}
	if f.Class != nil {
		add("Image", "%s", f.Class.Image)
		if size := sizeOf(f.Class); size != "" {
			add("Size", "%s", size)
		}
		if f.Class.FullRoot {
			add("User", "%s, in a sandbox with full root", cmp.Or(f.Class.UserName(), "that of the class"))
		}
		add("May reach", "%s", f.egress())
		for _, volume := range f.Class.Volumes {
			add("Volume", "%s", volumeDetail(volume))
		}
	}
	if settings := Settings(spec); settings != "" {
		add("Settings", "%s", settings)
	}
	if f.Class != nil && f.reason() == v1alpha1.ReasonUnschedulable {
		add("Requests", "cpu %s, memory %s", f.request(corev1.ResourceCPU), f.request(corev1.ResourceMemory))
	}
	if s := f.Sandbox; s != nil && s.AtRest() {
		add("Pod", "none, while it is suspended")
	} else if s != nil && s.Suspends() {
		add("Pod", "%s, which is being stopped", s.Status.PodName)
	} else if s != nil && s.Status.NodeName != "" {
		add("Pod", "%s, on node %s", s.Status.PodName, s.Status.NodeName)
	} else if s != nil {
		add("Pod", "%s", s.Status.PodName)
	}
	out = append(out, f.reuseDetails()...)
	if mount := spec.Mounted(); mount.Role != v1alpha1.MountRoleScratch {
		add("Mount", "%s", mounts.Describe(mount))
	}
	if status.VolumeSubPath != "" {
		add("Files", "%s, on the workspace volume", status.VolumeSubPath)
	}
	if own := groups.MembershipOf(f.Claim); own != nil {
		add("Group", "%s", groupDetail(own))
	}
	if spec.TargetPath != "" {
		add("Project", "%s, last promoted as %s", spec.TargetPath, cmp.Or(status.LastSyncedVersion, "<none>"))
	}
	if id := lifecycle.SuspensionSnapshotID(f.Claim); id != "" {
		add("Suspends", "when snapshot %s is Ready", id)
	} else if ref := status.SnapshotRef; ref != nil {
		add("Saved", "%s ago, as snapshot %s", duration.HumanDuration(f.Now.Sub(ref.TakenAt.Time)), ref.Name)
	}
	if until := status.RetainedUntil; until != nil {
		add("Retained", "for another %s, until %s. It is then deleted with its files",
			duration.HumanDuration(until.Sub(f.Now)), until.UTC().Format(time.RFC3339))
	}
	if last := status.LastDisruption; last != nil {
		add("Disrupted", "%s ago (%s): %s", duration.HumanDuration(f.Now.Sub(last.At.Time)), last.Reason, last.Notice())
	}
	if status.SyncError != "" {
		add("Warning", "the last promotion failed: %s", status.SyncError)
	}
	// The expiry of a member depends on its whole group.
	if _, left := lifecycle.Expire(f.Claim, f.Runtime, f.Now); left > 0 && f.Runtime != nil && f.Claim.Group() == nil {
		topic := "Expires"
		if f.suspendsNext(left) {
			topic = "Suspends"
		}
		add(topic, "in %s", duration.HumanDuration(left))
	}
	return append(out, warnings(status.Conditions, f.Events, f.Now)...)
}

// request returns how much of a resource the scheduler must find. Kubernetes uses the limit if there is no request.
func (f Facts) request(name corev1.ResourceName) string {
	amount, requested := f.Class.Resources.Requests[name]
	if !requested {
		amount = f.Class.Resources.Limits[name]
	}
	return amount.String()
}

// CanSuspend reports whether the claim's sandbox keeps any files when it is suspended.
func (f Facts) CanSuspend() bool {
	if f.Sandbox != nil {
		return lifecycle.CanSuspend(&f.Sandbox.Spec)
	}
	return f.Class != nil && lifecycle.CanSuspend(&v1alpha1.SandboxSpec{Class: *f.Class})
}

// suspendsNext reports whether the claim's next deadline, which is this far ahead, suspends its sandbox instead of ending it.
func (f Facts) suspendsNext(left time.Duration) bool {
	status := &f.Claim.Status
	if f.Class == nil || status.BoundAt == nil || status.ReleaseAt != nil || lifecycle.Terminal(status.Phase) {
		return false
	}
	atEnd := status.EndAt != nil && status.EndAt.Time.Equal(f.Now.Add(left))
	return f.Claim.Spec.SuspendAtEnd && f.CanSuspend() || f.Class.SuspendIdle && !atEnd
}

func terminating(object metav1.Object) string {
	return "Terminating: waiting for the finalizers " + strings.Join(object.GetFinalizers(), ", ")
}

func warnings(conditions []metav1.Condition, events []corev1.Event, now time.Time) (out []Detail) {
	for _, warning := range v1alpha1.Warnings(conditions) {
		out = append(out, Detail{"Warning", warning.Type + ": " + warning.Message})
	}
	told, said := 0, []string{v1alpha1.ReadyCondition(conditions).Message}
	for _, event := range lifecycle.UsefulEvents(events) {
		if event.Type == corev1.EventTypeWarning && told < maxWarnings && !slices.Contains(said, event.Message) {
			said = append(said, event.Message)
			out = append(out, Detail{"Warning", fmt.Sprintf("%s ago, %s: %s", duration.HumanDuration(now.Sub(lifecycle.LastSeen(&event))), event.Reason, event.Message)})
			told++
		}
	}
	return out
}

func (f Facts) class() string {
	return fmt.Sprintf("%s %s", f.Claim.Spec.ClassRef.Kind, f.Claim.Spec.ClassRef.Name)
}

// egress lists what its group, its class and its Connections let a sandbox reach.
func (f Facts) egress() string {
	if len(groups.Peers(groups.MembershipOf(f.Claim))) > 0 {
		return "members of its group, which can relay for it; otherwise " + f.ownEgress()
	}
	return f.ownEgress()
}

func (f Facts) ownEgress() string {
	if f.settings().NoNetwork {
		return "nothing, because it was created without network"
	}
	allowed := destinations(f.Class, f.Claim.Namespace)
	for _, binding := range f.Claim.Spec.Connections {
		allowed = append(allowed, "the hosts of Connection "+binding.Connection)
	}
	if hosts := f.Claim.Status.Hosts; hosts != nil && len(allowed) > 0 {
		return listDestinations(allowed) + "; its own list allows " + Hosts(hosts)
	}
	return listDestinations(allowed)
}

// destinations lists what a class lets a sandbox reach inside the cluster.
func destinations(class *v1alpha1.SandboxClassSpec, namespace string) (allowed []string) {
	if class.Egress == nil {
		return nil
	}
	for _, service := range class.Egress.AllowedServices {
		text := fmt.Sprintf("Service %s/%s", cmp.Or(service.Namespace, namespace), service.Name)
		if len(service.Ports) > 0 {
			text += fmt.Sprint(" on ports ", service.Ports)
		}
		allowed = append(allowed, text)
	}
	if class.Egress.DNS {
		allowed = append(allowed, "the cluster's DNS")
	}
	return allowed
}

func listDestinations(allowed []string) string {
	return cmp.Or(strings.Join(allowed, ", "), "nothing, not even DNS")
}
