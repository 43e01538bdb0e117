package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// maxMoments is how many of the latest entries a timeline shows.
const maxMoments = 40

// moment is an entry of a timeline.
type moment struct {
	At      time.Time
	Text    string
	Warning bool
}

type moments []moment

func (m *moments) add(at *metav1.MicroTime, text string) {
	if at != nil {
		*m = append(*m, moment{At: at.Time, Text: text})
	}
}

func claimMoments(claim *v1alpha1.SandboxClaim, versions []*v1alpha1.ProjectVersion) moments {
	status := &claim.Status
	out := moments{{At: claim.CreationTimestamp.Time, Text: "Requested"}}
	out.add(status.BoundAt, "Ready")
	out.add(status.WokenAt, "Resumed")
	if status.BoundAt != nil {
		out.add(status.LastUsedAt, "Last recorded use")
	}
	if status.ReleaseAt != nil {
		out.add(status.ReleasedAt, "Released")
	}
	if last := status.LastDisruption; last != nil {
		out = append(out, moment{At: last.At.Time, Text: last.Notice(), Warning: true})
	}
	for _, version := range versions {
		if ref := version.Spec.ClaimRef; ref != nil && ref.UID == claim.UID && !version.Spec.Preview {
			out.add(version.Status.EndedAt, fmt.Sprintf("Promotion %d: %s", version.Spec.Number, version.Status.Message))
		}
	}
	return out
}

func sessionMoments(session *v1alpha1.AgentSession) moments {
	status := &session.Status
	out := moments{{At: session.CreationTimestamp.Time, Text: "Requested"}}
	out.add(status.StartedAt, "Admitted")
	out.add(status.ReadyAt, "Running")
	out.add(status.LastActivityAt, "Last recorded activity")
	out.add(status.SuspendedAt, "Suspended")
	if outcome := status.Outcome; outcome != nil {
		out.add(&outcome.FinishedAt, fmt.Sprintf("Ended: %s", outcome.Result))
	}
	return out
}

// podMilestones are the ordinary Events of a pod that tell where its start took time.
var podMilestones = []string{"Scheduled", "Pulling", "Started", "Killing"}

// timeline merges an object's moments with the warnings about it, and with the Events of its pod.
func timeline(out moments, ofPod, ofObject []corev1.Event) []moment {
	for _, event := range slices.Backward(lifecycle.UsefulEvents(slices.Concat(ofPod, ofObject))) {
		warning := event.Type == corev1.EventTypeWarning
		if warning || event.InvolvedObject.Kind == "Pod" && slices.Contains(podMilestones, event.Reason) {
			out = append(out, moment{At: lifecycle.LastSeen(&event), Text: eventText(&event), Warning: warning})
		}
	}
	slices.SortStableFunc(out, func(a, b moment) int { return a.At.Compare(b.At) })
	out = slices.CompactFunc(out, func(a, b moment) bool { return a.Text == b.Text })
	return out[max(0, len(out)-maxMoments):]
}

// eventText adds the container's name, which most of the kubelet's messages lack.
func eventText(event *corev1.Event) string {
	if _, container, found := strings.Cut(event.InvolvedObject.FieldPath, "{"); found && event.Reason != "Killing" {
		return fmt.Sprintf("%s (%s)", event.Message, strings.TrimSuffix(container, "}"))
	}
	return event.Message
}

func (c *Console) eventsOf(ctx context.Context, object metav1.Object) ([]corev1.Event, error) {
	var events corev1.EventList
	err := c.Objects.List(ctx, &events, client.InNamespace(object.GetNamespace()), client.MatchingFields{"involvedObject.uid": string(object.GetUID())})
	return events.Items, err
}
