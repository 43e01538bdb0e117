package install

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// TestApproval uses projects that require approval, in real pods.
func TestApproval(t *testing.T) {
	newCoder(t).runsInParallel(map[string]func(coder){
		"no way around it":     coder.findsNoWayAroundApproval,
		"two agents, one file": coder.mergesTwoAgents,
		"in and out":           coder.exchangesFiles,
		"moved and unseen":     coder.approvesAMove,
		"git in the copy":      coder.usesGitInTheCopy,
		"the page":             coder.decidesOnThePage,
	})
}

const pendingProposals = "kubectl get pver -n $NS --field-selector status.proposal.state=Pending "

// pushesProject sets up the project shop from a new git checkout, whose folder it returns.
func (c coder) pushesProject() string {
	c.inits(framework.BusyboxImage, "--project shop")
	c.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"releaseGrace": "1s"}}}'`)
	checkout := c.t.TempDir()
	c.does(`cd "$1"; git init -q; mkdir src; seq 9 >src/numbers; echo '*.log' >.gitignore; git add .
		git -c user.name=a -c user.email=a@example.com commit -qm first`, checkout)
	assert.Contains(c.t, c.prints("kubectl sandbox project push -n $NS $1 shop", checkout), "Completed: 2 added")
	return checkout
}

// project returns every line of every file, as the volume has them.
func (c coder) project() string {
	return c.does(`cd $(kubectl get pv -o jsonpath={.spec.hostPath.path} $(kubectl get pvc -n $NS -o jsonpath={..volumeName}))
		cd $(find . -maxdepth 3 -name projects); grep -r '' . | sort`)
}

// runsAgent runs testdata/approval/agent.py with the credential that the script exports.
func (c coder) runsAgent(exports string, args ...string) string {
	return c.does(exports+`PYTHONPATH="$ROOT/bin/python" python3 -B "$ROOT/test/install/testdata/approval/agent.py" "$@"`, args...)
}

// reviewsProposal returns what the review of a proposal prints, and its digest.
func (p person) reviewsProposal(proposal string) (printed, digest string) {
	printed = p.prints("kubectl sandbox review -n $NS $1", proposal)
	return printed, regexp.MustCompile("[0-9a-f]{64}").FindString(printed)
}

func (c coder) approvesAndPulls() {
	checkout := c.pushesProject()
	exports := c.withToken().exports()
	proposal := c.runsAgent(exports, "sed -i s/1/one/ src/numbers; echo x >notes; echo x >test.log")
	c.sees("No resources found", "kubectl get -n $NS sbclaim,pods")
	approver := c.as("ann", "omnia-sandboxes:approver")
	printed, digest := approver.reviewsProposal("shop")
	assert.Regexp(c.t, `(?s)A  notes\n.*M  src/numbers\n.*-1\n\+one\n.*1 ignored`, printed)
	approver.prints("kubectl sandbox approve -n $NS $1 --expect $2 src/ --reason 'no notes'", proposal, digest)
	assert.Equal(c.t, "PartlyApproved|system:serviceaccount:"+c.namespace+":ann|no notes|notes",
		c.runsAgent(exports, "--wait", proposal))
	approver.prints("kubectl sandbox project pull -n $NS shop $1", checkout)
	assert.Equal(c.t, "M src/numbers", c.does("git -C $1 status --short", checkout))
}

func (c coder) usesGitInTheCopy() {
	c.pushesProject()
	c.patchesClass("spec: {image: '" + framework.DebianImage + "'}")
	const agent = `
from omnia_sandboxes import Sandbox
with Sandbox.create("my-agent") as sandbox:
    print(sandbox.commands.run("git status --short").stdout, sandbox.propose())
    sandbox.commands.run("sed -i s/1/one/ src/numbers")
    sandbox.suspend()
    print(sandbox.commands.run("git status --short; git diff").stdout)`
	exports := c.withToken().exports()
	said := c.prints(exports+`PYTHONPATH="$ROOT/bin/python" python3 -B -c "$1"`, agent)
	assert.Regexp(c.t, `(?s)^None\n M src/numbers\ndiff .*-1\n\+one`, said)
	assert.Contains(c.t, c.prints("kubectl sandbox review -n $NS shop --wait"), "0 added, 1 changed, 0 removed, 0 skipped")

	printed, _ := c.reviewsProposal(c.runsAgent(exports, "echo x >new; git add new; git commit -m mine"))
	assert.Regexp(c.t, `(?s)\.git is never promoted.*1 added, 0 changed, 0 removed, 1 skipped`, printed)
}

