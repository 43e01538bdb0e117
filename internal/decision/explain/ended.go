package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// maxEarlier is how many earlier ends an explanation lists.
const maxEarlier = 10

// endAdvice has what to do about the causes of an end that nobody has asked for.
var endAdvice = map[string]string{
	string(lifecycle.ExpiredIdle): "To keep a sandbox for longer, touch it, or raise spec.sandbox.idleTimeout of its " +
		"AgentRuntime.",
	accounting.Withdrawn: "If its caller gave up in the queue, raise spec.sandbox.maxConcurrent of its AgentRuntime.",
}

// Ended explains the claim that has ended last, and lists the others. It returns false if no Event has a record.
func Ended(events []corev1.Event) (Explanation, bool) {
	var records []accounting.Record
	for _, event := range lifecycle.UsefulEvents(events) {
		var record accounting.Record
		if json.Unmarshal([]byte(event.Annotations[v1alpha1.AnnotationRecord]), &record) == nil {
			records = append(records, record)
		}
	}
	if len(records) == 0 {
		return Explanation{}, false
	}
	slices.SortStableFunc(records, func(a, b accounting.Record) int { return b.EndedAt.Compare(a.EndedAt) })
	last := records[0]
	out := Explanation{
		Summary: fmt.Sprintf("Claim %s has ended (%s), because %s.", last.Claim, last.Cause, last.Message),
		Details: detailsOfRecord(last),
		Advice:  endAdvice[last.Cause],
	}
	for _, r := range records[1:min(len(records), 1+maxEarlier)] {
		text := fmt.Sprintf("%s (%s) at %s: %s, because %s", r.Claim, r.Handle, timeText(r.EndedAt), r.Cause, r.Message)
		out.Details = append(out.Details, Detail{"Earlier", text})
	}
	return out, true
}

func detailsOfRecord(r accounting.Record) []Detail {
	creator := r.CreatedBy
	if r.Key != "" {
		creator += ", with the key " + r.Key
	}
	all := []Detail{
		{"UID", string(r.UID)}, {"Runtime", r.Runtime}, {"Session", r.Session}, {"Handle", r.Handle},
		{"Creator", creator}, {"Image", r.Image}, {"Size", sizeText(r.Limits)},
		{"Created", timeText(r.CreatedAt)}, {"Bound", cmp.Or(timeText(r.BoundAt), "never")}, {"Ended", timeText(r.EndedAt)},
		{"Ended by", r.EndedBy}, {"Failure", r.Failure},
	}
	return slices.DeleteFunc(all, func(d Detail) bool { return d.Text == "" })
}

func timeText(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return at.Format(time.RFC3339)
}

func sizeText(size accounting.Size) string {
	var parts []string
	if size.CPU > 0 {
		parts = append(parts, fmt.Sprintf("%g CPU", size.CPU))
	}
	if size.MemoryBytes > 0 {
		parts = append(parts, resource.NewQuantity(size.MemoryBytes, resource.BinarySI).String()+" memory")
	}
	if size.DiskBytes > 0 {
		parts = append(parts, resource.NewQuantity(size.DiskBytes, resource.BinarySI).String()+" disk")
	}
	return strings.Join(parts, ", ")
}

// DeletedSession explains an agent session that no longer exists by its Events. It returns false if there are none.
func DeletedSession(events []corev1.Event) (Explanation, bool) {
	events = lifecycle.UsefulEvents(events)
	if len(events) == 0 {
		return Explanation{}, false
	}
	out := Explanation{Summary: fmt.Sprintf("Agent session %s has been deleted.", events[0].InvolvedObject.Name)}
	for _, event := range events[:min(len(events), maxEarlier)] {
		text := fmt.Sprintf("%s at %s: %s", event.Reason, timeText(lifecycle.LastSeen(&event).UTC()), event.Message)
		out.Details = append(out.Details, Detail{"Event", text})
	}
	return out, true
}
