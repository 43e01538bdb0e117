package explain

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// reuseDetails returns nothing for a class without reuse.
func (f Facts) reuseDetails() []Detail {
	s := f.Sandbox
	if s == nil || !s.Spec.Class.Reuse {
		return nil
	}
	text := fmt.Sprintf("use %d of at most %d", reuse.Count(s)+1, reuse.MaxUses)
	if !s.Reusable() {
		text = "none, because the sandbox has a browser session"
	} else if found := reuse.Unavailability(s); found != nil {
		text = "unavailable: " + found.Message
	} else if found := reuse.ImageChangeUnavailability(s); found != nil {
		text += "; " + found.Message
	}
	details := []Detail{{"Reuse", text}}
	if events := lifecycle.UsefulEvents(f.Discards); len(events) > 0 {
		age := duration.HumanDuration(f.Now.Sub(lifecycle.LastSeen(&events[0])))
		details = append(details, Detail{"Discarded", fmt.Sprintf("%s ago, %s", age, events[0].Message)})
	}
	return details
}