func (c coder) findsNoWayAroundApproval() {
	c.does(`sed "s/NAMESPACE/$NS/; s,IMAGE,$1," "$ROOT/test/install/testdata/approval/others.yaml" | kubectl apply -n $NS -f -`,
		framework.BusyboxImage)
	c.t.Cleanup(func() { _, _ = c.Kubectl(context.WithoutCancel(c.t.Context()), "delete", "workspace", c.namespace) })
	checkout := c.pushesProject()
	before, pushed := c.project(), c.does("kubectl get pver -n $NS -o jsonpath={..metadata.name}")
	proposals := 0
	// Each attempt has a claim of its own, and so must leave one more proposal.
	attempt := func(what, flags, script string) {
		_, hint, _ := strings.Cut(c.does("kubectl sandbox run -n $NS --keep "+flags+" -- sh -c 'mkdir -p shop; echo "+
			"$0 >shop/bad' $1", what), "kubectl sandbox shell ")
		c.prints(script, strings.Fields(hint)[0])
		proposals++
		c.sees(fmt.Sprint("=", proposals), "echo =$("+pendingProposals+"-o name | wc -l)")
		require.Equal(c.t, before, c.project(), what)
	}
	const own, release = "--runtime my-agent", "kubectl sandbox release -n $NS $1"
	agent := c.as("operator", "omnia-sandboxes:operator") // more than an agent has
	c.does("kubectl patch sandboxproject -n $NS shop --type=merge -p '{\"spec\": {\"requireApproval\": false}}'")
	attempt("older-claim", own, `kubectl patch sandboxproject -n $NS shop --type=merge -p '{"spec": {"requireApproval": true}}'; `+release)
	attempt("sync", own, "kubectl sandbox sync -n $NS $1 --keep-both --as system:serviceaccount:$NS:my-agent-facade")
	attempt("suspension", own, "kubectl sandbox suspend -n $NS $1")
	attempt("end-at", own, `echo '{"spec": {"endAt": "'$(date -ud +2sec +%FT%TZ)'"}}' | kubectl create -f - --raw `+claimsPath+`/$1/touch >/dev/null`)
	attempt("retry", own, `kubectl sandbox sync -n $NS $1 --expect 0 || true
		kubectl sandbox retry-version -n $NS $(kubectl get pver -n $NS --field-selector status.phase=Refused -o jsonpath={..metadata.name})`)
	attempt("inside", "--runtime other inside", release)
	attempt("around", "--runtime other around", release)
	attempt("idle", "--runtime other inside",
		`kubectl patch agentruntime -n $NS other --type=merge -p '{"spec": {"sandbox": {"idleTimeout": "1s"}}}'`)

	key := regexp.MustCompile(`e2b_\w+`).FindString(c.does("kubectl sandbox key create -n $NS my-agent"))
	withKey := c.withToken().exports() + "export OMNIA_SANDBOX_TOKEN=" + key + "\n"
	proposal := c.runsAgent(withKey, "echo key >bad")
	digest := c.does("kubectl get pver -n $NS $1 -o jsonpath={.status.digest}", proposal)
	for _, command := range []string{
		"sandbox approve $1 --expect $2", "sandbox reject $1 --reason no", "sandbox undo $3",
		"delete sandboxproject shop",
		`patch pver $1 --type=merge -p '{"status": {"proposal": {"state": "Approved"}}}'`,
		"sandbox project push $4 shop",
	} {
		c.does("echo bad >$1/bad", checkout)
		const refused = "(?i)forbidden"
		assert.Regexp(c.t, refused, agent.fails("kubectl "+command+" -n $NS", proposal, digest, pushed, checkout))
		assert.Regexp(c.t, refused, c.fails("kubectl "+command+" -n $NS --as system:serviceaccount:$NS:my-agent-facade",
			proposal, digest, pushed, checkout))
	}
	assert.Contains(c.t, c.fails("KUBECONFIG=/dev/null kubectl sandbox approve -n $NS $1 --expect $2 --token $3 "+
		"--insecure-skip-tls-verify --server $4",
		proposal, digest, key, c.does("kubectl config view --minify -o jsonpath={..server}")), "Unauthorized")

	c.does(`kubectl patch workspace $NS --type=merge -p '{"spec": {"sandboxMountRoles": [{"name": "shared", "path": "projects/{id}"}]}}'`)
	c.sees("cannot be mounted for writing", "kubectl sandbox run -n $NS --runtime other plain --mount "+
		"shared=shop -- true || true")
	c.does(`kubectl patch workspace $NS --type=merge -p '{"spec": {"sandboxMountRoles": null}}'`)

	c.sees("Bound", "kubectl sandbox run -n $NS "+own+" --keep -- sh -c 'echo last >bad' && echo Bound")
	c.does(`kubectl patch sandboxproject -n $NS shop --type=merge -p '{"spec": {"maxProposals": 2}}'`)
	assert.Contains(c.t, c.fails("kubectl sandbox run -n $NS "+own+" -- true"), "its spec.maxProposals is 2")
	c.does(`for claim in $(kubectl get sbclaim -n $NS -o name); do kubectl sandbox release -n $NS ${claim#*/} || true; done`)
	c.sees("No resources found", "kubectl get -n $NS sbclaim,sbx")
	assert.Len(c.t, strings.Fields(c.does(pendingProposals+"-o name")), proposals+2, "the limit refuses no proposal")
	c.prints("kubectl sandbox review -n $NS; kubectl get pver -n $NS")
	assert.Equal(c.t, before, c.project())
	c.sees("ProposalWaiting", "kubectl get events -n $NS")
}

