package codingagent

import (
	"os"
	"path/filepath"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/ui"
)

func confirms(p ui.Page, label string) {
	p.T.Helper()
	p.Toggles(label + "…")
	p.Looks("confirm-" + label)
	p.Chooses(label)
}

func opensSandbox(p ui.Page, claim string) {
	p.T.Helper()
	p.Chooses("Sandboxes")
	p.Chooses(claim)
}

// requests acquires a sandbox without waiting for it, and returns its claim's name. An acquire whose claim has failed is refused.
func requests(p ui.Page, runtime, session, sandbox string) string {
	return p.Coder.Sees("-sbx-", `printf '{"spec": {"agentRuntime": "%s", "sessionID": "%s", "handle": "%s/default", "waitSeconds": 0}}' "$@" |
		kubectl create --raw `+actor.ClaimsPath+`/-/acquire -f - >/dev/null 2>&1 || true
		kubectl get sbclaim -n $NS --field-selector spec.sessionID=$2 -o jsonpath={..metadata.name}`, runtime, session, sandbox)
}

func gets(p ui.Page, runtime, session, sandbox string) string {
	claim := requests(p, runtime, session, sandbox)
	p.Coder.Sees("Bound", "kubectl get sbclaim -n $NS $1", claim)
	return claim
}

func usesThePage(c actor.Coder) {
	p := ui.Opens(c)
	p.Shows("empty", "Nothing is stuck", "kubectl sandbox init --apply")

	c.Inits(framework.DebianImage, "--pool 1 --allow "+doubles.PackagesHost+" --ca-file "+c.Hosts.CAFile)
	c.Does(`sed "s/NAMESPACE/$NS/; s,IMAGE,$1," "$TESTDATA/page.yaml" | kubectl apply -n $NS -f -`,
		framework.BusyboxImage)
	coding := gets(p, "shop", "fix-the-total", "coder")
	c.Sees("1", "kubectl get sbp -n $NS -o jsonpath={..status.readyReplicas}")

	explainsAStuckClaim(p)
	retriesAFailedClaim(p)
	showsWhatASandboxDoes(p)
	reviews(p, coding)
	changesNothing(ui.Opens(c.As("viewer", "view")), p, coding)
	controlsASession(p)

	opensSandbox(p, coding)
	confirms(p, "Suspend")
	p.Shows("suspended", "Pending (Suspended)", "no pod is running")
}

func explainsAStuckClaim(p ui.Page) {
	claim := requests(p, "shop", "train-a-model", "gpu")
	p.Shows("overview", claim, "Unschedulable", "1 of 1") // without a reload
	p.Chooses(claim)
	p.Shows("stuck", "Add a node that fits")
	confirms(p, "Release")
	p.Shows("sandboxes", "was released")
	p.Coder.Sees("gone", "kubectl get sbclaim -n $NS $1 || echo gone", claim)
}

func retriesAFailedClaim(p ui.Page) {
	claim := requests(p, "shop", "early", "late")
	p.Types("/classnotfound")
	p.Sees("1–1 of 1")
	p.Chooses(claim)
	p.Shows("failed", "Create SandboxClass late-shell")
	p.Inits(framework.BusyboxImage, "--name late")
	p.Chooses("Retry")
	p.Sees("Bound (SandboxReady)")
}

func showsWhatASandboxDoes(p ui.Page) {
	claim := gets(p, "my-agent", "s", "shell")
	p.Does(p.WithToken().Exports()+`PYTHONPATH="$ROOT/bin/python" python3 -Bc "$1" "$2" "$3"`, `import sys, omnia_sandboxes
sandbox = omnia_sandboxes.Sandbox.connect("my-agent", "s")
sandbox.commands.run(sys.argv[1])
sandbox.commands.run(sys.argv[2], background=True)`,
		"curl -s https://"+doubles.PackagesHost+"/simple/; curl -s https://"+doubles.ForgeHost+" || true", "sleep 600; echo '"+ui.Markup+"'")
	opensSandbox(p, claim)
	allow := "kubectl sandbox allow " + doubles.ForgeHost + " -n " + p.NS + " --runtime my-agent --sandbox shell"
	p.Shows("sandbox", "GET "+doubles.PackagesHost+"/simple/", "HostNotAllowed", allow, "sleep 600; echo '"+ui.Markup, ":7083")
	p.Sees("Limit 1.00 cores")
	p.Resizes(1000, 1300, "light")
	p.Looks("ui-sandbox-whole")

	p.Focuses("Port")
	p.Types("3000")
	p.Chooses("Create link")
	assert.Regexp(p.T, `^http://3000-\w+\.previews\.localhost:8080/\?sandbox_preview=`, p.Reads(`document.querySelector(".notice a").href`))
	p.Resizes(1000, 740, "light")
}

