package plugin

import (
	"context"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
)

type versions struct {
	sandboxv1alpha1.ProjectVersionInterface
	world *world
}

func (w *world) RESTClient() rest.Interface { return w.rest }

func (w *world) ProjectVersions(string) sandboxv1alpha1.ProjectVersionInterface {
	return versions{world: w}
}

func (w *world) Sync(_ context.Context, name string, body *v1alpha1.SandboxSync, _ metav1.CreateOptions) (*v1alpha1.SandboxSync, error) {
	return w.promote("sync", name, body)
}

func (v versions) Undo(_ context.Context, name string, body *v1alpha1.SandboxSync, _ metav1.CreateOptions) (*v1alpha1.SandboxSync, error) {
	return v.world.promote("undo", name, body)
}

func (v versions) Retry(_ context.Context, name string, body *v1alpha1.SandboxSync, _ metav1.CreateOptions) (*v1alpha1.SandboxSync, error) {
	return v.world.promote("retry", name, body)
}

func (v versions) Approve(_ context.Context, name string, body *v1alpha1.SandboxSync,
	_ metav1.CreateOptions) (*v1alpha1.SandboxSync, error) {
	return v.world.promote("approve", name, body)
}

func (v versions) Reject(_ context.Context, name string, body *v1alpha1.SandboxSync,
	_ metav1.CreateOptions) (*v1alpha1.SandboxSync, error) {
	return v.world.promote("reject", name, body)
}

func (w *world) promote(action, name string, body *v1alpha1.SandboxSync) (*v1alpha1.SandboxSync, error) {
	body.Status = v1alpha1.SandboxSyncStatus{Version: "shop-2", ProjectVersionStatus: w.promoted}
	how := body.Spec.PromotionOptions
	sent := fmt.Sprintf("{%t %s %s %v}", how.Preview, how.Expect, how.Conflicts, how.Exclude)
	if len(how.Paths) > 0 || how.Reason != "" {
		sent += fmt.Sprint(how.Paths, how.Reason)
	}
	return body, w.call(action, name, sent)
}