func (c coder) mergesTwoAgents() {
	checkout := c.pushesProject()
	exports := c.withToken().exports()
	first, second := c.runsAgent(exports, "sed -i s/1/first/ src/numbers"), c.runsAgent(exports,
		"sed -i s/9/second/ src/numbers")
	_, outdated := c.reviewsProposal(second)
	_, digest := c.reviewsProposal(first)
	c.does("kubectl sandbox approve -n $NS $1 --expect $2", first, digest)

	refusal := c.fails("kubectl sandbox approve -n $NS $1 --expect $2", second, outdated)
	assert.Regexp(c.t, `(?s)it was merged.*-9\n\+second.*nothing was approved`, refusal)
	c.does(`kubectl sandbox project pull -n $NS shop $1; kubectl sandbox review -n $NS $2 --patch | git -C $1 apply`,
		checkout, second)
	approved := c.prints("kubectl sandbox approve -n $NS $1 --expect $2", second,
		regexp.MustCompile("[0-9a-f]{64}").FindString(refusal))
	assert.Contains(c.t, c.prints("kubectl sandbox project pull -n $NS shop $1", checkout),
		"Pulled: 0 added, 0 changed", "the patch gave the same")
	assert.Equal(c.t, "first 2 3 4 5 6 7 8 second", c.does("echo $(cat $1/src/numbers)", checkout))

	_, undo, _ := strings.Cut(approved, "To undo it: ")
	c.does(undo)
	assert.NotContains(c.t, c.project(), "second")
}

