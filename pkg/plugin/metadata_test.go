package plugin

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// withRuns adds the claims of two runs. The claim a has no metadata.
func withRuns(t *testing.T) *world {
	w := newWorld(t)
	add := func(namespace, name, runtime string, metadata map[string]string) {
		claim := &v1alpha1.SandboxClaim{ObjectMeta: named(name)}
		claim.Namespace = namespace
		claim.UID = types.UID("uid-" + name)
		claim.Spec.AgentRuntimeRef = &v1alpha1.AgentRuntimeReference{Name: runtime}
		claim.Spec.Metadata = metadata
		w.others = append(w.others, claim)
	}
	add("agents", "b", "my-agent", map[string]string{"run": "1", "task": "x,y=z"})
	add("agents", "c", "other", map[string]string{"run": "1", "task": ""})
	add("agents", "d", "my-agent", map[string]string{"run": "2"})
	add("elsewhere", "e", "my-agent", map[string]string{"run": "1"})
	return w
}

func TestLs_ByMetadata_HasKubectlPrintTheMatches(t *testing.T) {
	const fromInput = "--ignore-not-found --filename=-"
	for flags, want := range map[string]struct{ names, args string }{
		"--metadata run=1":                       {"bc", fromInput},
		"--metadata run=1 -A -o wide":            {"bce", "--all-namespaces=true --output=wide " + fromInput},
		"--metadata run=1 --metadata task=x,y=z": {"b", fromInput},
		"--metadata task=":                       {"c", fromInput},
		"--metadata run=3":                       {"", "--field-selector=metadata.name= sandboxclaims.sandbox.omnia"},
	} {
		w := withRuns(t)
		code, said := w.run("ls " + flags)
		assert.Zero(t, code, said)
		assert.Equal(t, "kubectl get "+want.args, w.calls())
		var names []string
		for _, match := range regexp.MustCompile(`"name":"(\w+)"`).FindAllStringSubmatch(said, -1) {
			names = append(names, match[1])
		}
		assert.Equal(t, want.names, strings.Join(names, ""), flags)
	}
}

func TestRelease_ByMetadata_ReleasesOnlyTheMatches_ByTheirUID(t *testing.T) {
	for flags, want := range map[string][]v1alpha1.SandboxReleaseSpec{
		"run=1":                       {{UID: "uid-b"}, {UID: "uid-c"}},
		"run=1 --runtime other --now": {{UID: "uid-c", Now: true}},
		"run=3":                       nil,
	} {
		w := withRuns(t)
		code, said := w.run("release --metadata " + flags)
		assert.Zero(t, code, said)
		assert.Equal(t, want, w.released)
		assert.Equal(t, want == nil, said == "nothing to release\n")
	}
}

func TestRelease_ByMetadata_GoesOnAfterAnError(t *testing.T) {
	replaced := apierrors.NewConflict(v1alpha1.Resource("sandboxclaims"), "b", errors.New("replaced"))
	for says, tt := range map[string]struct {
		err  error
		code int
	}{"claim b has already ended": {replaced, 0}, "claim b: no\nclaim c: no": {errors.New("no"), 1}} {
		w := withRuns(t)
		fails("release", tt.err)(w)
		code, said := w.run("release --metadata run=1")
		assert.Equal(t, tt.code, code)
		assert.Contains(t, said, says)
		assert.Equal(t, "release b; release c", w.calls())
	}
}

func TestMetadata_BadFlags_SelectNothing(t *testing.T) {
	for line, want := range map[string]string{
		"release --metadata=":                       "write it as KEY=VALUE",
		"release --metadata run":                    "write it as KEY=VALUE",
		"release --metadata =1":                     "write it as KEY=VALUE",
		"release --metadata run=1 --metadata run=2": `the key "run" twice`,
		"release a --metadata run=1":                "either claim names or --session or --metadata",
		"release --session s --metadata run=1":      "either claim names or --session or --metadata",
		"ls --metadata run":                         "write it as KEY=VALUE",
		"ls a --metadata run=1":                     "cannot be combined",
		"ls -w --metadata run=1":                    "cannot be combined",
		"ls --sort-by .spec --metadata run=1":       "cannot be combined",
		"ls --sessions --metadata run=1":            "cannot be combined",
	} {
		w := withRuns(t)
		code, said := w.run(line)
		assert.Equal(t, 1, code, line)
		assert.Contains(t, said, want, line)
		assert.Empty(t, w.calls(), line)
	}
}