func TestWorkspaceCommands(t *testing.T) {
	const plain, use = " {false   []}", "; touch a; kubectl exec --container=sandbox --stdin box-0 -- ls; release my-agent-"
	ends := func(phase v1alpha1.PromotionPhase, reason string) func(*world) {
		return func(w *world) { w.promoted.Phase, w.promoted.Reason, w.promoted.Message = phase, reason, "a\nb" }
	}
	for line, tt := range map[string]struct {
		change      func(*world)
		code        int
		calls, says string
	}{
		"run --mount project=a=b -- ls": {asIs, 0, "acquire my-agent shell/default project=a=b" + use, "^$"},
		"run --mount session -- ls":     {asIs, 0, "acquire my-agent shell/default session=" + use, "^$"},
		"run --mount project":           {asIs, 1, "", "write --mount as ROLE=ID"},
		"run --mount=":                  {asIs, 1, "", "write --mount as ROLE=ID"},
		"sync a":                        {asIs, 0, "sync a" + plain, `^M  main.go\nCompleted: 0 added, 1 changed.*\n.*undo shop-2 -n agents\n$`},
		"sync a --preview":              {asIs, 0, "sync a {true   []}", `^M  main.go\nPreview: .*\n.*--expect 9f\n$`},
		"sync a --expect=":              {asIs, 1, "", "--expect is empty"},
		"ui --listen 0.0.0.0:0":         {asIs, 1, "", "give a loopback address"},
		"ui --listen :0":                {asIs, 1, "", "give a loopback address"},
		"sync a --diff":                 {asIs, 1, "", "add --preview"},
		"sync old --preview --diff":     {asIs, 1, "sync old {true   []}", "^error: fetching the diff .* ended without one"},
		"sync many":                     {func(w *world) { w.promoted.Added = 300 }, 0, "sync many" + plain, "Not listed: 300 more"},
		"sync same":                     {func(w *world) { w.promoted.Changed = 0 }, 0, "sync same" + plain, "no file had to be changed"},
		"sync both":                     {ends("Refused", "Conflicts"), 1, "sync both" + plain, `^M  main.go\nerror: .*Refused \(Conflicts\): "a\\nb"\n.*--keep-both`},
		"retry-version v":               {ends("Failed", "VolumeFull"), 1, "retry v" + plain, `Failed \(VolumeFull\).*\nThe project is unchanged.\n$`},
		"undo lost":                     {fails("undo", io.EOF), 1, "undo lost" + plain, "may have begun"},
		"undo pver/v":                   {asIs, 1, "", "without its kind"},

		"undo v --expect 9f --keep-both --exclude a,b --exclude c": {asIs, 0, "undo v {false 9f KeepBoth [a,b c]}", "Completed"},
		"approve p --expect 9f --accept-unseen ./a src/": {asIs, 0, "approve p {false 9f  []}[a src]",
			"Completed"},

		"sync gated": {func(w *world) { w.promoted.ProposedIn = "shop-1" }, 0, "sync gated" + plain,
			`(?s)is unchanged.*review shop-1 -n agents\n$`},
		"approve p":                       {asIs, 1, "", "--expect is missing"},
		"reject p --reason no":            {asIs, 0, "reject p" + plain + "[]no", "Rejected proposal p"},
		"reject p":                        {asIs, 1, "", "--reason is missing"},
		"review":                          {asIs, 0, "", "No proposals are waiting"},
		"review --patch":                  {asIs, 1, "", "name it, or its project"},
		"review typo":                     {asIs, 1, "", `no proposal or project "typo"`},
		"project push . typo":             {asIs, 1, "", `no SandboxProject "typo"`},
		"init --project Shop":             {asIs, 1, "", `--project is "Shop"`},
		"init --project shop --full-root": {asIs, 1, "", "workspace: Forbidden: cannot be combined with fullRoot"},
		"sync interrupted": {func(w *world) {
			w.promoted.Phase, w.answers["sync"] = "Running", func() error { w.interrupt(); return nil }
		}, 130, "sync interrupted" + plain, `^Running: shop-2\n.*kubectl get pver shop-2 -n agents`},
		"__complete undo s": {func(w *world) {
			preview := &v1alpha1.ProjectVersion{ObjectMeta: named("shop-0")}
			preview.Spec.Preview = true
			w.others = append(w.others, preview, &v1alpha1.ProjectVersion{ObjectMeta: named("shop-1")})
		}, 0, "", "^shop-1\n:"},
	} {
		t.Run(line, func(t *testing.T) {
			w := newWorld(t)
			w.promoted = v1alpha1.ProjectVersionStatus{Phase: "Completed", Digest: "9f", Changed: 1,
				Changes: []v1alpha1.ProjectChange{{Path: "main.go", Action: "Changed"}}}
			tt.change(w)
			code, out := w.run(line)
			assert.Equal(t, tt.code, code)
			assert.Equal(t, tt.calls, w.calls())
			assert.Regexp(t, tt.says, out)
		})
	}
}

func TestSync_HostileNames_AreQuoted(t *testing.T) {
	w := newWorld(t)
	w.promoted = v1alpha1.ProjectVersionStatus{Phase: "Completed", Changes: []v1alpha1.ProjectChange{
		{Action: "Conflict", Path: "a\nD  b"}, {Action: "Added", Path: "\u202eog.sh"}, {Action: "Removed", Path: "größe"},
		{Action: "Changed", Path: "x  (harmless)"}, {Action: "Skipped", Path: "\x1b[2J", Note: "to \x9b"}, {Action: "\a", Path: "y"},
	}}
	_, out := w.run("sync a")
	assert.Contains(t, out, `U  "a\nD  b"
A  "\u202eog.sh"
D  größe
M  "x  (harmless)"
!  "\x1b[2J"  ("to \x9b")
?  y
`)
}