func (c coder) exchangesFiles() {
	mine, theirs := c.pushesProject(), c.t.TempDir()+"/new"
	const push, pull = "kubectl sandbox project push -n $NS $1 shop", "kubectl sandbox project pull -n $NS shop $1"
	c.does("cd $1; head -c 150M /dev/urandom >large; mkdir many; for i in $(seq 25000); do echo $i >many/$i; done",
		mine)
	assert.Regexp(c.t, `(?s)Sent .* MiB.*Completed: 25001 added`, c.does(push, mine))
	assert.Regexp(c.t, `(?s)Received .* MiB.*Pulled: 25003 added`, c.does(pull+" >/dev/null", theirs))
	c.does("diff -r -x .git -x .omnia-sandboxes $1 $2", mine, theirs)

	c.does("echo mine >$1/src/numbers; echo theirs >$2/src/numbers", mine, theirs)
	c.does(push, theirs)
	assert.Regexp(c.t, `(?s)U  src/numbers.*nothing was pushed`, c.fails(push, mine))
	assert.Regexp(c.t, `(?s)U  src/numbers.*nothing was pulled`, c.fails(pull, mine))
	c.prints(pull+" --keep-both", mine)
	assert.Equal(c.t, "mine\ntheirs", c.does("cat $1/src/numbers*", mine))
}

func (c coder) approvesAMove() {
	checkout := c.pushesProject()
	const push = "kubectl sandbox project push -n $NS $1 shop"
	c.does("echo kept >$1/src/sample.log; git -C $1 add -f src; "+push, checkout)
	proposal := c.runsAgent(c.withToken().exports(), "mv src app; echo x >test.log; head -c 1 /dev/zero >binary")
	printed, digest := c.reviewsProposal(proposal)
	assert.Regexp(c.t, `(?s)A  app/sample.log\n.*I  test.log\n`, printed)
	const approve = "kubectl sandbox approve -n $NS $1 --expect $2"
	assert.Regexp(c.t, `(?s)A  binary.*--accept-unseen`, c.fails(approve, proposal, digest))
	c.does(approve+" --exclude binary", proposal, digest)
	assert.Contains(c.t, c.prints("kubectl sandbox project pull -n $NS shop $1", checkout),
		`Git ignores the new file "app/sample.log"`)
	assert.Contains(c.t, c.prints("echo key >>$1/app/sample.log; "+push, checkout), "I  app/sample.log")
	assert.Contains(c.t, c.project(), "app/sample.log:kept")
	assert.NotContains(c.t, c.project(), "key")
}

func (c coder) decidesOnThePage() {
	c.pushesProject()
	exports := c.withToken().exports()
	p := coder{c.as("ann", "view", "omnia-sandboxes:approver"), c.hosts}.opensPage()
	good := c.runsAgent(exports, "sed -i s/1/one/ src/numbers; echo top >notes; echo inner >src/notes; echo x "+
		">test.log")
	bad := c.runsAgent(exports, "rm -r src; echo '"+markup+"' >index.html")
	p.shows("proposals", "Waiting for approval", good, bad)

	p.Chooses("Review…")
	p.shows("proposal", "Proposal "+good, "+one", "1 ignored", "test.log")
	p.Toggles("Leave out notes")
	p.Chooses("Approve")
	p.Sees("was updated: 1 added, 1 changed")
	after := c.project()
	assert.Regexp(c.t, `(?s)src/notes:inner.*src/numbers:one`, after)
	assert.NotContains(c.t, after, "top")

	p.Chooses("Review…")
	p.shows("proposal-hostile", "Proposal "+bad, "+"+markup)
	p.Chooses("Reject")
	p.Sees("write the reason")
	p.Focuses("Note for the agent")
	p.Types("Keep the sources.")
	p.Chooses("Reject")
	p.Sees("The proposal was rejected.")
	p.Chooses("Projects")
	p.shows("decided", "PartlyApproved by system:serviceaccount:", "Keep the sources.")
	assert.Regexp(c.t, `^Rejected\|.*:ann\|Keep the sources\.$`, c.runsAgent(exports, "--wait", bad))
	assert.Equal(c.t, after, c.project())
}
