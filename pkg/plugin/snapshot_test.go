package plugin

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
)

// snapshotInfo is the world's snapshot, with this name.
func (w *world) snapshotInfo(name string, keep bool) v1alpha1.SnapshotInfo {
	info := v1alpha1.SnapshotInfo{
		ID: "snap-1", Name: name, Phase: v1alpha1.SnapshotReady, Bytes: 3 << 19,
		Origin:    v1alpha1.SnapshotOrigin{SessionID: "s", Handle: w.claim.Spec.Handle},
		CreatedAt: metav1.NewMicroTime(w.clock.Now().Add(-5 * time.Minute)),
	}
	if !keep {
		info.ExpiresAt = &metav1.Time{Time: w.clock.Now().Add(7 * 24 * time.Hour)}
	}
	return info
}

// Snapshot answers with w.unready first. Each of those answers takes a second.
func (w *world) Snapshot(
	_ context.Context, name string, body *v1alpha1.SnapshotTake, _ metav1.CreateOptions,
) (*v1alpha1.SnapshotTake, error) {
	body.Status = new(w.snapshotInfo(body.Spec.Name, body.Spec.Keep))
	if len(w.unready) > 0 {
		body.Status = &w.unready[0]
		w.unready = w.unready[1:]
		w.clock.Step(time.Second)
	}
	return body, w.call("snapshot", name, string(body.Spec.UID))
}

type worldSnapshots struct {
	sandboxv1alpha1.SandboxSnapshotInterface
	w *world
}

func (w *world) SandboxSnapshots(string) sandboxv1alpha1.SandboxSnapshotInterface {
	return worldSnapshots{w: w}
}

func (s worldSnapshots) Search(
	_ context.Context, _ string, body *v1alpha1.SnapshotSearch, _ metav1.CreateOptions,
) (*v1alpha1.SnapshotSearch, error) {
	if body.Spec.AgentRuntime == "my-agent" {
		body.Status.Items = []v1alpha1.SnapshotInfo{s.w.snapshotInfo("base", true), s.w.snapshotInfo("", false)}
	}
	return body, s.w.call("search", body.Spec.AgentRuntime)
}

func (s worldSnapshots) Remove(
	_ context.Context, _ string, body *v1alpha1.SnapshotRemove, _ metav1.CreateOptions,
) (*v1alpha1.SnapshotRemove, error) {
	body.Status.Deleted = body.Spec.Snapshot != "missing"
	return body, s.w.call("remove", body.Spec.AgentRuntime, body.Spec.Snapshot)
}

func TestSnapshotCommands(t *testing.T) {
	const take, acquire, remove = "snapshot a uid", "acquire my-agent shell/first", "remove my-agent snap-1"
	unready := func(answers ...v1alpha1.SnapshotInfo) func(*world) {
		return func(w *world) { w.unready = answers }
	}
	secondClaim := func(w *world) {
		w.others = append(w.others, &v1alpha1.SandboxClaim{ObjectMeta: named("b"), Spec: w.claim.Spec})
	}
	fromSnapshot := func(restored *v1alpha1.RestoredContainer) func(*world) {
		return func(w *world) {
			w.claim.Spec.SnapshotRef = &v1alpha1.SnapshotReference{Name: "snap-1"}
			w.others[0].(*v1alpha1.Sandbox).Status.Restored = restored
		}
	}
	for line, tt := range map[string]struct {
		change      func(*world)
		code        int
		calls, says string
	}{
		"snapshot a": {
			asIs, 0, take,
			`^snap-1\n.*1.5 MiB.*expires in 7d.*\n.*run shell --snapshot snap-1 --runtime my-agent -n agents\n$`,
		},
		"snapshot s base --keep": {asIs, 0, take, `(?s)^snap-1\n.*is kept.*--snapshot base `},
		"snapshot a slow": {
			unready(
				v1alpha1.SnapshotInfo{Phase: "Running", Reason: v1alpha1.ReasonWaitingForStore, Message: "the store is busy"},
				v1alpha1.SnapshotInfo{Phase: "Running", Reason: v1alpha1.ReasonArchiving, Bytes: 2048}),
			0, take + "; " + take + "; " + take, `^.*the store is busy\n.*2.0 KiB so far\nsnap-1\n`,
		},
		"snapshot a partial": {
			unready(v1alpha1.SnapshotInfo{ID: "snap-1", Phase: "Ready", Message: "/a\x1b was not saved."}),
			0, take, `^snap-1\nWarning: /a\^\[ was not saved.\n`,
		},
		"snapshot a failing": {
			unready(v1alpha1.SnapshotInfo{ID: "snap-1", Phase: "Failed", Reason: "ArchiveFailed", Message: "/a\x1b"}),
			1, take, `^error: snapshot snap-1 failed \(ArchiveFailed\): /a\^\[\n$`,
		},
		"snapshot s":       {secondClaim, 1, "", "session s has the claims a, b: name one"},
		"snapshot nothing": {asIs, 1, "", "no claim or session nothing"},
		"fork s --count 2": {
			asIs, 0, strings.Join([]string{take, acquire, acquire, remove}, "; "),
			`2 of 2\na\na\n.*\n  kubectl sandbox shell a -n agents\n$`,
		},
		"fork a": {
			fails("acquire", apierrors.NewBadRequest("no")), 1,
			strings.Join([]string{take, acquire, remove, "release my-agent-"}, "; "), "^error: no\n$",
		},
		"fork a --count 101": {asIs, 1, "", "--count is 101: give a number from 1 to 100"},
		"snapshots": {
			asIs, 0, "search my-agent",
			`^NAME +ID +SIZE +ORIGIN +AGE +EXPIRES\nbase +snap-1 +1.5 MiB +s +5m +never\n<none> +snap-1 .* in 7d\n$`,
		},
		"snapshots --runtime r": {asIs, 0, "search r", "^There are no snapshots"},
		"snapshots remove base": {asIs, 1, "", `unknown command "remove"`},
		"snapshots delete missing base --runtime r": {
			asIs, 1, "remove r missing; remove r base",
			`^snapshot base is deleted\nerror: .* r has no snapshot "missing"`,
		},
		"shell a -- early": {fromSnapshot(nil), 1, "touch a", "has not been restored"},
		"shell a -- ls": {
			fromSnapshot(&v1alpha1.RestoredContainer{}), 0,
			"touch a; kubectl exec --container=sandbox --stdin box-0 -- ls", "^$",
		},
		"run --snapshot base --mount session": {asIs, 1, "", "--mount needs a workspace"},
	} {
		t.Run(line, func(t *testing.T) {
			w := newWorld(t)
			tt.change(w)
			code, said := w.run(line)
			assert.Equal(t, tt.code, code, said)
			assert.Equal(t, tt.calls, w.calls())
			assert.Regexp(t, tt.says, said)
		})
	}
}
