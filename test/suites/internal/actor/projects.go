package actor

import (
	"regexp"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const PendingProposals = "kubectl get pver -n $NS --field-selector status.proposal.state=Pending "

// PushesProject sets up the project shop from a new git checkout, whose folder it returns.
func (c Coder) PushesProject() string {
	c.Inits(framework.BusyboxImage, "--project shop")
	c.Does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"releaseGrace": "1s"}}}'`)
	checkout := c.T.TempDir()
	c.Does(`cd "$1"; git init -q; mkdir src; seq 9 >src/numbers; echo '*.log' >.gitignore; git add .
		git -c user.name=a -c user.email=a@example.com commit -qm first`, checkout)
	assert.Contains(c.T, c.Prints("kubectl sandbox project push -n $NS $1 shop", checkout), "Completed: 2 added")
	return checkout
}

// RunsAgent runs test/suites/testdata/python/agent.py with the credential that the script exports.
func (c Coder) RunsAgent(exports string, args ...string) string {
	return c.Does(exports+`PYTHONPATH="$ROOT/bin/python" python3 -B "$ROOT/test/suites/testdata/python/agent.py" "$@"`,
		args...)
}

// ReviewsProposal returns what the review of a proposal prints, and its digest.
func (p Person) ReviewsProposal(proposal string) (printed, digest string) {
	printed = p.Prints("kubectl sandbox review -n $NS $1", proposal)
	return printed, regexp.MustCompile("[0-9a-f]{64}").FindString(printed)
}
