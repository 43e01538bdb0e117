package approval

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/ui"
)

// TestApproval uses projects that require approval, in real pods.
func TestApproval(t *testing.T) {
	actor.NewCoder(t).RunsInParallel(map[string]func(actor.Coder){
		"no way around it":     findsNoWayAroundApproval,
		"two agents, one file": mergesTwoAgents,
		"in and out":           exchangesFiles,
		"moved and unseen":     approvesAMove,
		"git in the copy":      usesGitInTheCopy,
		"the page":             decidesOnThePage,
	})
}

// project returns every line of every file, as the volume has them.
func project(c actor.Coder) string {
	return c.Does(`cd $(kubectl get pv -o jsonpath={.spec.hostPath.path} $(kubectl get pvc -n $NS -o jsonpath={..volumeName}))
		cd $(find . -maxdepth 3 -name projects); grep -r '' . | sort`)
}

func usesGitInTheCopy(c actor.Coder) {
	c.PushesProject()
	c.PatchesClass("spec: {image: '" + framework.DebianImage + "'}")
	const agent = `
from omnia_sandboxes import Sandbox
with Sandbox.create("my-agent") as sandbox:
    print(sandbox.commands.run("git status --short").stdout, sandbox.propose())
    sandbox.commands.run("sed -i s/1/one/ src/numbers")
    sandbox.suspend()
    print(sandbox.commands.run("git status --short; git diff").stdout)`
	exports := c.WithToken().Exports()
	said := c.Prints(exports+`PYTHONPATH="$ROOT/bin/python" python3 -B -c "$1"`, agent)
	assert.Regexp(c.T, `(?s)^None\n M src/numbers\ndiff .*-1\n\+one`, said)
	assert.Contains(c.T, c.Prints("kubectl sandbox review -n $NS shop --wait"), "0 added, 1 changed, 0 removed, 0 skipped")

	printed, _ := c.ReviewsProposal(c.RunsAgent(exports, "echo x >new; git add new; git commit -m mine"))
	assert.Regexp(c.T, `(?s)\.git is never promoted.*1 added, 0 changed, 0 removed, 1 skipped`, printed)
}

