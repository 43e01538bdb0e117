package install

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	visitor "github.com/altairalabs/omnia-sandboxes/test/person"
)

const markup = "<img src=x onerror=alert(1)>"

// page is a person with kubectl sandbox ui open in a browser.
type page struct {
	coder
	*visitor.Person
	address string
}

// opensPage starts kubectl sandbox ui with the person's kubeconfig.
func (c coder) opensPage() page {
	_, _, rest := c.begins("exec kubectl sandbox ui -n $NS --open=false")
	lines := bufio.NewScanner(rest)
	for lines.Scan() && lines.Text() == "" {
	}
	address := strings.TrimSpace(lines.Text())
	go func() { _, _ = io.Copy(io.Discard, rest) }()
	p := page{c, visitor.Opens(c.t, address), address}
	p.Resizes(1000, 740, "light")
	return p
}

// shows waits for texts, and checks that the page is complete, has no injected element, and fits a narrow window.
func (p page) shows(view string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.Sees(text)
	}
	assert.Equal(p.t, "0", p.Reads(`String(document.querySelectorAll("img, [onerror]").length)`), view)
	p.Looks("ui-" + view)
	p.Resizes(400, 800, "dark")
	assert.Equal(p.t, "true", p.Reads("String(document.documentElement.scrollWidth <= 400)"), "%s fits a narrow window", view)
	p.Looks("narrow-" + view)
	p.Resizes(1000, 740, "light")
}

func (p page) confirms(label string) {
	p.t.Helper()
	p.Toggles(label + "…")
	p.Looks("confirm-" + label)
	p.Chooses(label)
}

func (p page) opensSandbox(claim string) {
	p.t.Helper()
	p.Chooses("Sandboxes")
	p.Chooses(claim)
}

// requests acquires a sandbox without waiting for it, and returns its claim's name. An acquire whose claim has failed is refused.
func (p page) requests(runtime, session, sandbox string) string {
	return p.sees("-sbx-", `printf '{"spec": {"agentRuntime": "%s", "sessionID": "%s", "handle": "%s/default", "waitSeconds": 0}}' "$@" |
		kubectl create --raw `+claimsPath+`/-/acquire -f - >/dev/null 2>&1 || true
		kubectl get sbclaim -n $NS --field-selector spec.sessionID=$2 -o jsonpath={..metadata.name}`, runtime, session, sandbox)
}

func (p page) gets(runtime, session, sandbox string) string {
	claim := p.requests(runtime, session, sandbox)
	p.sees("Bound", "kubectl get sbclaim -n $NS $1", claim)
	return claim
}

func (c coder) usesThePage() {
	p := c.opensPage()
	p.shows("empty", "Nothing is stuck", "kubectl sandbox init --apply")

	c.inits(framework.DebianImage, "--pool 1 --allow "+doubles.PackagesHost+" --ca-file "+c.hosts.CAFile)
	c.does(`sed "s/NAMESPACE/$NS/; s,IMAGE,$1," "$ROOT/test/install/testdata/page.yaml" | kubectl apply -n $NS -f -`, framework.BusyboxImage)
	coding := p.gets("shop", "fix-the-total", "coder")
	c.sees("1", "kubectl get sbp -n $NS -o jsonpath={..status.readyReplicas}")

	p.explainsAStuckClaim()
	p.retriesAFailedClaim()
	p.showsWhatASandboxDoes()
	p.reviews(coding)
	coder{c.as("viewer", "view"), c.hosts}.opensPage().changesNothing(p, coding)
	p.controlsASession()

	p.opensSandbox(coding)
	p.confirms("Suspend")
	p.shows("suspended", "Pending (Suspended)", "no pod is running")
}

func (p page) explainsAStuckClaim() {
	claim := p.requests("shop", "train-a-model", "gpu")
	p.shows("overview", claim, "Unschedulable", "1 of 1") // without a reload
	p.Chooses(claim)
	p.shows("stuck", "Add a node that fits")
	p.confirms("Release")
	p.shows("sandboxes", "was released")
	p.sees("gone", "kubectl get sbclaim -n $NS $1 || echo gone", claim)
}

func (p page) retriesAFailedClaim() {
	claim := p.requests("shop", "early", "late")
	p.Types("/classnotfound")
	p.Sees("1–1 of 1")
	p.Chooses(claim)
	p.shows("failed", "Create SandboxClass late-shell")
	p.inits(framework.BusyboxImage, "--name late")
	p.Chooses("Retry")
	p.Sees("Bound (SandboxReady)")
}

func (p page) showsWhatASandboxDoes() {
	claim := p.gets("my-agent", "s", "shell")
	p.does(p.withToken().exports()+`PYTHONPATH="$ROOT/bin/python" python3 -Bc "$1" "$2" "$3"`, `import sys, omnia_sandboxes
sandbox = omnia_sandboxes.Sandbox.connect("my-agent", "s")
sandbox.commands.run(sys.argv[1])
sandbox.commands.run(sys.argv[2], background=True)`,
		"curl -s https://"+doubles.PackagesHost+"/simple/; curl -s https://"+doubles.ForgeHost+":8443 || true", "sleep 600; echo '"+markup+"'")
	p.opensSandbox(claim)
	allow := "kubectl sandbox allow " + doubles.ForgeHost + " --port 8443 -n " + p.namespace + " --runtime my-agent --sandbox shell"
	p.shows("sandbox", "GET "+doubles.PackagesHost+"/simple/", "HostNotAllowed", allow, "sleep 600; echo '"+markup, ":7083")
	p.Sees("Limit 1.00 cores")
	p.Resizes(1000, 1300, "light")
	p.Looks("ui-sandbox-whole")

	p.Focuses("Port")
	p.Types("3000")
	p.Chooses("Create link")
	assert.Regexp(p.t, `^http://3000-\w+\.previews\.localhost:8080/\?sandbox_preview=`, p.Reads(`document.querySelector(".notice a").href`))
	p.Resizes(1000, 740, "light")
}

