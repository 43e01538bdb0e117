package upgrade

import (
	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// leavesDisks creates a template, a snapshot, a suspended disk and a running sandbox. check uses them all.
func leavesDisks(p actor.Person) (check func()) {
	p.Does(`kubectl label --overwrite namespace $NS \
		sandbox.omnia/full-root=allowed pod-security.kubernetes.io/enforce=baseline`)
	p.Does("kubectl sandbox init -n $NS --pool 0 --snapshots --full-root --image $1 --apply", framework.BusyboxImage)
	p.WritesDockerfile("FROM " + framework.BusyboxImage + "\nCOPY Dockerfile /\nENV KIND=template\n")
	p.Does(actor.BuildsApp)
	suspended := p.KeepsAfter("echo first disk >/tmp/file")
	running := p.KeepsAfter("echo second disk >/tmp/file")
	p.Does("kubectl sandbox snapshot -n $NS $1 before; kubectl sandbox suspend -n $NS $1", suspended)
	return func() {
		const runs = `kubectl sandbox run -n $NS --snapshot $1 -- sh -c "$2"`
		assert.Contains(p.T, p.Does(runs, "app", "echo $KIND; cat /Dockerfile"), "template\nFROM ")
		assert.Contains(p.T, p.Does(runs, "before", "cat /tmp/file"), "first disk")
		session := p.Does("kubectl get sbclaim -n $NS $1 -o jsonpath={.spec.sessionID}", suspended)
		assert.Contains(p.T, p.WithToken().RunsInSession(session, "cat /tmp/file"), "first disk")
		p.Does("kubectl sandbox snapshot -n $NS $1 after", running) // by the other version's tool server
		assert.Contains(p.T, p.Does(runs, "after", "cat /tmp/file"), "second disk")
	}
}

// leavesProposal pushes a folder and reviews a proposal. check approves that, and pushes and pulls the folder.
func leavesProposal(p actor.Person) (check func()) {
	checkout := p.T.TempDir()
	p.Does("kubectl sandbox init -n $NS --project shop --image $1 --apply", framework.BusyboxImage)
	p.Does(`cd $1; echo 1 >kept; echo 2 >removed; echo ignored >.gitignore
		kubectl sandbox project push -n $NS . shop`, checkout)
	p.Does("kubectl sandbox sync -n $NS $1", p.KeepsAfter("echo 3 >proposed; echo 4 >ignored"))
	proposal := p.Does(actor.PendingProposals + "-o jsonpath={..metadata.name}")
	_, digest := p.ReviewsProposal(proposal)
	return func() {
		p.Does("kubectl sandbox approve -n $NS $1 --expect $2", proposal, digest)
		assert.Contains(p.T, p.Does("rm $1/removed; kubectl sandbox project push -n $NS $1 shop", checkout),
			"1 removed", "the folder's record knows what the other version's plugin has pushed")
		p.Does("kubectl sandbox project pull -n $NS shop $1", checkout)
		assert.Equal(p.T, "1\n3", p.Does("cat $1/*", checkout))
	}
}