func findsNoWayAroundApproval(c actor.Coder) {
	c.Does(`sed "s/NAMESPACE/$NS/; s,IMAGE,$1," "$TESTDATA/others.yaml" | kubectl apply -n $NS -f -`,
		framework.BusyboxImage)
	c.T.Cleanup(func() { _, _ = c.Kubectl(context.WithoutCancel(c.T.Context()), "delete", "workspace", c.NS) })
	checkout := c.PushesProject()
	before, pushed := project(c), c.Does("kubectl get pver -n $NS -o jsonpath={..metadata.name}")
	proposals := 0
	// Each attempt has a claim of its own, and so must leave one more proposal.
	attempt := func(what, flags, script string) {
		_, hint, _ := strings.Cut(c.Does("kubectl sandbox run -n $NS --keep "+flags+" -- sh -c 'mkdir -p shop; echo "+
			"$0 >shop/bad' $1", what), "kubectl sandbox shell ")
		c.Prints(script, strings.Fields(hint)[0])
		proposals++
		c.Sees(fmt.Sprint("=", proposals), "echo =$("+actor.PendingProposals+"-o name | wc -l)")
		require.Equal(c.T, before, project(c), what)
	}
	const own, release = "--runtime my-agent", "kubectl sandbox release -n $NS $1"
	agent := c.As("operator", "omnia-sandboxes:operator") // more than an agent has
	c.Does("kubectl patch sandboxproject -n $NS shop --type=merge -p '{\"spec\": {\"requireApproval\": false}}'")
	attempt("older-claim", own, `kubectl patch sandboxproject -n $NS shop --type=merge -p '{"spec": {"requireApproval": true}}'; `+release)
	attempt("sync", own, "kubectl sandbox sync -n $NS $1 --keep-both --as system:serviceaccount:$NS:my-agent-facade")
	attempt("suspension", own, "kubectl sandbox suspend -n $NS $1")
	attempt("end-at", own, `echo '{"spec": {"endAt": "'$(date -ud +2sec +%FT%TZ)'"}}' | kubectl create -f - --raw `+actor.ClaimsPath+`/$1/touch >/dev/null`)
	attempt("retry", own, `kubectl sandbox sync -n $NS $1 --expect 0 || true
		kubectl sandbox retry-version -n $NS $(kubectl get pver -n $NS --field-selector status.phase=Refused -o jsonpath={..metadata.name})`)
	attempt("inside", "--runtime other inside", release)
	attempt("around", "--runtime other around", release)
	attempt("idle", "--runtime other inside",
		`kubectl patch agentruntime -n $NS other --type=merge -p '{"spec": {"sandbox": {"idleTimeout": "1s"}}}'`)

	key := regexp.MustCompile(`e2b_\w+`).FindString(c.Does("kubectl sandbox key create -n $NS my-agent"))
	withKey := c.WithToken().Exports() + "export OMNIA_SANDBOX_TOKEN=" + key + "\n"
	proposal := c.RunsAgent(withKey, "echo key >bad")
	digest := c.Does("kubectl get pver -n $NS $1 -o jsonpath={.status.digest}", proposal)
	for _, command := range []string{
		"sandbox approve $1 --expect $2", "sandbox reject $1 --reason no", "sandbox undo $3",
		"delete sandboxproject shop",
		`patch pver $1 --type=merge -p '{"status": {"proposal": {"state": "Approved"}}}'`,
		"sandbox project push $4 shop",
	} {
		c.Does("echo bad >$1/bad", checkout)
		const refused = "(?i)forbidden"
		assert.Regexp(c.T, refused, agent.Fails("kubectl "+command+" -n $NS", proposal, digest, pushed, checkout))
		assert.Regexp(c.T, refused, c.Fails("kubectl "+command+" -n $NS --as system:serviceaccount:$NS:my-agent-facade",
			proposal, digest, pushed, checkout))
	}
	assert.Contains(c.T, c.Fails("KUBECONFIG=/dev/null kubectl sandbox approve -n $NS $1 --expect $2 --token $3 "+
		"--insecure-skip-tls-verify --server $4",
		proposal, digest, key, c.Does("kubectl config view --minify -o jsonpath={..server}")), "Unauthorized")

	c.Does(`kubectl patch workspace $NS --type=merge -p '{"spec": {"sandboxMountRoles": [{"name": "shared", "path": "projects/{id}"}]}}'`)
	c.Sees("cannot be mounted for writing", "kubectl sandbox run -n $NS --runtime other plain --mount "+
		"shared=shop -- true || true")
	c.Does(`kubectl patch workspace $NS --type=merge -p '{"spec": {"sandboxMountRoles": null}}'`)

	c.Sees("Bound", "kubectl sandbox run -n $NS "+own+" --keep -- sh -c 'echo last >bad' && echo Bound")
	c.Does(`kubectl patch sandboxproject -n $NS shop --type=merge -p '{"spec": {"maxProposals": 2}}'`)
	assert.Contains(c.T, c.Fails("kubectl sandbox run -n $NS "+own+" -- true"), "its spec.maxProposals is 2")
	c.Does(`for claim in $(kubectl get sbclaim -n $NS -o name); do kubectl sandbox release -n $NS ${claim#*/} || true; done`)
	c.Sees("No resources found", "kubectl get -n $NS sbclaim,sbx")
	assert.Len(c.T, strings.Fields(c.Does(actor.PendingProposals+"-o name")), proposals+2,
		"the limit refuses no proposal")
	c.Prints("kubectl sandbox review -n $NS; kubectl get pver -n $NS")
	assert.Equal(c.T, before, project(c))
	c.Sees("ProposalWaiting", "kubectl get events -n $NS")
}

func mergesTwoAgents(c actor.Coder) {
	checkout := c.PushesProject()
	exports := c.WithToken().Exports()
	first, second := c.RunsAgent(exports, "sed -i s/1/first/ src/numbers"), c.RunsAgent(exports,
		"sed -i s/9/second/ src/numbers")
	_, outdated := c.ReviewsProposal(second)
	_, digest := c.ReviewsProposal(first)
	c.Does("kubectl sandbox approve -n $NS $1 --expect $2", first, digest)

	refusal := c.Fails("kubectl sandbox approve -n $NS $1 --expect $2", second, outdated)
	assert.Regexp(c.T, `(?s)it was merged.*-9\n\+second.*nothing was approved`, refusal)
	c.Does(`kubectl sandbox project pull -n $NS shop $1; kubectl sandbox review -n $NS $2 --patch | git -C $1 apply`,
		checkout, second)
	approved := c.Prints("kubectl sandbox approve -n $NS $1 --expect $2", second,
		regexp.MustCompile("[0-9a-f]{64}").FindString(refusal))
	assert.Contains(c.T, c.Prints("kubectl sandbox project pull -n $NS shop $1", checkout),
		"Pulled: 0 added, 0 changed", "the patch gave the same")
	assert.Equal(c.T, "first 2 3 4 5 6 7 8 second", c.Does("echo $(cat $1/src/numbers)", checkout))

	_, undo, _ := strings.Cut(approved, "To undo it: ")
	c.Does(undo)
	assert.NotContains(c.T, project(c), "second")
}

