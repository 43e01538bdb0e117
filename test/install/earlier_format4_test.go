package install

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestUpgrade_FromFormat4_SnapshotsDisksAndProposalsAreKept_AlsoOnTheWayBack(t *testing.T) {
	p := installsEarlier(t, format4)
	p.does(awaitStore)
	checkDisks, checkProject := p.in(t).leavesDisks(), p.in(t).leavesProposal()

	p.upgradesEverySort()
	p.does("tar -xzf v0.0.2/kubectl-sandbox_linux_$ARCH.tar.gz")
	checkDisks()
	checkProject()

	checkDisks, checkProject = p.in(t).leavesDisks(), p.in(t).leavesProposal()
	p.rollsOutRelease("v0.0.1")
	p.does("tar -xzf v0.0.1/kubectl-sandbox_linux_$ARCH.tar.gz")
	p.sees("Server Version: v0.0.1", "kubectl sandbox version")
	checkDisks()
	checkProject()
}

// leavesDisks creates a template, a snapshot, a suspended disk and a running sandbox. check uses them all.
func (p person) leavesDisks() (check func()) {
	p.does(`kubectl label --overwrite namespace $NS \
		sandbox.omnia/full-root=allowed pod-security.kubernetes.io/enforce=baseline`)
	p.does("kubectl sandbox init -n $NS --snapshots --full-root --image $1 --apply", framework.BusyboxImage)
	p.writesDockerfile("FROM " + framework.BusyboxImage + "\nCOPY Dockerfile /\nENV KIND=template\n")
	p.does(buildsApp)
	suspended := p.keepsAfter("echo first disk >/tmp/file; mkdir /tmp/sandbox-output; touch /tmp/sandbox-output/log")
	running := p.keepsAfter("echo second disk >/tmp/file")
	p.does("kubectl sandbox snapshot -n $NS $1 before; kubectl sandbox suspend -n $NS $1", suspended)
	return func() {
		const runs = `kubectl sandbox run -n $NS --snapshot $1 -- sh -c "$2"`
		assert.Contains(p.t, p.does(runs, "app", "echo $KIND; cat /Dockerfile"), "template\nFROM ")
		assert.Contains(p.t, p.does(runs, "before", "cat /tmp/file"), "first disk")
		session := p.does("kubectl get sbclaim -n $NS $1 -o jsonpath={.spec.sessionID}", suspended)
		assert.Contains(p.t, p.withToken().runsInSession(session, "cat /tmp/file"), "first disk")
		p.does("kubectl sandbox snapshot -n $NS $1 after", running) // by the other version's tool server
		assert.Contains(p.t, p.does(runs, "after", "cat /tmp/file"), "second disk")
	}
}

// leavesProposal pushes a folder and reviews a proposal. check approves that, and pushes and pulls the folder.
func (p person) leavesProposal() (check func()) {
	checkout := p.t.TempDir()
	p.does("kubectl sandbox init -n $NS --project shop --image $1 --apply", framework.BusyboxImage)
	p.does(`cd $1; echo 1 >kept; echo 2 >removed; echo ignored >.gitignore
		kubectl sandbox project push -n $NS . shop`, checkout)
	p.does("kubectl sandbox sync -n $NS $1", p.keepsAfter("echo 3 >proposed; echo 4 >ignored"))
	proposal := p.does(pendingProposals + "-o jsonpath={..metadata.name}")
	_, digest := p.reviewsProposal(proposal)
	return func() {
		p.does("kubectl sandbox approve -n $NS $1 --expect $2", proposal, digest)
		assert.Contains(p.t, p.does("rm $1/removed; kubectl sandbox project push -n $NS $1 shop", checkout),
			"1 removed", "the folder's record knows what the other version's plugin has pushed")
		p.does("kubectl sandbox project pull -n $NS shop $1", checkout)
		assert.Equal(p.t, "1\n3", p.does("cat $1/*", checkout))
	}
}
