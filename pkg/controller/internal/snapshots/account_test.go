package snapshots

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestTake_EvictsTheOldestUnusedTemplatesOfACache_AsFarAsItNeeds(t *testing.T) {
	for name, tc := range map[string]struct {
		answer   snapshotapi.Report
		maxCount int
		reason   string
		evicted  []string
	}{
		"it fits":       {snapshotapi.Report{Done: true, Bytes: 100}, 100, v1alpha1.ReasonStored, nil},
		"one byte more": {snapshotapi.Report{Done: true, Bytes: 101}, 100, v1alpha1.ReasonStored, []string{"old"}},
		"it never fits": {snapshotapi.Report{Done: true, Bytes: 461}, 100, v1alpha1.ReasonStoreFull, nil},
		"too many":      {snapshotapi.Report{Done: true, Bytes: 1}, 7, v1alpha1.ReasonStored, []string{"old"}},
		"a full volume": {failure(snapshotapi.Full), 100, v1alpha1.ReasonStoreFull, []string{"old", "young"}},
	} {
		names := []string{"not-a-cache", "used", "copied", "old", "young"}
		templates := map[string]*v1alpha1.SandboxSnapshot{}
		var objects []client.Object
		for i, name := range names {
			template := setuptest.ReadySnapshot(name)
			template.Status.Bytes = 180
			template.Status.TakenAt.Time = setuptest.Began.Add(time.Duration(i) * time.Second)
			template.Spec.Template = &v1alpha1.TemplateOrigin{Evictable: i > 0}
			templates[name] = template
			objects = append(objects, template)
		}
		copying := setuptest.Snapshot("copy")
		copying.Spec.CopyOf = lifecycle.ReferenceTo(templates["copied"])
		w := newWorld(t, append(objects, copying, claimFrom(templates["used"]), setuptest.Snapshot("new"))...)
		w.r.Snapshots.NamespaceCount = tc.maxCount

		status, _ := w.takes(tc.answer)

		var evicted []string
		for _, name := range names {
			if template := (&v1alpha1.SandboxSnapshot{}); !w.Read(name, template) || template.DeletionTimestamp != nil {
				evicted = append(evicted, name)
			}
		}
		assert.Equal(t, tc.reason, status.Reason, name)
		assert.Equal(t, tc.evicted, evicted, name)
	}
}