func exchangesFiles(c actor.Coder) {
	mine, theirs := c.PushesProject(), c.T.TempDir()+"/new"
	const push, pull = "kubectl sandbox project push -n $NS $1 shop", "kubectl sandbox project pull -n $NS shop $1"
	c.Does("cd $1; head -c 150M /dev/urandom >large; mkdir many; for i in $(seq 25000); do echo $i >many/$i; done",
		mine)
	assert.Regexp(c.T, `(?s)Sent .* MiB.*Completed: 25001 added`, c.Does(push, mine))
	assert.Regexp(c.T, `(?s)Received .* MiB.*Pulled: 25003 added`, c.Does(pull+" >/dev/null", theirs))
	c.Does("diff -r -x .git -x .omnia-sandboxes $1 $2", mine, theirs)

	c.Does("echo mine >$1/src/numbers; echo theirs >$2/src/numbers", mine, theirs)
	c.Does(push, theirs)
	assert.Regexp(c.T, `(?s)U  src/numbers.*nothing was pushed`, c.Fails(push, mine))
	assert.Regexp(c.T, `(?s)U  src/numbers.*nothing was pulled`, c.Fails(pull, mine))
	c.Prints(pull+" --keep-both", mine)
	assert.Equal(c.T, "mine\ntheirs", c.Does("cat $1/src/numbers*", mine))
}

func approvesAMove(c actor.Coder) {
	checkout := c.PushesProject()
	const push = "kubectl sandbox project push -n $NS $1 shop"
	c.Does("echo kept >$1/src/sample.log; git -C $1 add -f src; "+push, checkout)
	proposal := c.RunsAgent(c.WithToken().Exports(), "mv src app; echo x >test.log; head -c 1 /dev/zero >binary")
	printed, digest := c.ReviewsProposal(proposal)
	assert.Regexp(c.T, `(?s)A  app/sample.log\n.*I  test.log\n`, printed)
	const approve = "kubectl sandbox approve -n $NS $1 --expect $2"
	assert.Regexp(c.T, `(?s)A  binary.*--accept-unseen`, c.Fails(approve, proposal, digest))
	c.Does(approve+" --exclude binary", proposal, digest)
	assert.Contains(c.T, c.Prints("kubectl sandbox project pull -n $NS shop $1", checkout),
		`Git ignores the new file "app/sample.log"`)
	assert.Contains(c.T, c.Prints("echo key >>$1/app/sample.log; "+push, checkout), "I  app/sample.log")
	assert.Contains(c.T, project(c), "app/sample.log:kept")
	assert.NotContains(c.T, project(c), "key")
}

func decidesOnThePage(c actor.Coder) {
	c.PushesProject()
	exports := c.WithToken().Exports()
	p := ui.Opens(c.As("ann", "view", "omnia-sandboxes:approver"))
	good := c.RunsAgent(exports, "sed -i s/1/one/ src/numbers; echo top >notes; echo inner >src/notes; echo x "+
		">test.log")
	bad := c.RunsAgent(exports, "rm -r src; echo '"+ui.Markup+"' >index.html")
	p.Shows("proposals", "Waiting for approval", good, bad)

	p.Chooses("Review…")
	p.Shows("proposal", "Proposal "+good, "+one", "1 ignored", "test.log")
	p.Toggles("Leave out notes")
	p.Chooses("Approve")
	p.Sees("was updated: 1 added, 1 changed")
	after := project(c)
	assert.Regexp(c.T, `(?s)src/notes:inner.*src/numbers:one`, after)
	assert.NotContains(c.T, after, "top")

	p.Chooses("Review…")
	p.Shows("proposal-hostile", "Proposal "+bad, "+"+ui.Markup)
	p.Chooses("Reject")
	p.Sees("write the reason")
	p.Focuses("Note for the agent")
	p.Types("Keep the sources.")
	p.Chooses("Reject")
	p.Sees("The proposal was rejected.")
	p.Chooses("Projects")
	p.Shows("decided", "PartlyApproved by system:serviceaccount:", "Keep the sources.")
	assert.Regexp(c.T, `^Rejected\|.*:ann\|Keep the sources\.$`, c.RunsAgent(exports, "--wait", bad))
	assert.Equal(c.T, after, project(c))
}