func reviews(p ui.Page, claim string) {
	project := filepath.Join(p.Does(`kubectl get pv -o jsonpath={.spec.hostPath.path} $(kubectl get pvc -n $NS -o jsonpath={..volumeName})`), "projects/shop")
	holds := func() string { return p.Does(`cd "$1"; grep -r '' . | sort`, project) }
	edit := func(script string) {
		p.Does(`kubectl sandbox shell -n $NS $1 -- sh -ec "$2" sh "$3"`, claim, script, ui.Markup)
	}
	edit(`printf 'from coins import cents\n\n\ndef total(prices):\n    return max(cents(price) for price in prices)\n' >price.py
		echo '# Shop' >README.md; echo obsolete >old.txt`)
	p.Does("kubectl sandbox sync -n $NS $1", claim)
	edit(`sed -i s/max/sum/ price.py; rm old.txt
		printf 'from price import total\n\n\ndef test_adds():\n    assert total([1.5, 2]) == 350\n' >test_price.py`)
	opensSandbox(p, claim)
	p.Chooses("Review changes")
	p.Shows("review", "-    return max(cents", "+    return sum(cents", "1 added, 1 changed, 1 removed")

	require.NoError(p.T, os.WriteFile(filepath.Join(project, "README.md"), []byte("# The shop\n"), 0o644))
	edit(`printf '%s\033[2J\n' "$1" >"$1"; printf '\0' >blob; mkfifo pipe; echo '# My shop' >README.md`)
	before := holds()
	p.Chooses("Promote")
	p.Sees("no longer those of this review")
	assert.Equal(p.T, before, holds())

	printed := p.Prints("kubectl sandbox sync -n $NS $1 --preview --diff", claim)
	assert.Contains(p.T, printed, "@@ -0,0 +1 @@\n+"+ui.Markup+`\x1b[2J`+"\nA  blob  (not shown: it is binary, or not UTF-8)\n")
	assert.NotContains(p.T, p.Does("kubectl get -n $NS pver,sbclaim,events -o yaml"), "cents")

	p.Chooses("Preview again")
	p.Shows("review-hostile", "+"+ui.Markup+`\x1b[2J`, "changed in the project too", "whose content is not shown: 1", "1 in conflict, 1 skipped")
	assert.Equal(p.T, `\x1b`, p.Reads(`document.querySelector("mark").innerText`))
	p.Chooses("Promote")
	p.Sees("because some changes are not shown")
	p.Toggles("Leave out README.md")
	p.Toggles("Leave out blob")
	p.Chooses("Promote")
	p.Shows("review-left-out", "Here is the new preview", "0 in conflict")
	p.Chooses("Promote")
	p.Shows("projects", "was updated: 2 added, 1 changed, 1 removed", "2 added, 1 changed, 1 removed, 1 skipped")
	assert.Regexp(p.T, `(?s)README.md:# The shop\n.*return sum\(`, holds())
	assert.NoFileExists(p.T, filepath.Join(project, "blob"))

	p.Chooses("Undo…")
	p.Shows("undo", "Undo version 3", "+    return max(cents")
	p.Chooses("Undo")
	p.Sees("was updated: 1 added, 1 changed, 2 removed")
	assert.Equal(p.T, before, holds())
}

// changesNothing is for somebody who has only the role view.
func changesNothing(p ui.Page, admin ui.Page, claim string) {
	const state = `kubectl get -n $NS sbclaim/$1 ags/release-notes -o 'jsonpath={..phase} {..releaseAt} {..stop} {..suspend}'
		kubectl get -n $NS pver,agentrevocations -o name`
	before := admin.Does(state, claim)
	p.Shows("viewer-overview", "Runtimes", "my-agent")
	p.Chooses("Projects")
	p.Sees("needs the right create on projectversions/undo")
	opensSandbox(p, claim)
	p.Shows("viewer", "needs the right acquire on AgentRuntime shop", "sandboxclaims/proxy", ":7083")
	p.Sees("To see its use of CPU, memory and disk, you need the right")
	assert.Equal(p.T, "0", p.Reads("String(document.forms.length)"))

	version := admin.Does("kubectl get sbclaim -n $NS $1 -o jsonpath={.status.lastSyncedVersion}", claim)
	for object, actions := range map[[3]string][]string{
		{"sandboxes", "sbclaim", claim}:      {"release", "suspend", "review", "link"},
		{"projects", "pver", version}:        {"undo"},
		{"sessions", "ags", "release-notes"}: {"resume", "revoke"},
	} {
		for _, action := range actions {
			assert.Contains(p.T, p.Does(`curl -sSL --noproxy '*' -H "Origin: ${1%/*/}" -d port=80 \
				-d uid=$(kubectl get -n $NS $3 $4 -o jsonpath={.metadata.uid}) $1$2/$NS/$4/$5`, p.Address, object[0], object[1], object[2], action),
				"You lack a right", action)
		}
	}
	assert.Equal(p.T, before, admin.Does(state, claim))
}

func controlsASession(p ui.Page) {
	p.Chooses("Agent sessions")
	p.Shows("sessions", "release-notes")
	p.Chooses("release-notes")
	p.Chooses("Resume")
	p.Shows("session", "Running (", ui.Markup)
	confirms(p, "Suspend")
	p.Sees("Suspended (")
	confirms(p, "Revoke")
	p.Shows("revoked", "Failed (Revoked)")
}
