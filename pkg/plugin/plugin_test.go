package plugin

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	clienttesting "k8s.io/client-go/testing"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/doctortest"
)

func asIs(*world)        {}
func forbidden(w *world) { w.forbidden = true }
func failed(w *world)    { w.claim.Status.Phase, w.claim.Status.SandboxName = v1alpha1.PhaseFailed, "" }

func fails(call string, err error) func(*world) {
	return func(w *world) { w.answers[call] = func() error { return err } }
}

func TestCommands(t *testing.T) {
	const (
		acquire, release = "acquire my-agent shell/default; ", "release my-agent-"
		execute          = "touch a; kubectl exec --container=sandbox --stdin box-0 -- "
		anyShell         = "/bin/sh -c command -v bash >/dev/null && exec bash || exec /bin/sh"
	)
	no := apierrors.NewBadRequest("no")
	for line, tt := range map[string]struct {
		change      func(*world)
		code        int
		calls, says string
	}{
		"run -- ls -n":              {asIs, 0, acquire + execute + "ls -n; " + release, "^$"},
		"run --keep -- ls":          {asIs, 0, acquire + execute + "ls", "kubectl sandbox shell a -n agents"},
		"run --runtime r s -- ls":   {asIs, 0, "acquire r s/default; " + execute + "ls; release r-", "^$"},
		"run -- false":              {fails("kubectl", exec.Command("sh", "-c", "exit 7").Run()), 7, acquire + execute + "false; " + release, "^$"},
		"run -- refused":            {fails("acquire", no), 1, acquire + release, "^error: no\n$"},
		"run -- unreleased":         {fails("release", no), 0, acquire + execute + "unreleased; " + release, "claim a stays until it is idle"},
		"run -- interrupted":        {func(w *world) { w.answers["acquire"] = func() error { w.interrupt(); return no } }, 130, acquire + release, "^$"},
		"shell a":                   {fails("touch", no), 0, execute + anyShell, "may end while you use it"},
		"logs -f a --tail 5":        {asIs, 0, "kubectl logs --container=sandbox box-0 --follow=true --tail=5", "^$"},
		"port-forward a 1:mcp 2":    {asIs, 0, "touch a; kubectl port-forward box-0 1:mcp 2", "^$"},
		"ls":                        {fails("kubectl", exec.ErrNotFound), 1, "kubectl get sandboxclaims.sandbox.omnia", "put it on the PATH"},
		"retry a":                   {failed, 0, "acquire my-agent shell/first mustExist replaces=uid", "claim a is Bound"},
		"release a":                 {asIs, 0, "release a", "claim a ends in 2m"},
		"release --session s":       {asIs, 0, release, "claim a ends in 2m"},
		"why a -o json":             {fails("list", no), 0, "", `(?s)some facts are left out: no.*"summary": "Bound`},
		"mcp":                       {asIs, 0, release, "^$"},
		"mcp r --session s":         {fails("release", no), 0, "release r-", "session s stays until it is idle"},
		"doctor -o yaml":            {asIs, 1, "", "use json"},
		"doctor --timeout 0s":       {asIs, 1, "", "give a positive duration"},
		"doctor --image A":          {asIs, 1, "", `--image is "A"`},
		"mcp --transport ws":        {asIs, 1, "", "give sse"},
		"mcp r s --listen :0":       {asIs, 1, "", "give only the runtime"},
		"key create --expires -1h":  {asIs, 1, "", "--expires is negative"},
		"key create --gateway $(x)": {asIs, 1, "", "write a URL such as"},
		"url a 0":                   {asIs, 1, "", "give a number from 1 to 65535"},
		"url a 80 --expires 25h":    {asIs, 1, "", "from 1s to 24h"},
		"mcp --attached":            {asIs, 1, "", "--attached needs --listen"},
		"mcp --listen nowhere":      {asIs, 1, "", "give --listen a free port"},
		"version --client":          {asIs, 0, "", `^Client Version: v\d+\.\d+\.\d+\n$`},
		"init --image b --name n":   {asIs, 0, "", `(?s)image: b\n.*kind: ToolRegistry.*kind: AgentRuntime.*n-facade\n`},
		"__complete why a":          {asIs, 0, "", "^a\n"},
		"__complete run s":          {asIs, 0, "", "^shell\n"},
		"__complete run --runtime=": {asIs, 0, "", "^my-agent\n"},
		"ls -Aw --context c --as-group g --as-group h": {asIs, 0,
			"kubectl get --as-group=g --as-group=h --context=c --all-namespaces=true --watch=true sandboxclaims.sandbox.omnia", "^$"},
		"why a": {func(w *world) {
			w.others = append(w.others, &corev1.Event{ObjectMeta: named("e"), Type: corev1.EventTypeWarning, Message: "\x1b[2J"})
		}, 0, "", `(?s)Pod: +box-0.*: \^\[\[2J`},
	} {
		t.Run(line, func(t *testing.T) {
			w := newWorld(t)
			tt.change(w)
			code, said := w.run(line)
			assert.Equal(t, tt.code, code)
			assert.Equal(t, tt.calls, w.calls())
			assert.Regexp(t, tt.says, said)
		})
	}
}

