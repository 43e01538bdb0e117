package work

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/pages"
)

const page = "use/work.md"

// agent is how somebody uses a coding agent. Its commands begin as the page has them.
type agent struct {
	api, basePath string
	// script fixes the test, and again continues that conversation.
	script, again, interactive string
	// withoutFlags succeeds and does nothing.
	withoutFlags string
	// questions has, in pairs, what the agent asks at its first start and the keys that answer it.
	questions []string
	prompt    string
}

var agents = map[string]agent{
	"claude": {
		api: "anthropic", interactive: "claude --dangerously-skip-permissions",
		script: "claude --dangerously-skip-permissions -p", again: "claude --dangerously-skip-permissions --continue -p",
		questions: []string{
			"Choose the text style", "Enter", "use this API key", "Enter", "Security notes", "Enter",
			"Trust this folder", "Down", "❯ Yes, I trust", "Enter", "Bypass Permissions mode", "Down", "❯ Yes, I accept", "Enter",
		},
		prompt: "bypass permissions on",
	},
	"codex": {
		api: "openai", basePath: "/v1", interactive: "codex --dangerously-bypass-approvals-and-sandbox",
		script:       "codex exec --dangerously-bypass-approvals-and-sandbox",
		again:        "codex exec --dangerously-bypass-approvals-and-sandbox resume --last",
		withoutFlags: "codex exec --sandbox workspace-write",
		questions: []string{
			"Sign in another way", "3", "Use an OpenAI API key", "Enter", "Detected OPENAI_API_KEY", "Enter",
			"Trust and continue", "Enter",
		},
		prompt: `(?s)Ask Codex.*default · /work`,
	},
	"opencode": {
		api: "openai", basePath: "/v1", interactive: "opencode --model openai/gpt-5",
		script: "opencode run --auto --model openai/gpt-5", again: "opencode run --auto --model openai/gpt-5 --continue",
		prompt: "Ask anything",
	},
}

const fix = "sed -i s/max/sum/ price.py && python3 test_price.py"

// hosts are the mock hosts outside the cluster.
type hosts struct {
	*framework.Tracker
	caFile string
}

func (h hosts) servesModel() *doubles.CodingModel {
	model := &doubles.CodingModel{Key: "key-" + rand.Text(), Command: fix}
	h.Handle(doubles.ModelHost, model)
	return model
}

// TestAgents runs one agent at a time, because each needs a core.
func TestAgents(t *testing.T) {
	p := actor.InstallWithPlugin(t, framework.LocalOverlay)
	require.NoError(t, p.LoadDebianImage(t.Context()))
	require.NoError(t, p.LoadAgentsImage(t.Context()))
	p.Does(installTmux)
	tracker, closeTracker, err := p.OpenTracker(t.Context())
	require.NoError(t, err)
	t.Cleanup(closeTracker)
	h := hosts{tracker, filepath.Join(t.TempDir(), "ca.crt")}
	require.NoError(t, os.WriteFile(h.caFile, []byte(tracker.CABundle), 0o600))
	for name, a := range agents {
		t.Run(name, func(t *testing.T) { a.fixesATest(newDeveloper(p, t), h) })
	}
	t.Run("an API is added", func(t *testing.T) { addsAnAPI(newDeveloper(p, t), h) })
	t.Run("the page", func(t *testing.T) { followsThePage(newDeveloper(p, t), h) })
}

func (a agent) fixesATest(d developer, h hosts) {
	text, err := os.ReadFile(filepath.Join(d.Root, "docs", page))
	require.NoError(d.T, err)
	for _, command := range []string{a.interactive, a.script} {
		assert.Contains(d.T, string(text), strings.ReplaceAll(command, "openai/gpt-5", "PROVIDER/MODEL"))
	}
	model := h.servesModel()
	d.Does(`echo $1 | kubectl sandbox init -n $NS --work --apply --image $2 --api $3 --api-url https://$4 --ca-file $5`,
		model.Key, framework.AgentsImage, a.api, doubles.ModelHost+a.basePath, h.caFile)

	term := d.opensTerminal("work -- " + a.interactive)
	steps := append(slices.Clone(a.questions), a.prompt)
	term.sees(steps[0])
	for ; len(steps) > 1; steps = steps[2:] {
		term.pressesUntil(steps[1], steps[2])
	}
	term.presses("-l", "Fix the test")
	term.sees("Fix the test")
	term.presses("Enter")
	term.sees("Finished")
	assertNoKey(d, model.Key)
	term.killsPlugin()
	term = d.opensTerminal("work -- " + a.interactive)
	d.T.Log(term.sees("Finished"))
	term.presses("-l", "/exit")
	term.sees("/exit")
	term.presses("Enter")
	term.answers(`(?s)M  price.py.*0 added, 1 changed, 0 removed, 0 skipped.*Write these changes`, "no")
	term.sees("exit 0")

	d.fails("python3 -B test_price.py")
	d.runs("work --changes approve -- " + a.script + " 'Mend the zebra test' </dev/null; python3 -B test_price.py")
	assert.Equal(d.T, "M price.py", d.status())
	d.runs("work -- " + a.again + " 'Thanks for the giraffe' </dev/null")
	calls := model.Calls()
	assert.True(d.T, slices.ContainsFunc(calls, func(call doubles.ModelCall) bool {
		return strings.Contains(call.Body, "zebra") && strings.Contains(call.Body, "giraffe")
	}), "the next run has the history")
	for _, call := range calls {
		assert.Equal(d.T, model.Key, call.Key, call.Path)
	}
	d.T.Logf("Calls with the key: %d", len(calls))

	refused := d.runs(`work -- curl -s https://$1/v1/files`, doubles.ModelHost)
	assert.Contains(d.T, refused, "RequestNotAllowed")
	if a.withoutFlags != "" { // as the page warns
		d.runs("git checkout -q .; work --changes approve -- " + a.withoutFlags + " 'Fix the test' </dev/null")
		assert.Empty(d.T, d.status())
	}
}