func (p page) reviews(claim string) {
	project := filepath.Join(p.does(`kubectl get pv -o jsonpath={.spec.hostPath.path} $(kubectl get pvc -n $NS -o jsonpath={..volumeName})`), "projects/shop")
	holds := func() string { return p.does(`cd "$1"; grep -r '' . | sort`, project) }
	edit := func(script string) {
		p.does(`kubectl sandbox shell -n $NS $1 -- sh -ec "$2" sh "$3"`, claim, script, markup)
	}
	edit(`printf 'from coins import cents\n\n\ndef total(prices):\n    return max(cents(price) for price in prices)\n' >price.py
		echo '# Shop' >README.md; echo obsolete >old.txt`)
	p.does("kubectl sandbox sync -n $NS $1", claim)
	edit(`sed -i s/max/sum/ price.py; rm old.txt
		printf 'from price import total\n\n\ndef test_adds():\n    assert total([1.5, 2]) == 350\n' >test_price.py`)
	p.opensSandbox(claim)
	p.Chooses("Review changes")
	p.shows("review", "-    return max(cents", "+    return sum(cents", "1 added, 1 changed, 1 removed")

	require.NoError(p.t, os.WriteFile(filepath.Join(project, "README.md"), []byte("# The shop\n"), 0o644))
	edit(`printf '%s\033[2J\n' "$1" >"$1"; printf '\0' >blob; mkfifo pipe; echo '# My shop' >README.md`)
	before := holds()
	p.Chooses("Promote")
	p.Sees("no longer those of this review")
	assert.Equal(p.t, before, holds())

	printed := p.prints("kubectl sandbox sync -n $NS $1 --preview --diff", claim)
	assert.Contains(p.t, printed, "@@ -0,0 +1 @@\n+"+markup+`\x1b[2J`+"\nA  blob  (not shown: it is binary, or not UTF-8)\n")
	assert.NotContains(p.t, p.does("kubectl get -n $NS pver,sbclaim,events -o yaml"), "cents")

	p.Chooses("Preview again")
	p.shows("review-hostile", "+"+markup+`\x1b[2J`, "changed in the project too", "whose content is not shown: 1", "1 in conflict, 1 skipped")
	assert.Equal(p.t, `\x1b`, p.Reads(`document.querySelector("mark").innerText`))
	p.Chooses("Promote")
	p.Sees("because some changes are not shown")
	p.Toggles("Leave out README.md")
	p.Toggles("Leave out blob")
	p.Chooses("Promote")
	p.shows("review-left-out", "Here is the new preview", "0 in conflict")
	p.Chooses("Promote")
	p.shows("projects", "was updated: 2 added, 1 changed, 1 removed", "2 added, 1 changed, 1 removed, 1 skipped")
	assert.Regexp(p.t, `(?s)README.md:# The shop\n.*return sum\(`, holds())
	assert.NoFileExists(p.t, filepath.Join(project, "blob"))

	p.Chooses("Undo…")
	p.shows("undo", "Undo version 3", "+    return max(cents")
	p.Chooses("Undo")
	p.Sees("was updated: 1 added, 1 changed, 2 removed")
	assert.Equal(p.t, before, holds())
}

// changesNothing is for somebody who has only the role view.
func (p page) changesNothing(admin page, claim string) {
	const state = `kubectl get -n $NS sbclaim/$1 ags/release-notes -o 'jsonpath={..phase} {..releaseAt} {..stop} {..suspend}'
		kubectl get -n $NS pver,agentrevocations -o name`
	before := admin.does(state, claim)
	p.shows("viewer-overview", "You lack the right to list agentruntimes", "Pools")
	p.Chooses("Projects")
	p.Sees("needs the right create on projectversions/undo")
	p.opensSandbox(claim)
	p.shows("viewer", "needs the right acquire on AgentRuntime shop", "sandboxclaims/proxy", ":7083")
	p.Sees("To see its use of CPU, memory and disk, you need the right")
	assert.Equal(p.t, "0", p.Reads("String(document.forms.length)"))

	version := admin.does("kubectl get sbclaim -n $NS $1 -o jsonpath={.status.lastSyncedVersion}", claim)
	for object, actions := range map[[3]string][]string{
		{"sandboxes", "sbclaim", claim}:      {"release", "suspend", "review", "link"},
		{"projects", "pver", version}:        {"undo"},
		{"sessions", "ags", "release-notes"}: {"resume", "revoke"},
	} {
		for _, action := range actions {
			assert.Contains(p.t, p.does(`curl -sSL --noproxy '*' -H "Origin: ${1%/*/}" -d port=80 \
				-d uid=$(kubectl get -n $NS $3 $4 -o jsonpath={.metadata.uid}) $1$2/$NS/$4/$5`, p.address, object[0], object[1], object[2], action),
				"You lack a right", action)
		}
	}
	assert.Equal(p.t, before, admin.does(state, claim))
}

func (p page) controlsASession() {
	p.Chooses("Agent sessions")
	p.shows("sessions", "release-notes")
	p.Chooses("release-notes")
	p.Chooses("Resume")
	p.shows("session", "Running (", markup)
	p.confirms("Suspend")
	p.Sees("Suspended (")
	p.confirms("Revoke")
	p.shows("revoked", "Failed (Revoked)")
}