func TestRefusals_SayWhatToDo_AndChangeNothing(t *testing.T) {
	for says, tt := range map[string]struct {
		line   string
		change func(*world)
	}{
		"write it as: kubectl sandbox run [SANDBOX] [-- COMMAND]": {"run echo hello", asIs},
		"write it as: kubectl sandbox why CLAIM":                  {"why", asIs},
		"run kubectl sandbox init --apply":                        {"run", func(w *world) { w.runtime.Spec.Sandbox = nil }},
		"has no ToolRegistry: set":                                {"run", func(w *world) { w.runtime.Spec.ToolRegistryRef = nil }},
		"tools does not exist (AgentRuntime my-agent refers":      {"run", func(w *world) { w.registry.Name = "other" }},
		"declares no sandbox":                                     {"run", func(w *world) { w.registry.Spec.Sandboxes = nil }},
		"the sandboxes x, y: name one":                            {"run", func(w *world) { w.registry.Spec.Sandboxes = []omniav1alpha1.RegistrySandbox{{Name: "x"}, {Name: "y"}} }},
		"apply install.yaml":                                      {"run", fails("list", &apimeta.NoKindMatchError{})},
		"kubectl describe apiservice":                             {"run", fails("list", apierrors.NewServiceUnavailable("away"))},
		"the verb create on pods/exec":                            {"run", forbidden},
		"the verb get on pods/log":                                {"logs a", forbidden},
		"the verb create on pods/portforward":                     {"port-forward a 1", forbidden},
		"namespace agents has no claim b":                         {"shell b", asIs},
		"claim a has no pod. It is Failed":                        {"shell a", failed},
		"write . for the working folder":                          {"cp a: .", asIs},
		"write one path as CLAIM:PATH":                            {"cp x y", asIs},
		"has not failed":                                          {"retry a", asIs},
		"has passed its endAt": {"retry a", func(w *world) {
			failed(w)
			w.claim.Status.EndAt = &metav1.Time{Time: w.clock.Now()}
		}},
		"was written by hand":             {"retry a", func(w *world) { failed(w); w.claim.Status.Conditions = nil }},
		"either claim names or --session": {"release a --session s", asIs},
		"choose json or yaml":             {"why a -o wide", asIs},
		`--image is "A:B:C"`:              {"init --apply --image A:B:C", asIs},
		`--name is "A"`:                   {"init --apply --name A", asIs},
		"my-agent, other: choose one with --runtime": {"run", func(w *world) {
			w.others = append(w.others, &omniav1alpha1.AgentRuntime{ObjectMeta: named("other"), Spec: w.runtime.Spec})
		}},
	} {
		t.Run(says, func(t *testing.T) {
			w := newWorld(t)
			tt.change(w)
			code, said := w.run(tt.line)
			assert.Equal(t, 1, code)
			assert.Contains(t, said, says)
			assert.Empty(t, w.calls())
		})
	}
}

func TestShell_KeepsTouchingItsClaim(t *testing.T) {
	w := newWorld(t)
	w.answers["kubectl"] = func() error {
		w.timePassesUntil(func() bool { return strings.Count(w.calls(), "touch a") > 2 })
		return nil
	}
	code, _ := w.run("shell a")
	assert.Zero(t, code)
}

func TestInit_WithoutAServer_GivesUp(t *testing.T) {
	for says, err := range map[string]error{
		"apply install.yaml":      nil,
		"connection refused":      errors.New("connection refused"),
		"not available after 20s": &discovery.ErrGroupDiscoveryFailed{Groups: map[schema.GroupVersion]error{v1alpha1.SchemeGroupVersion: errors.New("stale")}},
	} {
		w, ended := newWorld(t), make(chan string, 1)
		w.served.Resources = w.served.Resources[:1]
		w.served.AddReactor("*", "*", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, err })
		go func() {
			_, said := w.run("init --apply --timeout 20s")
			ended <- said
		}()
		w.timePassesUntil(func() bool { return len(ended) > 0 })
		assert.Contains(t, <-ended, says)
		assert.Empty(t, w.calls())
	}
}

func TestInit_OmniaWithoutSandboxes_SaysWhatIsNeeded(t *testing.T) {
	for line, want := range map[string]int{"init": 0, "init --apply": 1} {
		w := newWorld(t)
		w.served.Spec = doctortest.WithoutSandboxes
		code, out := w.run(line)
		assert.Equal(t, want, code, line)
		assert.Regexp(t, "lack spec.sandbox of AgentRuntime and spec.sandboxes of ToolRegistry.*Upgrade Omnia", out)
		assert.Empty(t, w.calls())
	}
}