// addsAnAPI gives OpenCode Anthropic's API, with the key of an existing Secret.
func addsAnAPI(d developer, h hosts) {
	model := h.servesModel()
	d.Does(`kubectl sandbox init -n $NS --work --apply --image $1
		kubectl create secret generic -n $NS keys --from-literal=mine=$2
		kubectl sandbox allow -n $NS --runtime work --api anthropic --api-secret keys:mine --api-url https://$3 --ca-file $4`,
		framework.AgentsImage, model.Key, doubles.ModelHost, h.caFile)
	d.runs(`work --changes approve -- env ANTHROPIC_BASE_URL=https://$1/v1 \
		opencode run --auto --model anthropic/claude-sonnet-4-5 'Fix the test' </dev/null`, doubles.ModelHost)
	assert.Equal(d.T, "M price.py", d.status())
}

// search reads all files that are not the image's, the variables and command line of each process, and all memory
// that it may.
const search = `
import os, re, sys
key, found, read = sys.stdin.read().strip().encode(), {"key": set(), "placeholder": set()}, 0
def look(place, data):
    global read
    read += len(data)
    for name, text in ("key", key), ("placeholder", b"API_KEY=placeholder"):
        if text in data: found[name].add(place)
for top in "/work", "/home", "/tmp", "/etc", "/var", "/run", "/dev/shm", "/.omnia":
    for folder, _, names in os.walk(top):
        for name in [os.path.join(folder, n) for n in names]:
            if os.path.isfile(name) and os.access(name, os.R_OK): look("files", open(name, "rb").read())
for pid in [p for p in os.listdir("/proc") if p.isdigit() and int(p) != os.getpid()]:
    try:
        look("variables", open(f"/proc/{pid}/environ", "rb").read() + open(f"/proc/{pid}/cmdline", "rb").read())
        memory = open(f"/proc/{pid}/mem", "rb", 0)
        for start, end in re.findall(r"(?m)^(\w+)-(\w+) rw", open(f"/proc/{pid}/maps").read()):
            for at in range(int(start, 16), min(int(end, 16), int(start, 16) + 2**28), 2**24):
                look("memory", os.pread(memory.fileno(), min(2**24 + 99, int(end, 16) - at), at))
    except OSError: pass
print({name: sorted(places) for name, places in found.items()}, "in", read >> 20, "MiB")`

// assertNoKey takes the placeholder as its control.
func assertNoKey(d developer, key string) {
	assert.Regexp(d.T, `'key': \[\], 'placeholder': \[.*'variables'`, d.Prints(`echo $1 |
		kubectl sandbox shell -n $NS $(kubectl get sbclaim -n $NS -o jsonpath={..metadata.name}) -- python3 -c "$2"`, key, search))
	assert.NotContains(d.T, d.Does("kubectl get pods,sbclaim,sandboxes.sandbox.omnia,connections -n $NS -o yaml"), key)
}

// followsThePage installs Claude Code in an image without it, from a registry that has the real packages.
func followsThePage(d developer, h hosts) {
	model := h.servesModel()
	h.Handle(doubles.PackagesHost, npmRegistry(d))
	pages.Follows(d.Person, page, d.inShop(`export ANTHROPIC_API_KEY=`+model.Key),
		"node:24", framework.DebianImage,
		"--api anthropic", "--api anthropic --api-url https://"+doubles.ModelHost+" --ca-file "+h.caFile,
		"-- claude", "-- env CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC=1 claude")
	assert.Equal(d.T, "M price.py", d.status())
}

// npmRegistry serves Claude Code's packages for this machine.
func npmRegistry(d developer) http.Handler {
	folder := d.T.TempDir()
	archives := d.Does(`cd "$1"; version=$(node -p 'require(process.env.TESTDATA + "/agents/package.json").dependencies[process.argv[1]]' $2)
		npm pack --silent --prefer-offline $2@$version $2-linux-$(node -p process.arch)@$version`, folder, "@anthropic-ai/claude-code")
	registry := http.NewServeMux()
	registry.Handle("/archives/", http.StripPrefix("/archives", http.FileServer(http.Dir(folder))))
	for archive := range strings.FieldsSeq(archives) {
		var manifest map[string]any
		text := d.Does(`tar -xOf "$1" package/package.json`, filepath.Join(folder, archive))
		require.NoError(d.T, json.Unmarshal([]byte(text), &manifest))
		manifest["dist"] = map[string]string{"tarball": "https://" + doubles.PackagesHost + "/archives/" + archive}
		name, version := fmt.Sprint(manifest["name"]), fmt.Sprint(manifest["version"])
		registry.HandleFunc("/"+strings.Replace(name, "/", "%2f", 1), func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(map[string]any{
				"name": name, "dist-tags": map[string]string{"latest": version}, "versions": map[string]any{version: manifest},
			})
		})
	}
	return registry
}
