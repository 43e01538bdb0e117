package facts

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
)

// OfEnded explains by its Events what no longer exists: a claim with this name or UID, an agent session with this name,
// or the claims of a session with this ID. It returns false if there is no such Event.
func OfEnded(ctx context.Context, c *cluster.Client, name string) (explain.Explanation, bool, error) {
	about := func(kind, field, value string) client.ListOption {
		return client.MatchingFields{"involvedObject.kind": kind, "involvedObject." + field: value}
	}
	type search struct {
		by      client.ListOption
		explain func([]corev1.Event) (explain.Explanation, bool)
	}
	_, sessionName, prefixed := strings.Cut(name, "/")
	if !prefixed {
		sessionName = name
	}
	searches := []search{
		{about(v1alpha1.SandboxClaimKind, "name", name), explain.Ended},
		{about(v1alpha1.SandboxClaimKind, "uid", name), explain.Ended},
		{about(v1alpha1.AgentSessionKind, "name", sessionName), explain.DeletedSession},
	}
	if len(content.IsLabelValue(name)) == 0 {
		searches = append(searches, search{client.MatchingLabels{v1alpha1.LabelSession: name}, explain.Ended})
	}
	for _, s := range searches {
		var events corev1.EventList
		if err := c.Objects.List(ctx, &events, client.InNamespace(c.Namespace), s.by); err != nil {
			return explain.Explanation{}, false, fmt.Errorf("looking for its Events: %w", err)
		}
		if explanation, found := s.explain(events.Items); found {
			return explanation, true, nil
		}
	}
	return explain.Explanation{}, false, nil
}
